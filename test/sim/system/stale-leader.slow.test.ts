import { expect, test } from 'vitest';
import { WholeSystem } from './cluster.ts';
import { notConverged } from './convergence.ts';

test('a follower that was cut off and leads 2 s after the repair logs no host of the majority as failed', async () => {
  const system = await WholeSystem.create({ seed: 'stale leader', servers: 3, agents: 6 });
  system.start();
  await system.clock.settleFor(20_000);
  const follower = system.servers.find(({ isLeader }) => !isLeader)!;
  const minority = [follower, ...system.clients.slice(0, 2)];
  const repair = system.split(minority);
  await system.clock.settleFor(50_000);
  repair();
  await system.clock.settleFor(2_000);
  // The leader may need a moment to connect to the follower again.
  for (let attempt = 0; attempt < 20 && !follower.isLeader; attempt++) {
    system.transferLeadership(follower);
    await system.clock.settleFor(500);
  }
  expect(follower.isLeader).toBe(true);
  await system.clock.settleFor(60_000);
  expect(system.violations.list).toEqual([]);
  const failed = system.referenceLog.events.filter(({ Kind }) => Kind === 'node.failed');
  expect(failed.map(({ Node }) => Node).sort()).toEqual(minority.map(({ name }) => name).sort());
  expect(await notConverged(system)).toBe('');
});
