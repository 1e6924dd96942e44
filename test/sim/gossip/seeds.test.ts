/** Simulates clusters of fifty members with faults drawn from a seed, and checks that they converge. */
import { expect, test } from 'vitest';
import { isLongRun } from '../servers/test-seeds.ts';
import { repeatCommand, runGossipSeed } from './run-gossip.ts';

const seeds = Array.from({ length: isLongRun ? 50 : 4 }, (_, index) => index + 1);

test.each(seeds)('seed %i: the members converge after all faults', (seed) => {
  const options = { seed, nodes: 50, minutes: 1.75 };
  const { failures } = runGossipSeed(options);
  expect(failures, `repeat with: ${repeatCommand(options)}`).toEqual([]);
});

test('the same seed gives the same run', () => {
  const options = { seed: 'twins', nodes: 12, minutes: 1.5 };
  const first = runGossipSeed(options);
  expect(runGossipSeed(options)).toEqual(first);
  expect(runGossipSeed({ ...options, seed: 'stranger' }).traceHash).not.toBe(first.traceHash);
});
