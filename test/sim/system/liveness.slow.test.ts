/** What the event log and the catalog say about hosts on a broken network. */

import { expect, test } from 'vitest';
import { withoutProblems } from '../../server/fsm-harness.ts';
import { WholeSystem } from './cluster.ts';

/** Three servers and a1 in zone a, and three agents in zone b. */
async function start() {
  const system = await WholeSystem.create({ seed: 'liveness', servers: 3, agents: 4 });
  for (const [index, host] of system.hosts.entries()) {
    host.configure = (config) => ({ ...config, nodeMeta: { zone: index < 4 ? 'a' : 'b' } });
  }
  system.start();
  await system.clock.settleFor(20_000);
  const { last } = system.referenceLog;
  /** Runs on, and returns all events since the start of the cluster was complete. */
  const eventsAfter = async (ms: number) => {
    await system.clock.settleFor(ms);
    expect(system.violations.list).toEqual([]);
    return withoutProblems(system.referenceLog.events.slice(last)).map(({ Kind, Node }) => `${Kind} ${Node}`);
  };
  return { system, eventsAfter, a1: system.clients[0]! };
}

test.each(['drop', 'reject'] as const)(
  'a firewall (%s) between a zone and a host causes one warning until it is removed',
  async (action) => {
    const { system, eventsAfter, a1 } = await start();
    const repair = system.cut(system.clients.slice(1), [a1], { action });
    expect(await eventsAfter(130_000)).toEqual(['check.added a1']);
    expect(withoutProblems(system.referenceLog.events).at(-1)).toMatchObject({
      Check: '_agent_reachability',
      To: 'warning',
      Output: 'zone b (a2, a3, a4) cannot reach a1, but zone a (s1, s2, s3) can. Its agent is running.',
    });
    repair();
    expect(await eventsAfter(20_000)).toEqual(['check.added a1', 'check.removed a1']);
  },
);

test('a leader that is cut from all client agents gets the only warning, and still logs a failure and a return', async () => {
  const { system, eventsAfter, a1 } = await start();
  const leader = system.leader!;
  system.cut([leader], system.clients);
  expect(await eventsAfter(60_000)).toEqual([`check.added ${leader.name}`]);
  a1.end('power');
  expect((await eventsAfter(30_000)).slice(1, 2)).toEqual(['node.failed a1']);
  a1.start();
  expect(await eventsAfter(20_000)).toContain('node.recovered a1');
});

test('a host whose gossip port is blocked has a warning, and fails when it dies', async () => {
  const { system, eventsAfter, a1 } = await start();
  system.split([a1], { traffic: ['gossip-udp', 'gossip-tcp'] });
  expect(await eventsAfter(120_000)).toEqual(['check.added a1']);
  a1.end('power');
  expect(await eventsAfter(9_000)).toContain('node.failed a1');
});

test('a server that is cut from the leader and from gossip does not fail while another server is connected to it', async () => {
  const { system, eventsAfter } = await start();
  const follower = system.servers.find((server) => server !== system.leader)!;
  system.split([follower], { traffic: ['gossip-udp', 'gossip-tcp'] });
  system.cut([follower], [system.leader!]);
  expect(await eventsAfter(60_000)).not.toContain(`node.failed ${follower.name}`);
});

test('a killed agent is logged as soon as the second for a restart has passed', async () => {
  const { system, eventsAfter, a1 } = await start();
  a1.end('kill');
  expect(await eventsAfter(1_000)).toEqual([]);
  expect(await eventsAfter(100)).toEqual(['node.failed a1']);
  expect(withoutProblems(system.referenceLog.events).at(-1)?.Evidence).toMatchObject({ Reason: 'refused' });
});

test('with UDP blocked everywhere, only a dead host fails, and before the longest suspicion timeout', async () => {
  const { system, eventsAfter, a1 } = await start();
  system.cut(system.hosts, system.hosts, { traffic: ['gossip-udp'] });
  expect(await eventsAfter(30_000)).toEqual([]);
  a1.end('power');
  expect(await eventsAfter(20_000)).toEqual(['node.failed a1']);
  expect(await eventsAfter(30_000)).toEqual(['node.failed a1']);
});

test('each killed server is found by its closed connections, whichever side has dialed them', async () => {
  const { system, eventsAfter } = await start();
  for (const server of system.servers) {
    if (server.isLeader) system.transferLeadership(system.servers.find((other) => other !== server)!);
    await eventsAfter(2_000);
    server.end('kill');
    expect(await eventsAfter(1_100)).toContain(`node.failed ${server.name}`);
    server.start();
    await eventsAfter(15_000);
  }
});

test('a host that no server reaches fails once, although it refutes each suspicion through other members', async () => {
  const { system, eventsAfter, a1 } = await start();
  const repair = system.cut([a1], system.servers);
  const repairClients = system.cut([a1], system.clients.slice(1));
  const gossipState = () =>
    system.leader!.api!.gossip!.membership.members().find(({ name }) => name === 'a1')!.state;
  while (gossipState() === 'alive') await system.clock.settleFor(100);
  repairClients();
  expect(await eventsAfter(50_000)).not.toContain('node.failed a1');
  expect(gossipState()).toBe('alive');
  const states = async (ms: number) => (await eventsAfter(ms)).filter((event) => event.startsWith('node.'));
  expect(await states(20_000)).toEqual(['node.failed a1']);
  expect(await states(70_000)).toEqual(['node.failed a1']);
  repair();
  expect(await states(20_000)).toEqual(['node.failed a1', 'node.recovered a1']);
});
