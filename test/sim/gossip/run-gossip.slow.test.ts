import { expect, test } from 'vitest';
import { repeatCommand, runGossipSeed } from './run-gossip.ts';

test('a run returns its faults, its result and the command to repeat it', () => {
  const options = { seed: 'story', nodes: 8, minutes: 2 };
  const result = runGossipSeed(options);
  expect(result).toMatchObject({ ok: true, failures: [] });
  expect(result.faultLog.at(0)).toMatch(/^\d+\.\d{3} s {2}/);
  expect(result.faultLog.some((line) => line.endsWith('liveness phase'))).toBe(true);
  expect(result.packets).toBeGreaterThan(1_000);
  expect(repeatCommand(options)).toBe('npm run sim -- --gossip --seed story --nodes 8 --minutes 2');
});

test('the checker detects a cluster that does not converge', () => {
  // Without push/pulls and reconnects, missed messages are never made up for.
  const results = ['a', 'b', 'c', 'd', 'e'].map((seed) =>
    runGossipSeed({
      seed,
      nodes: 8,
      minutes: 2,
      config: { pushPullIntervalMs: 0, reconnectIntervalMs: 3_600_000 },
    }),
  );
  expect(results.some(({ ok }) => !ok)).toBe(true);
});
