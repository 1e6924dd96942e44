import { expect, test } from 'vitest';
import { WholeSystem } from './cluster.ts';

const usedServers = ({ hosts }: WholeSystem) =>
  hosts.slice(3).map(({ api }) => api?.linkStatus()?.used?.name);

test('agents spread evenly over the servers after a start before them, and after a rolling restart', async () => {
  const system = await WholeSystem.create({ seed: 'spread', servers: 3, agents: 6 });
  const { clock, hosts, servers } = system;
  const twoEach = servers.flatMap(({ name }) => [name, name]);
  for (const host of [servers[0]!, ...hosts.slice(3)]) host.start();
  await clock.settleFor(10_000);
  for (const server of servers.slice(1)) server.start();
  await clock.settleFor(40_000);
  expect(usedServers(system).sort()).toEqual(twoEach);
  for (const server of servers) {
    server.stop();
    await clock.settleFor(10_000);
    server.start();
    await clock.settleFor(5_000);
  }
  await clock.settleFor(30_000);
  expect(usedServers(system).sort()).toEqual(twoEach);
  expect(system.referenceLog.events.filter(({ Kind }) => Kind === 'node.failed')).toEqual([]);
  expect(system.violations.list).toEqual([]);
});

test('an agent leaves a server that is cut off from the others, and stays while no server has a leader', async () => {
  const system = await WholeSystem.create({ seed: 'cut', servers: 3, agents: 1 });
  const { clock, hosts, servers, network } = system;
  const cutOff = async (name: string | undefined) => {
    const { site } = servers.find((server) => server.name === name)!.host;
    for (const { host } of servers.filter((server) => server.name !== name)) {
      network.cut(site, host.site);
      network.cut(host.site, site);
    }
    await clock.settleFor(8_000);
  };
  const readHasLeader = async () => {
    const query = { of: 'service', name: 'shop' } as const;
    const answer = hosts[3]!.api!.rpc.call('catalog.query', { query, mode: 'stale', maxStaleMs: null });
    await clock.settleFor(1_000);
    return (await answer).knownLeader;
  };
  system.start();
  await clock.settleFor(30_000);
  await readHasLeader();
  await cutOff(usedServers(system)[0]);
  expect(await readHasLeader()).toBe(true);
  const used = usedServers(system);
  await cutOff(used[0]);
  for (let read = 0; read < 20; read++) {
    expect([await readHasLeader(), usedServers(system)]).toEqual([false, used]);
  }
});

test('a killed leader is replaced before the election timeout, and one that pauses for as long is not', async () => {
  const system = await WholeSystem.create({ seed: 'failover', servers: 3, agents: 0 });
  const { clock } = system;
  system.start();
  await clock.settleFor(20_000);
  const leader = system.leader!;
  leader.host.pause();
  await clock.settleFor(780);
  leader.host.resume();
  await clock.settleFor(3_000);
  expect(system.leader?.name).toBe(leader.name);
  leader.end('kill');
  await clock.settleFor(780);
  expect(system.leader?.name).toBeDefined();
});
