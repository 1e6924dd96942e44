/** An enrolled cluster, and a host that has only the gossip key. */

import { expect, test } from 'vitest';
import { incarnationMax, type PacketMessage } from '../../../proto/gossip/messages.ts';
import { encodeSerf } from '../../../proto/gossip/serf/serf-codec.ts';
import type { WholeSystem } from './cluster.ts';
import { alive, forger, startCluster, times } from './forger.ts';
import type { SystemHost } from './host.ts';

const left = (node: string): PacketMessage => ({
  type: 'dead',
  node,
  from: node,
  incarnation: incarnationMax,
});
const selfOf = ({ api }: SystemHost) => api!.gossip!.membership.self();
const claimOfCopy = ({ clock }: WholeSystem, { name, api }: SystemHost) => ({
  node: name,
  nodeId: api!.facts.nodeId,
  address: '10.8.8.8',
  instance: 'copy',
  atWallMs: clock.wallMs(),
  runningMs: 0,
});
test('a claimed name ends no agent, and causes a warning without advice to delete data', async () => {
  const { system, ended, listed, settle, wait, tell, checkOf } = await startCluster();
  listed.push(...system.hosts.map(({ name }) => alive(name, { id: 'other' }, 9)));
  for (const { api } of system.hosts) await wait(api!.gossip!.membership.join([forger.host]));
  tell(...system.hosts.map(({ name }) => left(name)), ...listed);
  await settle(10_000);
  expect(ended).toEqual([]);
  for (const { name } of system.hosts) {
    const check = await checkOf(name, '_agent_name_conflict');
    expect(check).toMatchObject({ status: 'warning', output: expect.stringContaining(forger.host) });
    expect(check?.output).not.toMatch(/rm -rf|delete/);
  }
});

test('with allow_gossip_members, the gossip key is enough to become a node', async () => {
  const { settle, tell, stateOf } = await startCluster({
    file: { enrollment: { directory: '/data/enrollment', allow_gossip_members: true } },
  });
  tell(alive('consul-1', { id: 'id-1', dc: 'dc1' }));
  await settle(1_000);
  expect(await stateOf('consul-1')).toBe('alive');
});

test('the member list has room for about a thousand invented members', async () => {
  const { system, settle, tell } = await startCluster();
  for (let packet = 0; packet < 110; packet++) tell(...times(10, (n) => alive(`x${packet}-${n}`, {})));
  await settle(10);
  expect(system.leader!.api!.gossip!.membership.members().length).toBeLessThanOrEqual(1_028);
});

type Lie = (victim: ReturnType<typeof selfOf>, round: number) => PacketMessage[];
test.each<[string, Lie]>([
  [
    'guesses the numbers of pings and answers them',
    (_, round) => times(60, (n) => ({ type: 'ackResp', seqNo: Math.floor(round / 4) + n, payload: null })),
  ],
  ['announces it at its own address', ({ name, tags }) => [alive(name, tags, incarnationMax)]],
  ['says that it has left', ({ name }) => [left(name)]],
])('a dead host fails within 2 minutes and stays failed although a member %s', async (_, lie) => {
  const { agent, settle, tell, stateOf, events } = await startCluster();
  const victim = selfOf(agent);
  agent.end('power');
  for (let round = 0; round < 480; round++) {
    tell(...lie(victim, round));
    await settle(250);
  }
  expect(await stateOf('a1')).toBe('failed');
  expect(await events('node.failed')).toHaveLength(1);
});

test('a host without a connection does not fail when gossip gives it another id and port, and gets the warning that it does not sync', async () => {
  const { system, agent, settle, tell, events, checkOf } = await startCluster();
  system.split([agent], { traffic: ['rpc'] });
  tell(left('a1'), alive('a1', { id: 'other' }, incarnationMax, { host: agent.host.site, port: 9 }));
  await settle(180_000);
  expect(await events('node.failed')).toEqual([]);
  expect(await checkOf('a1', '_agent_sync')).toMatchObject({ status: 'warning' });
});

test('gossip neither turns a shutdown into a failure nor keeps a host from returning', async () => {
  const { agent, settle, tell, stateOf, events } = await startCluster();
  const { tags, address } = selfOf(agent);
  tell(alive('a1', { ...tags, rc_exit: 'forged' }, incarnationMax, address));
  await settle(1_000);
  agent.stop();
  await settle(8_000);
  expect(await events('node.left')).toMatchObject([{ Node: 'a1' }]);
  expect(await events('node.failed')).toEqual([]);
  const intent = encodeSerf({ type: 'serf.leave', node: 'a1', ltime: 2 ** 40, prune: false });
  tell(left('a1'), alive('a1', tags, incarnationMax), { type: 'user', payload: intent });
  agent.start();
  await settle(8_000);
  expect(await stateOf('a1')).toBe('alive');
});

