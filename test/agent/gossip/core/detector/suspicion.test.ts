import { expect, test } from 'vitest';
import type { GossipConfig } from '../../../../../agent/gossip/core/config.ts';
import type { ProbeEvidence } from '../../../../../agent/gossip/core/detector/evidence.ts';
import { Suspicion } from '../../../../../agent/gossip/core/detector/suspicion.ts';
import { setup } from '../harness.ts';

const evidence: ProbeEvidence = {
  atWallMs: 0,
  address: '10.0.0.2:8301',
  timeoutMs: 500,
  intervalMs: 1_000,
  helpers: [],
  tcp: 'timeout',
};

/** With ten members: 24 s without a confirmation, 11.38 s with one, 4 s with two. */
function suspect(options: { seen: ProbeEvidence | null; config?: Partial<GossipConfig> }) {
  const { clock, core } = setup({ config: options.config ?? {} });
  const ends: number[] = [];
  const suspicion = new Suspicion({
    number: 1,
    incarnation: 1,
    suspectedBy: 'a',
    evidence: options.seen,
    minMs: 4_000,
    maxMs: 24_000,
    confirmationsRequired: 2,
    config: core.config,
    timers: core.timers,
    random: core.random,
    onTimeout: () => ends.push(clock.nowMs()),
  });
  return { clock, suspicion, ends };
}

test('a member with evidence starts its last probe just before the suspicion times out', () => {
  const { clock, ends } = suspect({ seen: evidence });
  clock.runFor(60_000);
  expect(ends).toEqual([23_500]);
});

test('a member without evidence waits longer than the suspicion timeout', () => {
  const { clock, ends } = suspect({ seen: null });
  clock.runFor(60_000);
  expect(ends[0]).toBeGreaterThanOrEqual(24_500);
  expect(ends[0]).toBeLessThanOrEqual(25_500);
});

test('each further member that suspects shortens the timeout; repetitions do not', () => {
  const { clock, suspicion, ends } = suspect({ seen: evidence });
  clock.runFor(1_000);
  expect(suspicion.confirm('a', null)).toBe(false);
  expect(suspicion.confirm('b', null)).toBe(true);
  expect(suspicion.confirm('b', null)).toBe(false);
  clock.runFor(1_000);
  expect(suspicion.confirm('c', null)).toBe(true);
  expect(suspicion.confirm('d', null)).toBe(false);
  expect(suspicion.confirmations).toEqual([
    { from: 'b', afterMs: 1_000 },
    { from: 'c', afterMs: 2_000 },
  ]);
  clock.runFor(60_000);
  expect(ends).toEqual([3_500]);
});

test('a late confirmation can end the timeout at once', () => {
  const { clock, suspicion, ends } = suspect({ seen: evidence });
  clock.runFor(10_000);
  suspicion.confirm('b', null);
  suspicion.confirm('c', null);
  clock.runFor(1);
  expect(ends).toEqual([10_000]);
});

test('a failed probe of our own adds evidence to a suspicion of other members', () => {
  const { suspicion } = suspect({ seen: null });
  suspicion.confirm('me', evidence);
  expect(suspicion.evidence).toBe(evidence);
  suspicion.confirm('x', null);
  suspicion.confirm('me', { ...evidence, atWallMs: evidence.atWallMs + 1 });
  expect(suspicion.evidence).toBe(evidence);
});

test('a suspect that answered gets the minimum timeout again', () => {
  const { clock, suspicion, ends } = suspect({ seen: evidence });
  clock.runFor(23_600);
  suspicion.extend();
  expect(suspicion.extended).toBe(true);
  clock.runFor(60_000);
  expect(ends).toEqual([23_500, 23_600 + 4_000 - 500]);
});

test('a cancelled suspicion does not time out', () => {
  const { clock, suspicion, ends } = suspect({ seen: evidence });
  suspicion.cancel();
  clock.runFor(60_000);
  expect(ends).toEqual([]);
});

test('without failure confirmation the timeout is not shifted', () => {
  const { clock, ends } = suspect({ seen: evidence, config: { confirmFailures: false } });
  clock.runFor(60_000);
  expect(ends).toEqual([24_000]);
});
