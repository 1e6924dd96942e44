/** Causes of seeds that failed, as scenarios. */
import { expect, test } from 'vitest';
import { WholeSystem } from './cluster.ts';

async function start() {
  const system = await WholeSystem.create({ seed: 'absences', servers: 3, agents: 4 });
  system.start();
  await system.clock.settleFor(15_000);
  const exitsOfClients = () =>
    system.referenceLog.events
      .filter(({ Kind, Node }) => Node.startsWith('a') && (Kind === 'node.failed' || Kind === 'node.left'))
      .map(({ Node, To }) => `${Node} ${To}`)
      .sort();
  return { system, clock: system.clock, exitsOfClients };
}

test('a clean stop is no failure while UDP is blocked', async () => {
  const { system, clock, exitsOfClients } = await start();
  system.network.firewall.add({ traffic: ['gossip-udp'] });
  system.clients[0]!.stop();
  await clock.settleFor(40_000);
  expect(exitsOfClients()).toEqual(['a1 left']);
});

test('after all servers were down, the log gets a stop and a pause, and no host that was only cut off from its observer', async () => {
  const { system, clock, exitsOfClients } = await start();
  const [stopped, paused, isolated] = system.clients;
  for (const server of system.servers) server.end('kill');
  await clock.settleFor(20_000);
  stopped!.stop();
  await clock.settleFor(5_000);
  paused!.pause();
  const repair = system.split([isolated!]);
  await clock.settleFor(60_000);
  repair();
  paused!.resume();
  for (const host of [stopped!, ...system.servers]) host.start();
  await clock.settleFor(60_000);
  expect(exitsOfClients()).toEqual(['a1 left', 'a2 failed']);
});

test('a server that restarts while only Raft gets through, and then leads, joins gossip after the repair', async () => {
  const { system, clock } = await start();
  const server = system.servers[0]!;
  server.stop();
  await clock.settleFor(10_000);
  const repair = system.split([server], { traffic: ['gossip-udp', 'gossip-tcp'] });
  server.start();
  await clock.settleFor(10_000);
  system.transferLeadership(server);
  await clock.settleFor(20_000);
  expect(server.isLeader).toBe(true);
  repair();
  await clock.settleFor(60_000);
  expect(system.clients[0]!.api!.membership.member(server.name)?.state).toBe('alive');
});

test('a copy that takes a new node id is back at once, and does not wait for the servers with its gossip port closed', async () => {
  const { system, clock } = await start();
  const copy = system.addHost('copy', false);
  copy.host.disk.copyFrom(system.clients[0]!.host.disk);
  const repair = system.split([copy], { traffic: ['rpc'] });
  copy.start();
  await clock.settleFor(5_000);
  const copiedId = copy.api!.facts.nodeId;
  const ended = copy.apiEnd;
  ended.addEventListener('abort', () => system.split([copy], { traffic: ['rpc'] }));
  repair();
  while (!ended.aborted && clock.nowMs() < 60_000) await clock.settleFor(100);
  await clock.settleFor(500);
  expect(copy.api?.facts.nodeId ?? copiedId).not.toBe(copiedId);
});

test('a killed agent is found by its closed port although the first helpers do not answer', async () => {
  const { system, clock, exitsOfClients } = await start();
  system.clients[0]!.end('kill');
  await clock.settleFor(600);
  const repair = system.cut(system.hosts, system.hosts, { traffic: ['gossip-udp'] });
  await clock.settleFor(1_100);
  repair();
  await clock.settleFor(700);
  expect(exitsOfClients()).toEqual(['a1 failed']);
});

test('a suspicion that times out during a probe of the closed port still ends in a failure', async () => {
  const { system, clock } = await start();
  const [killed] = system.clients;
  killed!.end('kill');
  await clock.settleFor(600);
  system.cut(system.hosts, system.hosts, { traffic: ['gossip-udp'] });
  await clock.settleFor(70_000);
  const states = system.hosts.filter(({ up }) => up).map(({ api }) => api!.membership.member('a1')?.state);
  expect(new Set(states)).toEqual(new Set(['failed']));
});

test('a clean stop is no failure while UDP is blocked and there is no quorum', async () => {
  const { system, clock, exitsOfClients } = await start();
  const killed = system.servers.slice(1);
  const repair = system.cut(system.hosts, system.hosts, { traffic: ['gossip-udp'] });
  for (const server of killed) server.end('kill');
  system.clients[0]!.stop();
  await clock.settleFor(20_000);
  repair();
  for (const server of killed) server.start();
  await clock.settleFor(40_000);
  expect(exitsOfClients()).toEqual(['a1 left']);
});

test('absences that no running member has seen are logged once, and a quick restart after them is not', async () => {
  const { system, clock, exitsOfClients } = await start();
  const stopped = system.clients[0]!;
  for (const host of system.hosts) if (host !== stopped) host.end('power');
  stopped.stop();
  await clock.settleFor(30_000);
  stopped.start();
  await clock.settleFor(25_000);
  stopped.end('kill');
  for (const host of system.hosts) host.start();
  await clock.settleFor(60_000);
  expect(exitsOfClients()).toEqual(['a1 left', 'a2 failed', 'a3 failed', 'a4 failed']);
});

test('a host that was only cut off without a leader has not failed, although it restarts before the election', async () => {
  const { system, clock, exitsOfClients } = await start();
  const host = system.clients[0]!;
  for (const server of system.servers) server.end('kill');
  await clock.settleFor(20_000);
  const repair = system.split([host]);
  await clock.settleFor(60_000);
  repair();
  await clock.settleFor(90_000);
  host.end('kill');
  for (const each of [host, ...system.servers]) each.start();
  await clock.settleFor(60_000);
  expect(exitsOfClients()).toEqual([]);
});
