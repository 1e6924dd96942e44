import { expect, test } from 'vitest';
import { ask, fakeAgent, rollcall } from '../harness.ts';

const members = [
  {
    Name: 'web-2',
    Addr: '::1',
    Port: 8301,
    Status: 4,
    Tags: { role: 'node', dc: 'dc1', build: '1.8.7:', id: 'b' },
  },
  {
    Name: 'server-1',
    Addr: '10.0.0.1',
    Port: 8301,
    Status: 1,
    Tags: { role: 'node', dc: 'dc1', rc_port: '8300', build: '1.8.7:rollcall-0.1.0', id: 'a' },
  },
  { Name: 'zoo', Addr: '10.0.0.3', Port: 7946, Status: 2, Tags: {} },
];

test('members prints a table, sorted by name', async () => {
  const agent = await fakeAgent(() => ({ body: members }));
  const { code, out } = await rollcall(['members', '--http-addr', `http://${agent.address}/`]);
  expect(code).toBe(0);
  expect(out.split('\n')).toEqual([
    'Node      Address        State    Type    DC   Build           Id',
    'server-1  10.0.0.1:8301  alive    server  dc1  rollcall-0.1.0  a',
    'web-2     [::1]:8301     failed   agent   dc1  1.8.7           b',
    'zoo       10.0.0.3:7946  leaving',
    '',
  ]);
});

test('--format json prints the members as in the API', async () => {
  const agent = await fakeAgent(() => ({ body: members }));
  const { out } = await rollcall(['members', '--format', 'json', '--status', 'failed'], {
    ROLLCALL_HTTP_ADDR: agent.address,
  });
  expect(JSON.parse(out)).toEqual([members[0]]);
});

test('an unknown member status is wrong usage', async () => {
  const agent = await fakeAgent(() => ({ body: [] }));
  const { code, error } = await rollcall(['members', '--status', 'fine', '--http-addr', agent.address]);
  expect([code, error]).toEqual([2, expect.stringContaining('Allowed choices are')]);
});

test('members names the hosts of each version, and says that the upgrade is not finalized', async () => {
  const running = (Name: string, version: string, Status = 1) => ({
    ...members[1],
    Name,
    Status,
    Tags: { build: `1.8.7:rollcall-${version}` },
  });
  const notes = async (list: object[], upgrade: object) => {
    const routes = { 'GET /v1/agent/members': { body: list }, 'GET /v1/status/upgrade': upgrade };
    const { code, error } = await ask(routes, ['members']);
    expect(code).toBe(0);
    return error;
  };
  const upgraded = [
    running('b', '1.10.0'),
    running('a', '1.10.0'),
    running('gone', '1.0.0', 3),
    ...members.slice(2),
  ];
  expect(await notes(upgraded, { body: { Finalized: true } })).toBe('');
  expect(
    await notes([...upgraded, running('c', '1.9.0')], { status: 500, body: 'No known Consul servers' }),
  ).toBe(
    'The hosts run different versions of rollcall: 1.9.0 on c; 1.10.0 on a, b. Upgrade the older ones.\n',
  );
  expect(await notes(upgraded, { body: { Finalized: false, FinalizesInMs: 5_400_000 } })).toMatch(
    /^The upgrade is not finalized: .* in 1 h 30 min, or at once by `rollcall operator finalize-upgrade`.\n$/,
  );
});

test('a revoked host that still gossips is marked', async () => {
  const routes = {
    'GET /v1/agent/members': { body: members },
    'GET /v1/enrollment/revoked-members': { body: ['server-1'] },
  };
  const { out, error } = await ask(routes, ['members']);
  expect(out).toMatch(/^server-1 .* alive +revoked /m);
  expect(error).toContain('still in gossip: server-1.');
  const listed = JSON.parse((await ask(routes, ['members', '--format', 'json'])).out);
  expect(listed).toEqual([{ ...members[1], Revoked: true }, members[0], members[2]]);
});

const remoteHost = (Name: string, State: string, Site: string, Server = '', LastContact = '') => ({
  Name,
  Address: '',
  State,
  Remote: { ID: 'r', Datacenter: 'dc1', Version: '0.1.0', Site, Server, LastContact },
});

test('remote hosts are listed with their site and contact, and replace the gossip member that they were', async () => {
  const Rows = [
    remoteHost('till-1', 'failed', 'lisbon'),
    remoteHost('web-2', 'alive', '', 'server-1', '2027-01-01T10:00:00.000Z'),
  ];
  const routes = {
    'GET /v1/agent/members': { body: members.slice(0, 2) },
    'GET /v1/lists/nodes': { body: { Rows } },
  };
  expect((await ask(routes, ['members'])).out.split('\n')).toEqual([
    'Node      Address        State   Type    DC   Build           Id  Site    Server    Last contact',
    'server-1  10.0.0.1:8301  alive   server  dc1  rollcall-0.1.0  a',
    'till-1    -              failed  remote  dc1  rollcall-0.1.0  r   lisbon  -         -',
    'web-2     -              alive   remote  dc1  rollcall-0.1.0  r   -       server-1  2027-01-01T10:00:00.000Z',
    '',
  ]);
  const ofSite = JSON.parse((await ask(routes, ['members', 'lisbon', '--format', 'json'])).out);
  expect(ofSite).toMatchObject([{ Name: 'till-1', Status: 4, Remote: { Site: 'lisbon' } }]);
  expect((await ask(routes, ['members', 'lisbn'])).error).toContain('did you mean "lisbon"');
});

test('members says when the servers cannot name the remote hosts', async () => {
  const failing = { 'GET /v1/lists/nodes': { status: 500, body: 'No known Consul servers' } };
  const onClient = await ask({ ...failing, 'GET /v1/agent/members': { body: members } }, ['members']);
  expect([onClient.code, onClient.error]).toEqual([
    0,
    expect.stringContaining('remote hosts are not listed'),
  ]);
  const refusal = { status: 400, body: 'any text', headers: { 'X-Rollcall-Error': 'NO_GOSSIP' } };
  const onRemote = await ask({ ...failing, 'GET /v1/agent/members': refusal }, ['members']);
  expect([onRemote.code, onRemote.error]).toEqual([1, expect.stringContaining('none has answered')]);
});

test.each([
  ['server-1', 'alive', 'alive'],
  ['server-1', 'failed', 'failed'],
  ['', 'alive', 'failed'],
])(
  'with the leader "%s", a host that gossip cannot reach and the catalog has as %s is listed as %s',
  async (Leader, State, listed) => {
    const routes = {
      'GET /v1/agent/members': { body: members },
      'GET /v1/status/cluster': { body: { Leader } },
      'GET /v1/lists/nodes': { body: { Rows: [{ Name: 'web-2', State, Since: '2027-01-01T10:00:00Z' }] } },
    };
    const { out, error } = await ask(routes, ['members', 'web-2']);
    expect(out).toMatch(new RegExp(`^web-2 +\\S+ +${listed} `, 'm'));
    expect(error.includes('--role remote')).toBe(listed === 'alive');
  },
);
