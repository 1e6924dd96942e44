/** A few seeds of the simulation of notifications. `npm run sim -- --notify --seed 1 --seeds 100` runs more. */
import { expect, test } from 'vitest';
import { repeatNotifyRun, runNotifySeed } from './run-notify.ts';

test('notifications arrive once, in order and with their end, and none for silenced or dependent problems', async () => {
  const covered: string[] = [];
  // With seed 13, an outage listed a check that had failed again during a silence.
  for (const seed of [1, 5, 13]) {
    const options = { seed, minutes: 1 };
    const { violations, counts } = await runNotifySeed(options);
    expect(violations, `repeat with: ${repeatNotifyRun(options)}`).toEqual([]);
    covered.push(...Object.keys(counts));
  }
  expect(covered).toEqual(
    expect.arrayContaining(['kill', 'partition', 'quorum loss', 'restore', 'outage', 'flapping']),
  );
});
