import { expect, test } from 'vitest';
import { type Detector, runLifeguard } from './lifeguard.ts';

const options = {
  seed: 'lifeguard',
  members: 48,
  blocked: 8,
  blockedForMs: 16_000,
  openForMs: 250,
  lastsMs: 60_000,
};
const wrong = (detector: Detector, block: 'messages' | 'process') =>
  runLifeguard({ ...options, detector, block }).anywhere;

test('members with blocked messages report fifty times fewer false failures than with plain SWIM', () => {
  const lifeguard = wrong('lifeguard', 'messages');
  const ours = wrong('ours', 'messages');
  expect(wrong('swim', 'messages')).toBeGreaterThanOrEqual(50 * Math.max(1, ours));
  expect(ours).toBeLessThanOrEqual(lifeguard);
});

test('members whose process is stopped report no false failures', () => {
  expect(wrong('ours', 'process')).toBe(0);
});
