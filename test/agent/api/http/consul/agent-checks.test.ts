import { expect, test } from 'vitest';
import { startApi } from '../harness.ts';

test('script checks over the API need enable_script_checks, also inside services', async () => {
  const api = await startApi();
  const script = { Name: 's', Args: ['true'], Interval: '10s' };
  const refusal =
    "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true";
  const check = await api.request('/v1/agent/check/register', { json: script });
  expect([check.status, check.text]).toEqual([500, refusal]);
  const service = await api.request('/v1/agent/service/register', { json: { Name: 'web', Check: script } });
  expect([service.status, service.text]).toEqual([500, refusal]);
  expect(api.local.services()).toEqual([]);
  const allowed = await startApi({ config: { enableScriptChecks: true } });
  expect((await allowed.request('/v1/agent/check/register', { json: script })).status).toBe(200);
});

test('container checks over the API need enable_script_checks, also inside services', async () => {
  const api = await startApi();
  const allowed = await startApi({ config: { enableScriptChecks: true } });
  const check = { Name: 'c', container: '*', container_socket: '/none/a.sock', Interval: '10s' };
  for (const [path, json] of [
    ['/v1/agent/check/register', check],
    ['/v1/agent/service/register', { Name: 'web', Check: check }],
    ['/v1/agent/service/register', { Name: 'db', Checks: [{ TTL: '1m' }, check] }],
  ] as const) {
    const { status, text } = await api.request(path, { json });
    expect([status, text]).toEqual([500, expect.stringContaining('Container checks are disabled')]);
    expect((await allowed.request(path, { json })).status).toBe(200);
  }
  expect([api.local.services(), api.local.checks()]).toEqual([[], []]);
});

test('a long TTL output is truncated at a character', async () => {
  const api = await startApi();
  await api.request('/v1/agent/check/register', { json: { Name: 't', TTL: '1m' } });
  await api.request('/v1/agent/check/update/t', { json: { Output: 'é'.repeat(3_000) } });
  const { output, status } = api.local.checks()[0]!;
  expect(status).toBe('passing');
  expect(output).toMatch(/^é{2048} \.\.\. \(captured 4096 of 6000 bytes\)$/);
  await api.request('/v1/agent/check/update/t', { json: { Output: `x${'é'.repeat(3_000)}` } });
  expect(api.local.checks()[0]!.output).toMatch(/^xé{2047} \.\.\. /);
});

test("a check has its interval, and its real status beside Consul's", async () => {
  const api = await startApi();
  await api.request('/v1/agent/check/register', {
    json: { Name: 'web', HTTP: 'http://x/', Interval: '90s' },
  });
  expect((await api.request('/v1/agent/checks')).json()).toMatchObject({
    web: { Status: 'critical', RollcallStatus: 'pending', Interval: '1m30s', Timeout: '10s', Type: 'http' },
  });
});

test('an API client can run a check and gets its result and the new status', async () => {
  const api = await startApi();
  await api.request('/v1/agent/check/register', {
    json: { Name: 'web', HTTP: 'http://x/', Interval: '90s' },
  });
  await api.request('/v1/agent/check/register', { json: { Name: 't', TTL: '1m' } });
  const run = (id: string) => api.request(`/v1/agent/check/run/${id}`, { method: 'PUT' });
  api.kinds.metrics = [
    { name: 'load', value: 1.5, unit: 's', warning: '', critical: '', min: null, max: null },
  ];
  expect((await run('web')).json()).toEqual({
    CheckID: 'web',
    Result: 'passing',
    Output: 'fine',
    DurationMs: expect.any(Number),
    Metrics: [{ Name: 'load', Value: 1.5, Unit: 's' }],
    Details: {},
    From: 'pending',
    Status: 'passing',
    RollcallStatus: 'passing',
  });
  expect([(await run('t')).status, (await run('nope')).status]).toEqual([400, 404]);
});

