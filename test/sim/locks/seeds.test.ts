/** A few seeds of the simulation of keys and locks. `npm run sim -- --locks --seed 1 --seeds 100` runs more. */
import { expect, test } from 'vitest';
import { repeatLocksRun, runLocksSeed } from './run-locks.ts';

const seeds = process.env.ROLLCALL_LONG_ROUNDS ? [1, 2, 3, 4, 5, 6, 7] : [1];

test('under faults, keys and transactions are linearizable, a lock has one holder, and sessions end neither early nor never', async () => {
  const covered: string[] = [];
  for (const seed of seeds) {
    const options = { seed, minutes: 0.5 };
    const { violations, counts } = await runLocksSeed(options);
    expect(violations, `repeat with: ${repeatLocksRun(options)}`).toEqual([]);
    covered.push(...Object.keys(counts));
  }
  expect(covered).toEqual(
    expect.arrayContaining([
      'unknown outcomes',
      'refused transactions',
      'read-only transactions',
      'woken queries',
      'locks refused in the lock delay',
      'locks ended by expiry',
      'locks ended by a check',
    ]),
  );
});
