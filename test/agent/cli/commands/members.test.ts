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
