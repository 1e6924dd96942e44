import { expect, test } from 'vitest';
import { repeatPairRun, runPairSeed } from './run-pair.ts';

// One seed for each difference. In the last two, a pinged host and a host that checks a printer are off for maintenance.
test.each([4, 8, 12, 45, 11, 61])('the pair of seed %i violates no rule', async (seed) => {
  const { violations, timeline } = await runPairSeed(seed);
  expect(violations, [...timeline, `repeat with: ${repeatPairRun(seed)}`].join('\n')).toEqual([]);
});
