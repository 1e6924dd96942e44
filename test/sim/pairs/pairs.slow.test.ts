import { expect, test } from 'vitest';
import { repeatPairRun, runPairSeed } from './run-pair.ts';

// Each difference. In the last two, a pinged host and a host that checks a printer are off for maintenance.
test.each([2, 3, 4, 8, 10, 12, 26, 45, 11, 61])('the pair of seed %i violates no rule', async (seed) => {
  const { violations, timeline } = await runPairSeed(seed);
  expect(violations, [...timeline, `repeat with: ${repeatPairRun(seed)}`].join('\n')).toEqual([]);
});
