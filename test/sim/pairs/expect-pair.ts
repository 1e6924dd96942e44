import { expect } from 'vitest';
import { repeatPairRun, runPairSeed } from './run-pair.ts';

export async function expectPairToPass(seed: number): Promise<void> {
  const { violations, timeline } = await runPairSeed(seed);
  expect(violations, [...timeline, `repeat with: ${repeatPairRun(seed)}`].join('\n')).toEqual([]);
}
