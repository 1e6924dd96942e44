import { expect, test } from 'vitest';
import type { CallMethod } from '../../../../../proto/rpc/rpc.ts';
import { startApi } from '../harness.ts';

async function startWithCalls() {
  const api = await startApi();
  const calls: unknown[] = [];
  const call = api.server.call.bind(api.server);
  api.server.call = (async (method: CallMethod, params: never) => {
    if (!method.startsWith('agent.')) return call(method, params);
    calls.push([method, params]);
    return { from: 'passing', to: 'critical', output: 'closed', durationMs: 12.4 };
  }) as typeof call;
  return { api, calls };
}

test('a check of another node is run by its agent', async () => {
  const { api, calls } = await startWithCalls();
  const answer = await api.request('/v1/health/run/web-2?check=door', { method: 'PUT' });
  expect(answer.json()).toEqual({
    ...{ Node: 'web-2', CheckID: 'door', From: 'passing', RollcallStatus: 'critical' },
    ...{ Output: 'closed', DurationMs: 12 },
  });
  expect(calls).toEqual([['agent.run', { node: 'web-2', check: 'door' }]]);
});

test('maintenance of another node is set by its agent, and that of this node here', async () => {
  const { api, calls } = await startWithCalls();
  const put = (path: string) => api.request(path, { method: 'PUT' });
  expect((await put('/v1/health/maintenance/web-2?enable=true&service=shop&reason=disk')).status).toBe(200);
  const wanted = { node: 'web-2', service: 'shop', enable: true, reason: 'disk' };
  expect(calls).toEqual([['agent.maintenance', wanted]]);
  await put('/v1/health/maintenance/client1?enable=true&reason=disk');
  expect(api.local.checks().map(({ id, notes }) => [id, notes])).toEqual([['_node_maintenance', 'disk']]);
  await put('/v1/health/maintenance/client1?enable=false');
  expect(api.local.checks()).toEqual([]);
  const unknown = await put('/v1/health/maintenance/client1?enable=true&service=nope');
  expect([unknown.status, unknown.text]).toEqual([404, 'there is no service "nope" on this node']);
});

test('an unknown check of this node', async () => {
  const { api } = await startWithCalls();
  const answer = await api.request('/v1/health/run/client1?check=nope', { method: 'PUT' });
  expect([answer.status, answer.text]).toEqual([404, 'there is no check "nope" on this node']);
});