test('an exit with an error is a failure although gossip calls it a shutdown', async () => {
  const { agent, settle, tell, stateOf } = await startCluster();
  tell(left('a1'));
  await settle(15_000);
  void agent.api!.gossip!.membership.setTags({ ...selfOf(agent).tags, rc_exit: 'disk' });
  await settle(3_000);
  agent.end('kill');
  await settle(10_000);
  expect(await stateOf('a1')).toBe('failed');
});

test('during an election, a real shutdown counts as a shutdown, and a forged one as a failure', async () => {
  const { system, agent, settle, tell, events } = await startCluster({ servers: 3 });
  const repair = system.cut(system.hosts, system.hosts, { traffic: ['rpc'] });
  system.servers[0]!.end('power');
  tell(left('s1'));
  agent.stop();
  await settle(8_000);
  repair();
  await settle(30_000);
  expect(await events('node.left')).toMatchObject([{ Node: 'a1' }]);
  expect(await events('node.failed')).toMatchObject([{ Node: 's1' }]);
});

test('false and invented servers change no address in Raft, and keep nobody from reconnecting', async () => {
  const { system, agent, settle, wait, tell, rpc, checkOf, events } = await startCluster({ servers: 3 });
  expect((await events('server.added')).map(({ Node }) => Node).sort()).toEqual(['s2', 's3']);
  const { peers } = await wait(rpc().call('status', {}));
  const { tags } = selfOf(system.leader!);
  for (const server of system.servers) tell(alive(server.name, selfOf(server).tags, incarnationMax));
  for (let n = 0; n < 40; n++) tell(alive(`x${n}`, { ...tags, id: `id-${n}` }));
  await settle(3_000);
  const repair = system.cut(system.hosts, system.hosts, { traffic: ['rpc'] });
  await settle(30_000);
  repair();
  agent.programs[0]!.isUp = false;
  await settle(25_000);
  expect(await wait(rpc().call('status', {}))).toMatchObject({ peers });
  expect(await checkOf('a1', 'shop')).toMatchObject({ status: 'critical' });
});

test.each([
  ['_agent_stalled', 'rollcall:agent-stalled', 0],
  ['_agent_sync', 'rollcall:check', 30_000],
])('a forged event does not cause %s on a dead host', async (id, name, runsForMs) => {
  const { system, agent, settle, tell, checkOf, stateOf } = await startCluster();
  const { tags } = selfOf(agent);
  const body = {
    Node: 'a1',
    Ms: 9_000,
    Check: 'shop',
    From: 'passing',
    To: 'critical',
    Cause: 'check',
    At: system.clock.wallMs(),
  };
  const payload = Buffer.from(JSON.stringify(body));
  system.split([agent], { traffic: ['rpc'] });
  tell({
    type: 'user',
    payload: encodeSerf({ type: 'serf.userEvent', name, payload, ltime: 99, cc: false }),
  });
  await settle(runsForMs);
  agent.end('power');
  tell(alive('a1', tags, incarnationMax));
  await settle(45_000);
  expect(await stateOf('a1')).toBe('alive');
  expect(await checkOf('a1', id)).toBeUndefined();
});

test('claimed names cause one notification and no alert event, and a real copy causes an alert', async () => {
  const { system, agent, listed, settle, wait, tell, events, told } = await startCluster({
    hasReceiver: true,
  });
  listed.push(...system.hosts.map(({ name }) => alive(name, { id: 'other' }, 9)));
  for (const { api } of system.hosts) await wait(api!.gossip!.membership.join([forger.host]));
  tell(...listed);
  await settle(20_000);
  expect(told()).toEqual(['firing']);
  expect(await events('alert.opened')).toEqual([]);
  const claim = claimOfCopy(system, agent);
  await wait(system.leader!.api!.rpc.call('node.claim', { claim, isVerified: true }));
  await settle(10_000);
  expect(await events('alert.opened')).toMatchObject([
    { Node: 'a1', Output: expect.stringContaining(claim.address) },
  ]);
});

const unconfirmed = { Node: 'a1', Output: expect.stringContaining('no server could confirm') };

