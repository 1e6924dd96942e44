import { expect, test } from 'vitest';
import { forwarded } from '../../server/api/rpc/forwarded.ts';
import { apply, targetOf } from './applying.ts';
import { WholeSystem } from './cluster.ts';

test('after a quiet time and a crash of all servers, only the time without a leader is unknown', async () => {
  const system = await WholeSystem.create({ seed: 'availability', servers: 3, agents: 1 });
  const { clock, servers } = system;
  system.start();
  await clock.settleFor(120_000);
  for (const server of servers) server.end('kill');
  await clock.settleFor(60_000);
  for (const server of servers) server.start();
  await clock.settleFor(40_000);
  const query = { kind: 'node', name: 'a1', sinceWallMs: 0, dayStartsWallMs: [] } as const;
  const read = system.clients[0]!.api!.rpc.call('availability.read', query);
  await clock.settleFor(1_000);
  const { spans, figures } = await read;
  expect(spans.map(({ status }) => status)).toEqual(['passing', '', 'passing']);
  expect(figures.unknownMs).toBeGreaterThanOrEqual(60_000);
  expect(figures.unknownMs).toBeLessThan(80_000);
});

test('after a start of the only server, the page waits for the hosts before it says that all is well', async () => {
  const system = await WholeSystem.create({ seed: 'unreported', servers: 1, agents: 2 });
  const { clock, servers, clients } = system;
  const unreported = async () => {
    const read = servers[0]!.api!.rpc.call('GET /v1/lists/problems', forwarded());
    await clock.settleFor(100);
    return (await read).Counts.Unreported ?? 0;
  };
  system.start();
  await clock.settleFor(60_000);
  servers[0]!.end('kill');
  await clock.settleFor(20_000);
  clients[0]!.end('kill');
  servers[0]!.start();
  while (!servers[0]!.isLeader) await clock.settleFor(100);
  await clock.settleFor(500);
  expect(await unreported()).toBeGreaterThan(0);
  clients[0]!.start();
  await clock.settleFor(20_000);
  expect(await unreported()).toBe(0);
});

test.each([
  ['the server itself', 0, { fails: [0, 0], recovers: [10, 25] }],
  ['another agent', 1, { fails: [25, 40], recovers: [35, 55] }],
])('a restart of the only server keeps the down time of devices that %s checks', async (_, agents, downS) => {
  const system = await WholeSystem.create({ seed: 'absence', servers: 1, agents });
  const { clock, devices, hosts } = system;
  const [server, checker] = [system.servers[0]!, system.clients[0] ?? system.servers[0]!];
  checker.configure = (config) => ({ ...config, nodeMeta: { role: 'probe' } });
  system.start();
  await clock.settleFor(10_000);
  const names = ['stays', 'fails', 'recovers'];
  const from = { agents: 1, select: { meta: { role: 'probe' } } };
  await apply(system, { targets: names.map((name) => targetOf(system, name, { from })) });
  await clock.settleFor(30_000);
  devices.set('stays', false);
  devices.set('recovers', false);
  await clock.settleFor(25_000);
  server.end('kill');
  await clock.settleFor(20_000);
  devices.set('fails', false);
  devices.set('recovers', true);
  await clock.settleFor(40_000);
  const returnWallMs = clock.wallMs();
  server.start();
  await clock.settleFor(40_000);
  devices.set('stays', true);
  await clock.settleFor(20_000);
  const query = { kind: 'target', names, text: '', offset: 0, limit: null, withIncidents: false } as const;
  const downSOf = async (name: string, untilWallMs: number | null) => {
    const read = hosts[0]!.api!.rpc.call('availability.report', {
      ...query,
      sinceWallMs: 0,
      untilWallMs,
      dayStartsWallMs: [],
    });
    await clock.settleFor(1_000);
    return (await read).rows.find((row) => row.name === name)!.figures.downMs / 1_000;
  };
  const found = {
    stays: await downSOf('stays', null),
    fails: await downSOf('fails', returnWallMs),
    recovers: await downSOf('recovers', null),
  };
  for (const [name, [minS, maxS]] of Object.entries({ ...downS, stays: [115, 135] })) {
    expect(found[name as keyof typeof found], name).toBeGreaterThanOrEqual(minS!);
    expect(found[name as keyof typeof found], name).toBeLessThanOrEqual(maxS!);
  }
});
