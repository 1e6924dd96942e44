import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { startApi } from '../harness.ts';

const leads = { raftStatus: () => ({ state: 'Leader' }) };

test('the leader has the lag of each cursor as text for Prometheus', async () => {
  const api = await startApi(leads);
  api.server.flap('ext', 'critical', 4);
  await api.request('/v1/events/cursors/pager', { json: { Offset: 2 } });
  const response = await api.request('/v1/agent/metrics?format=prometheus');
  expect(response.type).toMatch(/^text\/plain; version=0\.0\.4/);
  expect(response.text).toContain('# TYPE rollcall_cursor_lag gauge\n');
  expect(response.text).toContain('rollcall_cursor_lag{cursor="pager"} 3\n');
  expect(response.text).toContain('rollcall_events_last_offset 5\n');
  expect(response.text).toContain('rollcall_journal_unacknowledged 7\n');
});

test('without cursors there is no gauge for their lag', async () => {
  const api = await startApi(leads);
  const response = await api.request('/v1/agent/metrics?format=prometheus');
  expect(response.text).not.toContain('rollcall_cursor_lag');
});

test("metrics in Consul's form", async () => {
  const api = await startApi(leads);
  api.server.flap('ext', 'critical', 4);
  await api.request('/v1/events/cursors/pager', { json: { Offset: 5 } });
  const { Gauges, ...rest } = (await api.request('/v1/agent/metrics')).json() as { Gauges: unknown[] };
  expect(rest).toMatchObject({
    Timestamp: expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \+0000 UTC$/),
  });
  expect(Object.keys(rest)).toEqual(['Timestamp', 'Points', 'Counters', 'Samples']);
  const lag = { Name: 'rollcall.cursor.lag', Value: 0, Labels: { cursor: 'pager' } };
  expect(Gauges).toContainEqual(lag);
});

test('only the leader has metrics of the cluster', async () => {
  const other = await startApi();
  const former = await startApi(leads);
  former.server.fail(new ExpectedError('NO_LEADER'));
  for (const { request } of [other, former]) {
    const { Gauges } = (await request('/v1/agent/metrics')).json() as { Gauges: { Name: string }[] };
    const names = Gauges.map(({ Name }) => Name);
    expect(names).toContain('rollcall.journal.unacknowledged');
    expect(names).not.toContain('rollcall.events.last.offset');
  }
});

test('the values that checks have measured', async () => {
  const api = await startApi();
  await api.request('/v1/agent/check/register', { json: { Name: 'disk', TCP: 'x:1', Interval: '90s' } });
  api.kinds.metrics = [
    { name: 'used', value: 85, unit: '%', warning: '', critical: '', min: null, max: null },
  ];
  await api.request('/v1/agent/check/run/disk', { method: 'PUT' });
  const text = (await api.request('/v1/agent/metrics?format=prometheus')).text;
  expect(text).toContain(
    'rollcall_check_value{node="client1",check="disk",service="",name="used",unit="%"} 85\n',
  );
  const { Gauges } = (await api.request('/v1/agent/metrics')).json() as { Gauges: unknown[] };
  const labels = { node: 'client1', check: 'disk', service: '', name: 'used', unit: '%' };
  expect(Gauges).toContainEqual({ Name: 'rollcall.check.value', Value: 85, Labels: labels });
});

test('/metrics has the status of each check, and one series per status', async () => {
  const api = await startApi();
  await api.request('/v1/agent/check/register', { json: { Name: 'beat', TTL: '90s' } });
  await api.request('/v1/agent/check/warn/beat', { method: 'PUT' });
  const { text, type } = await api.request('/metrics');
  expect(type).toMatch(/^text\/plain; version=0\.0\.4/);
  expect(text).toContain(
    'rollcall_check_status{node="client1",check="beat",service="",status="warning"} 1\n',
  );
  expect(text).toContain(
    'rollcall_check_status{node="client1",check="beat",service="",status="passing"} 0\n',
  );
  expect(text).toMatch(
    /rollcall_check_status_changed_timestamp_seconds\{node="client1",check="beat",service=""\} 1\d{9}/,
  );
  expect(text).toContain('# TYPE rollcall_gossip_probes_total counter\n');
  expect(text).toContain('rollcall_server_connected 0\n');
});

test('the leader has the state of each node, the servers and the notifications', async () => {
  const api = await startApi(leads);
  const { call } = api.server;
  const receiver = { Name: 'pager', Delivered: 3, Failed: 1, Waiting: 2, Reachable: false };
  const server = { id: 'id-1', node: 's1', healthy: true };
  const answers: Readonly<Record<string, unknown>> = {
    'server.health': { servers: [server], failureTolerance: 1 },
    'GET /v1/notify/status': { Configured: true, Lag: 0, Receivers: [receiver] },
  };
  api.server.call = (async (method, params) =>
    answers[method] ?? call(method as never, params)) as typeof call;
  api.server.flap('ext', 'critical', 1);
  const { text } = await api.request('/metrics');
  expect(text).toMatch(/^rollcall_node_up\{node="ext"\} 1$/m);
  expect(text).toContain('rollcall_servers_failure_tolerance 1\n');
  expect(text).toContain('rollcall_server_healthy{server="s1"} 1\n');
  expect(text).toContain('rollcall_notifications_failed_total{receiver="pager"} 1\n');
  expect(text).toContain('rollcall_receiver_reachable{receiver="pager"} 0\n');
});

test("the checks of targets are in the same metrics as the leader's own checks", async () => {
  const api = await startApi(leads);
  const { call } = api.server;
  const ofShop = { node: 'shop', check: 'web', service: '', status: 'critical' };
  const checks = [{ ...ofShop, durationMs: 250, values: [['tls', 's', 0.1]] }];
  api.server.call = (async (method, params) =>
    method === 'catalog.targetMetrics' ? { checks } : call(method as never, params)) as typeof call;
  await api.request('/v1/agent/check/register', { json: { Name: 'beat', TTL: '90s' } });
  const { text } = await api.request('/metrics');
  expect(text.match(/^# TYPE rollcall_check_status gauge$/gm)).toHaveLength(1);
  expect(text.match(/^rollcall_check_(status|duration_seconds|value)\{.*[^0]$/gm)).toEqual([
    'rollcall_check_status{node="client1",check="beat",service="",status="pending"} 1',
    'rollcall_check_status{node="shop",check="web",service="",status="critical"} 1',
    'rollcall_check_duration_seconds{node="shop",check="web",service=""} 0.25',
    'rollcall_check_value{node="shop",check="web",service="",name="tls",unit="s"} 0.1',
  ]);
});

test('an overloaded leader refuses the scrape instead of leaving out its problems', async () => {
  const api = await startApi(leads);
  api.server.call = () => Promise.reject(new ExpectedError('TOO_MANY_READS'));
  const response = await api.request('/metrics');
  expect([response.status, response.header('retry-after')]).toEqual([429, '1']);
});

test('a scrape after a change of the nodes does not repeat the nodes of the scrape before', async () => {
  const api = await startApi(leads);
  const nodesUp = async () => (await api.request('/metrics')).text.match(/^rollcall_node_up.*/gm);
  api.server.flap('a', 'critical', 1);
  const before = await nodesUp();
  expect(await nodesUp()).toEqual(before);
  api.server.flap('b', 'critical', 1);
  expect(await nodesUp()).toEqual([...before!, 'rollcall_node_up{node="b"} 1']);
});
