import { expect, test } from 'vitest';
import { everyNth, measureMassChanges, SimulatedMembers } from './mass-changes.ts';

// The figures of docs/reference/sizing.md, with room for other random numbers.
test('400 members agree soon after a mass join, and learn of 20 simultaneous failures', async () => {
  const plan = { members: 400, joinsPerSecond: 20, frozen: everyNth(400, 20), restMs: 0 };
  const times = await measureMassChanges(new SimulatedMembers('11'), plan);
  expect(times.agreedMs).toBeLessThan(20_000);
  expect(Math.max(...times.allKnowMs)).toBeLessThan(25_000);
  expect(times.falselyFailed).toBe(0);
});
