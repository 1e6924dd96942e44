import { expect, test } from 'vitest';
import { Awareness } from '../../../../../agent/gossip/core/detector/awareness.ts';

// LHA-Probe in the Lifeguard paper.
test('failed probes, refutations and stalls raise the health score, successful probes lower it', () => {
  const awareness = new Awareness(8);
  awareness.onProbeFailed(3, 1);
  expect(awareness.score).toBe(2);
  awareness.onRefuted();
  expect(awareness.score).toBe(3);
  awareness.onProbeSucceeded();
  expect(awareness.score).toBe(2);
  expect(awareness.scaleTimeout(1_000)).toBe(3_000);
});

test('nacks from helpers keep the health score low', () => {
  const awareness = new Awareness(8);
  awareness.onProbeFailed(3, 3);
  expect(awareness.score).toBe(0);
  awareness.onProbeFailed(0, 0);
  expect(awareness.score).toBe(1);
});

test('the health score stays between 0 and its maximum', () => {
  const awareness = new Awareness(8);
  awareness.onProbeSucceeded();
  expect(awareness.score).toBe(0);
  for (let i = 0; i < 20; i++) awareness.onRefuted();
  expect(awareness.score).toBe(7);
  expect(new Awareness(1).score).toBe(0);
});

test('a longer stall raises the health score more, and the longest is reported for a minute', () => {
  const awareness = new Awareness(8);
  awareness.onStall(60, 500, 1_000);
  expect(awareness.score).toBe(1);
  awareness.onStall(1_600, 500, 2_000);
  expect(awareness.score).toBe(5);
  awareness.onStall(70, 500, 3_000);
  expect(awareness.loopLagMs(4_000)).toBe(1_600);
  expect(awareness.loopLagMs(62_000)).toBe(0);
});

test('the time since the last packet is known', () => {
  const awareness = new Awareness(8);
  awareness.onPacketReceived(1_000);
  expect(awareness.sinceContactMs(4_500)).toBe(3_500);
});
