import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { Rpc } from '../../../../../proto/rpc/rpc.ts';
import { recordedExchanges, startApi } from '../harness.ts';

const entry = { id: 'id-s1', node: 's1', address: '127.0.0.1:8300', leader: true, voter: true };
const learner = { id: 'id-s9', node: '', address: '127.0.0.9:8300', leader: false, voter: false };

/** Servers that return these values, and the calls that they got. */
function servers(answers: Record<string, unknown>) {
  const calls: unknown[] = [];
  const rpc = {
    call: async (method: string, params: unknown) => {
      calls.push([method, params]);
      const answer = answers[method];
      if (answer instanceof Error) throw answer;
      return answer;
    },
  } as unknown as Rpc;
  return { rpc, calls };
}

test('a server that is not in the catalog has the name (unknown)', async () => {
  const { rpc, calls } = servers({ 'server.list': { servers: [entry, learner] } });
  const api = await startApi({ rpc });
  const answer = await api.request('/v1/operator/raft/configuration?stale');
  expect(answer.json()).toEqual({
    Servers: [
      {
        ID: 'id-s1',
        Node: 's1',
        Address: '127.0.0.1:8300',
        Leader: true,
        ProtocolVersion: '3',
        Voter: true,
      },
      {
        ID: 'id-s9',
        Node: '(unknown)',
        Address: '127.0.0.9:8300',
        Leader: false,
        ProtocolVersion: '3',
        Voter: false,
      },
    ],
    Index: 0,
  });
  expect(calls).toEqual([['server.list', { stale: true }]]);
  expect((await api.request('/v1/operator/raft/configuration?dc=mars')).text).toBe('No path to datacenter');
});

test('a peer is removed by either id or address', async () => {
  const { rpc, calls } = servers({ 'server.remove': {} });
  const api = await startApi({ rpc });
  const remove = (query: string) => api.request(`/v1/operator/raft/peer${query}`, { method: 'DELETE' });
  expect(await remove('?id=a')).toMatchObject({ status: 200, text: '' });
  expect(await remove('?address=10.0.0.1:8300')).toMatchObject({ status: 200, text: '' });
  expect(calls).toEqual([
    ['server.remove', { id: 'a', address: '' }],
    ['server.remove', { id: '', address: '10.0.0.1:8300' }],
  ]);
  expect(await remove('')).toMatchObject({
    status: 400,
    text: "Bad request: Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
  });
  expect(await remove('?id=x&address=y')).toMatchObject({
    status: 400,
    text: 'Bad request: Must specify only one of ?id or ?address',
  });
  const get = await api.request('/v1/operator/raft/peer?id=a');
  expect([get.status, get.text, get.header('allow')]).toEqual([
    405,
    'method GET not allowed',
    'OPTIONS,DELETE',
  ]);
});

test('errors of the servers get status 500 and the reason', async () => {
  const { rpc } = servers({
    'server.remove': new ExpectedError('QUORUM', 'the quorum would be lost: …'),
    'server.promote': new ExpectedError('BUSY', 'it lacks 300 entries'),
    'leader.transfer': new ExpectedError('NOT_FOUND', 'x is no other voter of this cluster'),
  });
  const api = await startApi({ rpc });
  const answers = await Promise.all([
    api.request('/v1/operator/raft/peer?id=x', { method: 'DELETE' }),
    api.request('/v1/operator/raft/voter?id=x', { method: 'PUT' }),
    api.request('/v1/operator/raft/transfer-leader?id=x', { method: 'POST' }),
  ]);
  expect(answers.map(({ status, text }) => [status, text])).toEqual([
    [500, 'the quorum would be lost: …'],
    [500, 'it lacks 300 entries'],
    [500, 'x is no other voter of this cluster'],
  ]);
});

test('PUT and POST transfer the leadership', async () => {
  const { rpc, calls } = servers({ 'leader.transfer': {} });
  const api = await startApi({ rpc });
  for (const method of ['PUT', 'POST']) {
    const answer = await api.request('/v1/operator/raft/transfer-leader', { method });
    expect(answer.json()).toEqual({ Success: true });
  }
  expect(calls).toHaveLength(2);
});