test.each([
  ['s1 s2 a1 s3', 5_000, unconfirmed],
  ['s1 s2 s3 a1', 0, { Node: 'a1', Output: '' }],
])(
  'a shutdown in the order %s, %i ms apart, causes no failure when only the servers boot again',
  async (order, apartMs, event) => {
    const { system, settle, events } = await startCluster({ servers: 3, file: { missing_after: 'never' } });
    for (const name of order.split(' ')) {
      system.hosts.find((host) => host.name === name)!.shutDown();
      await settle(apartMs);
    }
    await settle(15_000);
    for (const server of system.servers) server.start();
    await settle(20_000);
    expect(await events('node.failed')).toEqual([]);
    expect(await events('node.left')).toContainEqual(expect.objectContaining(event));
  },
);

test('a host that confirms a leave, and then starts and crashes while the servers are off, has an unconfirmed shutdown', async () => {
  const { system, agent, settle, events } = await startCluster({
    servers: 3,
    file: { missing_after: 'never' },
  });
  for (const name of ['s1', 's2', 'a1', 's3']) {
    system.hosts.find((host) => host.name === name)!.shutDown();
    await settle(5_000);
  }
  await settle(15_000);
  agent.start();
  await settle(5_000);
  agent.end('power');
  for (const server of system.servers) server.start();
  await settle(20_000);
  expect(await events('node.left')).toContainEqual(expect.objectContaining(unconfirmed));
});

test.each(['first', 'second'])(
  'a host that was shut down after all servers has not failed when the %s leader hears of it',
  async (leader) => {
    const { system, agent, settle, events } = await startCluster({
      servers: 3,
      agents: 2,
      file: { missing_after: 'never' },
    });
    for (const server of system.servers) server.shutDown();
    await settle(5_000);
    agent.shutDown();
    await settle(5_000);
    for (const [n, { host }] of system.servers.entries()) host.shiftWallClock(n * -20_000);
    const repair = system.split([system.clients[1]!]);
    for (const server of system.servers) server.start();
    await settle(10_000);
    for (const server of system.servers) if (server !== system.leader) server.host.shiftWallClock(20_000);
    if (leader === 'second') system.leader!.stop();
    await settle(5_000);
    repair();
    await settle(40_000);
    expect(await events('node.failed')).toEqual([]);
    expect(await events('node.left')).toContainEqual(expect.objectContaining(unconfirmed));
  },
);

test.each([
  ['1m', 60_000],
  ['never', 600_000],
])(
  'after a restart of the servers, a forged leave for good delays the alert about a host with missing_after %s by %i ms',
  async (missingAfter, delayMs) => {
    const { system, agent, settle, tell, events, told } = await startCluster({
      file: { missing_after: missingAfter },
      hasReceiver: true,
    });
    const { tags, address } = selfOf(agent);
    const server = system.leader!;
    server.stop();
    await settle(5_000);
    agent.end('power');
    server.start();
    await settle(500);
    tell(alive('a1', tags, 9, address), left('a1'));
    await settle(5_000);
    tell({ type: 'user', payload: encodeSerf({ type: 'serf.leave', node: 'a1', ltime: 99, prune: true }) });
    await settle(delayMs);
    expect(await events('node.left')).toContainEqual(expect.objectContaining(unconfirmed));
    await settle(20_000);
    expect(await events('node.missing')).toMatchObject([unconfirmed]);
    expect(told()).toEqual(['firing']);
  },
);

test.each<[string, Lie]>([
  ['that it has left', ({ name }) => [left(name)]],
  [
    'that it exits with an error',
    ({ name, tags, address }) => [alive(name, { ...tags, rc_exit: 'forged' }, incarnationMax, address)],
  ],
])(
  'the shutdown of a client without a leader is confirmed although gossip has said before %s',
  async (_, lie) => {
    const { system, agent, settle, tell, events } = await startCluster({ servers: 3 });
    const repair = system.cut(system.servers, system.servers, { traffic: ['rpc'] });
    tell(...lie(selfOf(agent), 0));
    await settle(5_000);
    agent.stop();
    await settle(15_000);
    repair();
    await settle(20_000);
    expect(await events('node.failed')).toEqual([]);
    expect(await events('node.left')).toMatchObject([{ Node: 'a1', Output: '' }]);
  },
);

