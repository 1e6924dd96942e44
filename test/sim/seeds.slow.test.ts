/** The seeds of each simulation after the first one. `npm run test:release` and `npm run sim` run more. */
import { describe, expect, test } from 'vitest';
import { runGossipSeed } from './gossip/run-gossip.ts';
import { runRaftSeed } from './raft/run-raft.ts';
import { simulations } from './simulations.ts';
import { runSystemSeed } from './system/run-system.ts';

const furtherSeedsMax = 20;

describe.each(simulations)('$name', ({ seeds = [2], cases, run }) => {
  const missing = new Set(cases);
  const simulate = async (seed: number) => {
    for (const occurred of await run(seed)) missing.delete(occurred);
  };

  test.each(seeds)('seed %i violates no rule', simulate);

  if (cases === undefined) return;
  // Any change of the code alters what a seed does, so no fixed seed is sure to have a certain case.
  test('each case occurs in some seed', async () => {
    for (let count = 1; missing.size > 0 && count <= furtherSeedsMax; count++)
      await simulate(Math.max(...seeds) + count);
    expect([...missing]).toEqual([]);
  });
});

test.each([
  ['Raft', (seed: string) => runRaftSeed({ seed, nodes: 3, agents: 1, minutes: 0.1 })],
  ['gossip', (seed: string) => runGossipSeed({ seed, nodes: 12, minutes: 1.5 })],
  ['system', (seed: string) => runSystemSeed({ seed, nodes: 3, agents: 4, minutes: 1 })],
])('%s: the same seed gives the same run, and another seed another one', async (_, run) => {
  const first = await run('same');
  expect(await run('same')).toEqual(first);
  expect((await run('other')).traceHash).not.toBe(first.traceHash);
});
