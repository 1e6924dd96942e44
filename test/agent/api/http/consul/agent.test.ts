import { hostname, totalmem } from 'node:os';
import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { member, recordedExchanges, shapeOf, startApi } from '../harness.ts';

test('self has the keys that clients read, and all statistics are strings', async () => {
  const api = await startApi({ raftStatus: () => ({ state: 'Follower', term: 3 }) });
  const self = (await api.request('/v1/agent/self')).json() as Record<string, never>;
  expect(self).toMatchObject({
    Config: { Datacenter: 'dc1', NodeName: 'client1', NodeID: 'id-client1', Server: false },
    DebugConfig: {
      EnableDebug: false,
      DNSPort: 8600,
      DNSAddrs: ['tcp://127.0.0.1:8600', 'udp://127.0.0.1:8600'],
      GRPCPort: -1,
      ConnectEnabled: false,
      nodeName: 'client1',
    },
    Member: { Name: 'client1', Status: 1 },
    Stats: { raft: { state: 'Follower', term: '3' }, agent: { checks: '0' } },
    Meta: { env: 'test' },
  });
  const recorded = recordedExchanges('agent-self-members').get('self on a client')!.response
    .body as typeof self;
  for (const key of ['Config', 'Coord', 'Member']) {
    const { Tags: _mine, ...mine } = shapeOf(self[key]) as Record<string, unknown>;
    const { Tags: _theirs, ...theirs } = shapeOf(recorded[key]) as Record<string, unknown>;
    expect(mine).toEqual(theirs);
  }
});

test('the version is one that tools with a minimum version of Consul accept', async () => {
  const api = await startApi();
  const { Config } = (await api.request('/v1/agent/self')).json() as { Config: { Version: string } };
  const [major, minor] = Config.Version.split('.').map(Number);
  // Nomad starts jobs with a service only where `consul.version` is at least 1.8.0.
  expect([major, Number(minor) >= 8]).toEqual([1, true]);
  expect((await api.request('/v1/agent/version')).json()).toMatchObject({ HumanVersion: Config.Version });
});

test('the description of the host has the parts that consul debug saves', async () => {
  const api = await startApi();
  const host = (await api.request('/v1/agent/host')).json();
  expect(host).toMatchObject({ Host: { hostname: hostname() }, Disk: { path: '/' }, Errors: null });
  expect(host).toMatchObject({ Memory: { total: totalmem() }, CPU: expect.any(Array) });
});

test("servers have the tags of Consul's servers, which gossip does not have", async () => {
  const api = await startApi();
  const tags = { role: 'node', dc: 'dc1', id: 'id-s1', rc_port: '8300', rc_expect: '3' };
  api.members.push(member('s1', { tags }));
  const members = (await api.request('/v1/agent/members')).json() as Array<{ Tags: object }>;
  expect(members.map(({ Tags }) => Tags)).toEqual([
    { role: 'node', dc: 'dc1', id: 'id-client1' },
    { ...tags, role: 'consul', port: '8300', raft_vsn: '3', ft_fs: '1', expect: '3' },
  ]);
});

test('members can be filtered', async () => {
  const api = await startApi();
  api.members.push(member('b', { state: 'failed' }));
  const named = async (filter: string) => {
    const { text } = await api.request(`/v1/agent/members?filter=${encodeURIComponent(filter)}`);
    return (JSON.parse(text) as Array<{ Name: string }>).map(({ Name }) => Name);
  };
  expect(await named('Status == 4')).toEqual(['b']);
  expect(await named('Tags.id == "id-client1"')).toEqual(['client1']);
});

test("members have Serf's status numbers, and a suspect is alive", async () => {
  const api = await startApi();
  api.members.push(
    member('b', { state: 'suspect' }),
    member('c', { state: 'failed' }),
    member('d', { state: 'left' }),
    member('e', { state: 'leaving' }),
  );
  const response = (await api.request('/v1/agent/members?segment=_all')).json() as Array<{ Status: number }>;
  expect(response.map(({ Status }) => Status)).toEqual([1, 1, 4, 3, 2]);
  const recorded = recordedExchanges('agent-self-members').get('members LAN seen by the client')!;
  expect(Object.keys(response[0]!)).toEqual(Object.keys((recorded.response.body as object[])[0]!));
  expect((await api.request('/v1/agent/members?wan=1')).text).toBe('null');
  const segment = await api.request('/v1/agent/members?segment=alpha');
  expect([segment.status, segment.text]).toEqual([
    500,
    'Network segments are not supported in this version of Consul',
  ]);
});

test('join responds like Consul, also if the address does not respond', async () => {
  const api = await startApi();
  expect((await api.request('/v1/agent/join/%5B::1%5D:8301', { method: 'PUT' })).status).toBe(200);
  expect(api.logged).toEqual(['join [::1]:8301']);
  const response = await api.request('/v1/agent/join/127.0.0.77', { method: 'PUT' });
  const recorded = recordedExchanges('agent-join-leave').get('join an address where nobody listens')!;
  expect([response.status, response.text]).toEqual([500, recorded.response.bodyText]);
  expect((await api.request('/v1/agent/join/10.0.0.1?wan=1', { method: 'PUT' })).text).toBe(
    'Must be a server to join WAN cluster',
  );
});

