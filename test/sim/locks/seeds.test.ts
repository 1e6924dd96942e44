/** A few seeds of the simulation of keys and locks. `npm run sim -- --locks --seed 1 --seeds 100` runs more. */
import { expect, test } from 'vitest';
import { repeatLocksRun, runLocksSeed } from './run-locks.ts';

const seedsMin = process.env.ROLLCALL_LONG_ROUNDS ? 7 : 1;
const seedsMax = 20;

test('under faults, keys and transactions are linearizable, a lock has one holder, and sessions end neither early nor never', async () => {
  const uncovered = new Set([
    'unknown outcomes',
    'refused transactions',
    'read-only transactions',
    'woken queries',
    'locks refused in the lock delay',
    'locks ended by expiry',
    'locks ended by a check',
  ]);
  // Any change of the servers alters what a seed does, so it goes on until each case has occurred.
  for (let seed = 1; seed <= seedsMin || (uncovered.size > 0 && seed <= seedsMax); seed++) {
    const options = { seed, minutes: 0.5 };
    const { violations, counts } = await runLocksSeed(options);
    expect(violations, `repeat with: ${repeatLocksRun(options)}`).toEqual([]);
    for (const name of Object.keys(counts)) uncovered.delete(name);
  }
  expect([...uncovered]).toEqual([]);
});
