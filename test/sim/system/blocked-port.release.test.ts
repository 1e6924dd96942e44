import { expect, test } from 'vitest';
import { checkEventName } from '../../../agent/gossip/events/check-event.ts';
import { knownServers } from '../../../agent/link/servers/known-servers.ts';
import { withoutProblems } from '../../server/fsm-harness.ts';
import { allTraffic } from '../machine/firewall.ts';
import { WholeSystem } from './cluster.ts';
import { notConverged } from './convergence.ts';
import type { SystemHost } from './host.ts';

const gossipPort = { traffic: allTraffic.filter((traffic) => traffic !== 'rpc') };

function serverOf({ servers }: WholeSystem, agent: SystemHost): SystemHost {
  return servers.find(({ name }) => name === agent.api!.linkStatus()!.used?.name)!;
}

function failedNodes({ referenceLog }: WholeSystem): string[] {
  return referenceLog.events.filter(({ Kind }) => Kind === 'node.failed').map(({ Node }) => Node);
}

test('a host whose gossip works but whose RPC port is blocked has a warning until it syncs, and no other host has one', async () => {
  const system = await WholeSystem.create({ seed: 'blocked', servers: 3, agents: 3 });
  const events = () =>
    withoutProblems(system.referenceLog.events)
      .filter(({ Check }) => Check === '_agent_sync')
      .map(({ Kind, Node, To }) => [Kind, Node, To]);
  system.start();
  await system.clock.settleFor(20_000);
  const [blocked, dead] = system.hosts.slice(3);
  dead!.end('kill');
  system.tcp.blocked.add(blocked!.host.site);
  blocked!.end('kill');
  blocked!.start();
  await system.clock.settleFor(170_000);
  expect(events()).toEqual([['check.added', 'a1', 'warning']]);

  await system.clock.settleFor(200_000);
  system.tcp.blocked.clear();
  await system.clock.settleFor(40_000);
  expect(events().slice(1)).toEqual([['check.removed', 'a1', '']]);
  expect(await notConverged(system)).toBe('');
  expect(system.violations.list).toEqual([]);
});

test('a failed check that cannot be sent is a warning within two minutes, and a false gossip event about one is none', async () => {
  const system = await WholeSystem.create({ seed: 'unsent', servers: 3, agents: 2 });
  system.start();
  await system.clock.settleFor(10_000);
  const blocked = system.clients[0]!;
  system.split([blocked], { traffic: ['rpc'] });
  blocked.programs[0]!.isUp = false;
  const forged = { Node: 'a2', Check: 'shop', From: 'passing', To: 'critical', Cause: 'check', At: 0 };
  const payload = Buffer.from(JSON.stringify(forged));
  void blocked.api!.gossip!.membership.fireEvent({ name: checkEventName, payload, coalesce: false });
  await system.clock.settleFor(130_000);
  expect(system.violations.list).toEqual([]);
  const warnings = withoutProblems(system.referenceLog.events).filter(({ Check }) => Check === '_agent_sync');
  expect(warnings.map(({ Node }) => Node)).toEqual(['a1']);
});

test('an agent in its first run whose gossip port is blocked changes to another server when its own is killed', async () => {
  const system = await WholeSystem.create({ seed: 'no gossip', servers: 3, agents: 1 });
  system.start();
  await system.clock.settleFor(10_000);
  const agent = system.clients[0]!;
  system.split([agent], gossipPort);
  await system.clock.settleFor(120_000);
  expect(knownServers(agent.api!.gossip!.membership, 'dc1')).toEqual([]);
  const killed = serverOf(system, agent);
  killed.end('kill');
  await system.clock.settleFor(20_000);
  expect(failedNodes(system)).toEqual([killed.name]);
  expect(serverOf(system, agent)).toBeDefined();
  expect(system.violations.list).toEqual([]);
});

test.each([0, 3_000, 200_000])(
  'an agent does not fail when its server loses power %i ms after its gossip port was blocked',
  async (afterMs) => {
    const system = await WholeSystem.create({ seed: 'silent server', servers: 3, agents: 3 });
    system.start();
    await system.clock.settleFor(30_000);
    const agent = system.clients[0]!;
    system.split([agent], gossipPort);
    await system.clock.settleFor(afterMs);
    const server = serverOf(system, agent);
    system.split([server]);
    server.end('power');
    await system.clock.settleFor(60_000);
    expect(failedNodes(system)).toEqual([server.name]);
    expect(system.violations.list).toEqual([]);
  },
);

test('an agent that has moved and gossips with one server only does not fail when its server loses power', async () => {
  const system = await WholeSystem.create({ seed: 'moved', servers: 3, agents: 3 });
  system.start();
  await system.clock.settleFor(30_000);
  const agent = system.clients[0]!;
  // The other clients answer its probes, so it learns of the fault only from the pings of its server.
  const server = serverOf(system, agent);
  const others = system.servers.filter((each) => each !== server);
  agent.end('kill');
  agent.host.move(system.newSite());
  system.cut([server, ...system.clients], others, gossipPort);
  agent.start();
  await system.clock.settleFor(40_000);
  const used = serverOf(system, agent);
  const before = failedNodes(system).length;
  system.split([used]);
  used.end('power');
  await system.clock.settleFor(60_000);
  expect(failedNodes(system).slice(before)).toEqual([used.name]);
});

test('an agent connects to the servers that its gossip has as failed when they are a majority', async () => {
  const system = await WholeSystem.create({ seed: 'minority', servers: 3, agents: 3 });
  system.start();
  await system.clock.settleFor(30_000);
  const agent = system.clients[0]!;
  const minority = [serverOf(system, agent), ...system.clients.slice(1)];
  const majority = system.servers.filter((server) => !minority.includes(server));
  system.cut(minority, majority);
  system.cut([agent], majority, gossipPort);
  await system.clock.settleFor(90_000);
  const states = system.referenceLog.events.filter(
    ({ Node, Kind }) => Node === agent.name && Kind.startsWith('node.'),
  );
  expect(states.map(({ Kind }) => Kind)).toEqual(['node.joined']);
});

test('calls do not wait for silent servers that are failed in gossip', async () => {
  const system = await WholeSystem.create({ seed: 'no servers', servers: 1, agents: 1 });
  system.start();
  await system.clock.settleFor(10_000);
  system.split(system.servers);
  await system.clock.settleFor(90_000);
  for (let call = 0; call < 20; call++) {
    const answer = system.clients[0]!.api!.rpc.call('status', {}).catch((error) => error.code);
    await system.clock.settleFor(1);
    expect(await Promise.race([answer, 'pending'])).toBe('NO_SERVERS');
    await system.clock.settleFor(700);
  }
});