test('autopilot health has status 429 if a server is unhealthy', async () => {
  const well = { state: 'alive', healthy: true, lastContactMs: 100, lastIndex: 7, stableSinceWallMs: 0 };
  const answer = { failureTolerance: 0, servers: [{ ...entry, ...well }], term: 3 };
  const api = await startApi({ rpc: servers({ 'server.health': answer }).rpc });
  const good = await api.request('/v1/operator/autopilot/health');
  expect(good.status).toBe(200);
  expect(good.json()).toMatchObject({
    Healthy: true,
    FailureTolerance: 0,
    Servers: [
      {
        ID: 'id-s1',
        Name: 's1',
        SerfStatus: 'alive',
        LastContact: '100ms',
        StableSince: '1970-01-01T00:00:00.000Z',
      },
    ],
  });
  const failed = {
    ...learner,
    state: 'failed',
    healthy: false,
    lastContactMs: -1,
    lastIndex: 0,
    stableSinceWallMs: 0,
  };
  const unhealthy = { ...answer, servers: [...answer.servers, failed] };
  const off = await startApi({ rpc: servers({ 'server.health': unhealthy }).rpc });
  const bad = await off.request('/v1/operator/autopilot/health');
  expect(bad.status).toBe(429);
  expect(bad.json()).toMatchObject({ Healthy: false, Servers: [{}, { LastContact: 'never' }] });
});

test('the autopilot state names the leader and the voters', async () => {
  const well = { state: 'alive', healthy: true, lastContactMs: 0, lastIndex: 7, stableSinceWallMs: 0 };
  const list = [
    { ...entry, ...well },
    { ...learner, ...well },
  ];
  const { rpc } = servers({ 'server.health': { failureTolerance: 0, servers: list, term: 3 } });
  const api = await startApi({ rpc });
  expect((await api.request('/v1/operator/autopilot/state')).json()).toMatchObject({
    Healthy: true,
    Leader: 'id-s1',
    Voters: ['id-s1'],
    Servers: {
      'id-s1': { Name: 's1', NodeStatus: 'alive', Status: 'leader' },
      'id-s9': { Status: 'non-voter' },
    },
  });
});

test('the usage has the numbers of nodes, services and instances', async () => {
  const api = await startApi();
  const Service = { Service: 'web' };
  for (const Node of ['a', 'b']) {
    await api.request('/v1/catalog/register', { json: { Node, Address: '10.0.0.1', Service } });
  }
  expect((await api.request('/v1/operator/usage')).json()).toMatchObject({
    Usage: { dc1: { Nodes: 2, Services: 1, ServiceInstances: 2, BillableServiceInstances: 2 } },
  });
});

const autopilot = {
  cleanupDeadServers: true,
  lastContactThresholdMs: 300,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTimeMs: 11_000,
};

test('the autopilot configuration has the keys of Consul', async () => {
  const { rpc } = servers({ 'autopilot.config': { ...autopilot, createIndex: 4, modifyIndex: 348 } });
  const api = await startApi({ rpc });
  const recorded = recordedExchanges('operator').get('autopilot configuration then')!.response.body;
  expect((await api.request('/v1/operator/autopilot/configuration')).json()).toEqual(recorded);
});

test('the autopilot configuration can be set, also only if it is unchanged', async () => {
  const { rpc, calls } = servers({ 'autopilot.configure': {} });
  const api = await startApi({ rpc });
  const recorded = recordedExchanges('operator');
  const send = (target: typeof api, name: string) => {
    const { path, query = '', body } = recorded.get(name)!.request;
    return target.request(`${path}?${query}`, { json: body });
  };
  const update = 'autopilot configuration, update';
  expect(await send(api, update)).toMatchObject({ status: 200, text: 'true' });
  await send(api, 'autopilot configuration, check-and-set with a wrong index');
  expect(calls).toEqual([
    ['autopilot.configure', { config: autopilot, ifIndex: null }],
    ['autopilot.configure', { config: expect.anything(), ifIndex: 1 }],
  ]);
  const changed = await startApi(servers({ 'autopilot.configure': new ExpectedError('INDEX_CHANGED') }));
  expect(await send(changed, update)).toMatchObject({ status: 200, text: 'false' });
  for (const name of ['autopilot configuration, bad body', 'autopilot configuration, bad cas']) {
    const { status, text } = await send(api, name);
    const wanted = recorded.get(name)!.response;
    expect([status, text]).toEqual([wanted.status, wanted.bodyText]);
  }
});
