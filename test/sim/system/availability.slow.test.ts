import { expect, test } from 'vitest';
import { forwarded } from '../../server/api/rpc/forwarded.ts';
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
