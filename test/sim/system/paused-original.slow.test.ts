import { expect, test } from 'vitest';
import { WholeSystem } from './cluster.ts';

test('a host that was copied while it was paused is in the catalog again within seconds, and its copy never fails', async () => {
  const system = await WholeSystem.create({ seed: 'paused', servers: 3, agents: 2 });
  system.start();
  await system.clock.settleFor(10_000);
  const original = system.hosts[3]!;
  original.pause();
  const copy = system.addHost('copy', false);
  copy.host.disk.copyFrom(original.host.disk);
  copy.start();
  await system.clock.settleFor(15_000);
  original.resume();
  await system.clock.settleFor(10_000);
  const params = { query: { of: 'checks' }, mode: 'stale', maxStaleMs: null } as const;
  const { rows } = await system.leader!.api!.rpc.call('catalog.query', params);
  for (const { name } of [original, copy]) {
    const passing = rows.checks.filter(({ node, status }) => node === name && status === 'passing');
    expect(
      passing.map(({ id }) => id),
      name,
    ).toEqual(['queue', 'serfHealth', 'shop']);
  }
  const failures = system.referenceLog.events.filter(({ Kind }) => Kind === 'node.failed');
  expect(failures.map(({ Node }) => Node)).toEqual([original.name]);
});