test("maintenance is critical for Consul's clients, and RollcallStatus says maintenance", async () => {
  const api = await startApi();
  await api.request('/v1/agent/maintenance?enable=true&reason=kernel', { method: 'PUT' });
  expect((await api.request('/v1/agent/checks')).json()).toMatchObject({
    _node_maintenance: { Status: 'critical', RollcallStatus: 'maintenance', Notes: 'kernel' },
  });
});

/** Every key of each check type in the spelling of Consul's Go client, with durations as text. */
const overTheApi: Readonly<Record<string, object>> = {
  script: { Args: ['/bin/true', '-v'], Interval: '10s', Timeout: '5s', OutputMaxSize: 512 },
  http: {
    ...{ HTTP: 'https://localhost:7443/alive', Method: 'POST', Header: { 'X-Ask': ['one', 'two'] } },
    ...{ Body: '{}', DisableRedirects: true, TLSServerName: 'stock', TLSSkipVerify: true },
    ...{ Interval: '10s', Timeout: '500ms', SuccessBeforePassing: 2, FailuresBeforeWarning: 1 },
    ...{ FailuresBeforeCritical: 3, Notes: 'asks', Status: 'passing', DeregisterCriticalServiceAfter: '90m' },
  },
  tcp: { TCP: 'localhost:4023', TCPUseTLS: true, TLSServerName: '', TLSSkipVerify: false, Interval: '1h30m' },
  udp: { UDP: 'localhost:1123', Interval: '10s', Timeout: '1s' },
  grpc: { GRPC: '127.0.0.1:9005/ledger.Write', GRPCUseTLS: true, TLSSkipVerify: true, Interval: '10s' },
  h2ping: { H2PING: 'localhost:9443', H2PingUseTLS: false, Interval: '10s' },
  os_service: { OSService: 'cups.service', Interval: '30s' },
  docker: { DockerContainerID: '0f1e2d', Shell: '/bin/sh', Args: ['/opt/length'], Interval: '20s' },
  ttl: { TTL: '26h', Status: 'warning' },
  alias: { AliasNode: 'client1', AliasService: 'web' },
};

test.each(Object.entries(overTheApi))(
  "a check of type %s with the keys of Consul's Go client",
  async (kind, keys) => {
    const api = await startApi({ config: { enableScriptChecks: true } });
    const web = { Name: 'web', Checks: [{ CheckID: 'of-web', ...keys }] };
    for (const [path, json] of [
      ['/v1/agent/check/register', { ID: 'alone', Name: 'Alone', ...keys }],
      ['/v1/agent/service/register', web],
    ] as const) {
      const { status, text } = await api.request(path, { json });
      expect([status, text]).toEqual([200, '']);
    }
    expect((await api.request('/v1/agent/checks')).json()).toMatchObject({ alone: { Type: kind } });
  },
);

test('empty values for unset keys are accepted', async () => {
  const api = await startApi();
  const open = { ID: '', Notes: '', Args: null, HTTP: '', Header: null, ServiceID: '', Status: '' };
  const json = { ...open, Name: 'door', TCP: 'localhost:22', Interval: '10s', Namespace: '' };
  const { status, text } = await api.request('/v1/agent/check/register', { json });
  expect([status, text]).toEqual([200, '']);
  expect(api.local.checks()).toMatchObject([{ id: 'door', type: 'tcp' }]);
});

test.each(['critical', 'warning', 'passing'] as const)(
  'a check without a result shows as %s',
  async (shown) => {
    const api = await startApi({ config: { pendingStatus: shown } });
    await api.request('/v1/agent/service/register', {
      json: { Name: 'web', Check: { HTTP: 'http://x/', Interval: '9s' } },
    });
    const [check] = Object.values((await api.request('/v1/agent/checks')).json() as object);
    expect(check).toMatchObject({ Status: shown, RollcallStatus: 'pending', Restored: false });
    const health = (await api.request('/v1/agent/health/service/name/web')).json();
    expect(health).toMatchObject([{ AggregatedStatus: shown }]);
  },
);