test('a shutdown is confirmed if only the TCP port of gossip can be reached', async () => {
  const { system, agent, settle, tell, events } = await startCluster();
  system.split([agent], { traffic: ['rpc', 'gossip-udp'] });
  agent.stop();
  await settle(100);
  tell(left('a1'));
  await settle(15_000);
  expect(await events('node.left')).toMatchObject([{ Node: 'a1', Output: '' }]);
});

test('a server that only the leader cannot reach sends no quorum alarm when gossip says that the others are gone', async () => {
  const { system, settle, tell, told } = await startCluster({ servers: 3, hasReceiver: true });
  system.cut([system.leader!], [system.servers[2]!], { traffic: ['rpc'] });
  for (const { name, tags, address } of system.servers.slice(0, 2).map(selfOf))
    tell(alive(name, { ...tags, rc_exit: 'forged' }, incarnationMax, address));
  await settle(75_000);
  expect(told()).not.toContain('quorum_lost');
});

test('the last voter sends the alarm before it exits, although gossip says that the others are alive', async () => {
  const { system, settle, tell, told } = await startCluster({ servers: 3, hasReceiver: true });
  const { api, host } = system.leader!;
  for (const server of system.servers.filter(({ isLeader }) => !isLeader)) {
    const { tags } = selfOf(server);
    server.end('power');
    tell(left(server.name), alive(server.name, tags, incarnationMax));
  }
  host.disk.isFull = true;
  const body = { kind: 'catalog.deregister', node: 'x', serviceId: '', checkId: '' } as const;
  api!.rpc.call('catalog.write', { body, idempotencyKey: null }).catch(() => {});
  await settle(15_000);
  expect(told()).toEqual(['quorum_lost']);
});

function checkFailure(Node: string): PacketMessage {
  const change = { Node, Check: 'shop', From: 'passing', To: 'critical', Cause: 'check', At: 0 };
  const payload = Buffer.from(JSON.stringify(change));
  const event = { name: 'rollcall:check', payload, ltime: 99, cc: false };
  return { type: 'user', payload: encodeSerf({ type: 'serf.userEvent', ...event }) };
}

test('a host that gossip has kept alive while it was down has time to sync when it returns', async () => {
  const { system, agent, settle, tell, events } = await startCluster();
  const { tags } = selfOf(agent);
  tell(checkFailure('a1'));
  await settle(15_000);
  agent.end('power');
  tell(alive('a1', tags, incarnationMax));
  await settle(45_000);
  expect(await events('node.failed')).toEqual([]);
  const repair = system.split([agent], { traffic: ['rpc'] });
  agent.start();
  await settle(15_000);
  repair();
  await settle(30_000);
  expect((await events('check.added')).map(({ Check }) => Check)).not.toContain('_agent_sync');
});

test('the old confirmation of a server that was cut off does not hide a later crash', async () => {
  const { system, agent, settle, events } = await startCluster({
    servers: 3,
    file: { missing_after: 'never' },
  });
  const repairRaft = system.cut(system.servers, system.servers, { traffic: ['rpc'] });
  await settle(5_000);
  agent.stop();
  await settle(5_000);
  const repairServer = system.split([system.servers[2]!]);
  agent.start();
  await settle(8_000);
  agent.end('kill');
  repairServer();
  await settle(10_000);
  repairRaft();
  await settle(20_000);
  expect(await events('node.failed')).toMatchObject([{ Node: 'a1' }]);
});

test('a real copy is notified although the original stops at once, and the warning outlasts the restart', async () => {
  const { system, agent, settle, wait, checkOf, told } = await startCluster({ hasReceiver: true });
  const claim = claimOfCopy(system, agent);
  await wait(system.leader!.api!.rpc.call('node.claim', { claim, isVerified: true }));
  await settle(500);
  agent.stop();
  await settle(15_000);
  expect(told()).toEqual(['firing']);
  agent.start();
  await settle(10_000);
  expect(await checkOf('a1', '_agent_name_conflict')).toMatchObject({
    status: 'warning',
    output: expect.stringContaining(claim.address),
  });
  expect(told()).toEqual(['firing']);
});

test('a forged event and a failed call do not cause _agent_sync on a healthy server', async () => {
  const { system, settle, tell, events } = await startCluster({ servers: 3 });
  tell(checkFailure('s2'));
  await settle(48_000);
  const repair = system.cut([system.leader!], [system.servers[1]!], { traffic: ['rpc'] });
  await settle(15_000);
  repair();
  await settle(10_000);
  expect((await events('check.added')).map(({ Check }) => Check)).not.toContain('_agent_sync');
});