test('leave responds before the agent stops', async () => {
  const api = await startApi();
  expect((await api.request('/v1/agent/leave', { method: 'PUT' })).status).toBe(200);
  await expect.poll(() => api.logged).toEqual(['leave', 'stop']);
});

test('a leave that would lose the quorum is rejected, and the agent keeps running', async () => {
  const api = await startApi({
    leave: async () => {
      throw new ExpectedError('QUORUM', 'refused: 1 of 2 servers would remain');
    },
  });
  const response = await api.request('/v1/agent/leave', { method: 'PUT' });
  expect([response.status, response.text]).toEqual([500, 'refused: 1 of 2 servers would remain']);
  expect(api.logged).toEqual([]);
});

test('force-leave', async () => {
  const api = await startApi();
  expect((await api.request('/v1/agent/force-leave/client1?prune', { method: 'PUT' })).status).toBe(200);
  const unknown = await api.request('/v1/agent/force-leave/nope', { method: 'PUT' });
  expect([unknown.status, unknown.text]).toEqual([500, "agent: No node found with name 'nope'"]);
  expect(api.logged).toEqual(['force-leave client1 prune', 'force-leave nope']);
});

test('force-leave fails if the servers cannot retire the node', async () => {
  const api = await startApi();
  api.members.push(member('s1', { tags: { rc_port: '8300' } }), member('web', { state: 'failed' }));
  api.server.call = () => Promise.reject(new ExpectedError('NO_LEADER'));
  const response = await api.request('/v1/agent/force-leave/web', { method: 'PUT' });
  expect([response.status, response.text]).toEqual([500, 'No cluster leader']);
});

test('force-leave revokes a host only if `revoke` has a true value', async () => {
  const method = 'PUT';
  const path = '/v1/agent/force-leave/web?revoke';
  const api = await startApi();
  api.members.push(member('s1', { tags: { rc_port: '8300' } }), member('web'));
  const revokes: boolean[] = [];
  api.server.call = (_method, params) => {
    revokes.push((params as Record<string, unknown>).evenIfAlive === true);
    return Promise.reject(new ExpectedError('NO_LEADER'));
  };
  for (const value of ['', '=1', '=0', '=false']) await api.request(path + value, { method });
  expect((await api.request(`${path}=no`, { method })).status).toBe(400);
  expect(revokes).toEqual([true, true, false, false]);
});

test('reload returns its changes, or the error in the configuration', async () => {
  const api = await startApi();
  expect((await api.request('/v1/agent/reload', { method: 'PUT' })).json()).toMatchObject({
    restart: ['ports'],
  });
  const broken = await startApi({
    reload: async () => {
      throw new ExpectedError('BAD_REQUEST', 'web.yaml:3:1: unknown key "intervall"', { status: 500 });
    },
  });
  const response = await broken.request('/v1/agent/reload', { method: 'PUT' });
  expect([response.status, response.text]).toEqual([500, 'web.yaml:3:1: unknown key "intervall"']);
});

test('maintenance of the node', async () => {
  const api = await startApi();
  const put = (query: string) => api.request(`/v1/agent/maintenance${query}`, { method: 'PUT' });
  expect((await put('?enable=true&reason=new%20disk')).status).toBe(200);
  expect((await api.request('/v1/agent/checks')).json()).toMatchObject({
    _node_maintenance: { Status: 'critical', Notes: 'new disk', Type: 'maintenance' },
  });
  expect((await put('?enable=false')).status).toBe(200);
  expect((await api.request('/v1/agent/checks')).text).toBe('{}');
  expect((await put('')).text).toBe('Missing value for enable');
  expect((await put('?enable=yes')).text).toBe('Invalid value for enable: "yes"');
});

test('info has the time of the disconnect and the length of the journal', async () => {
  const api = await startApi();
  expect((await api.request('/v1/agent/info')).json()).toMatchObject({
    OrphansKilled: 2,
    Address: {
      Advertised: expect.stringMatching(/:8301$/),
      Observed: [{ Address: '192.0.2.1:8301', ReportedBy: 'web-2', At: '2026-11-22T00:00:00.000Z' }],
    },
    Name: 'client1',
    ID: 'id-client1',
    Server: false,
    Servers: {
      Known: [{ Name: 's1', Address: '127.0.0.1:8300' }],
      Current: '',
      DisconnectedSince: '2026-11-22T00:00:00.000Z',
      LastError: 'connection refused',
    },
    Journal: { Unacknowledged: 7 },
    Sync: { ComparedAt: '', Failures: 2 },
    Members: { alive: 1 },
    Raft: null,
  });
});
