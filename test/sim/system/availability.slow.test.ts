import { expect, test } from 'vitest';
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
