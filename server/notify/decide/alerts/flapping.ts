/**
 * Detects checks and nodes that fail and recover too often: the third failure within about 15 minutes counts
 * as flapping. A status changes only after `failures_before_critical` results, so short failures do not
 * count.
 */
import type { Flap } from '../../records/problem-records.ts';

/** Returns the name of a record. Warnings are counted apart, so that they make no critical problem flap. */
export function flapName(receiver: string, key: string, subject: 'critical' | 'warning' | 'periods'): string {
  return subject === 'critical' ? `${receiver}/${key}` : `${receiver}/${subject} ${key}`;
}

/** Three failures and the two recoveries between them. */
const changesMin = 5;
/** These changes, and 15 minutes between them. */
const samplesMax = changesMin + 15;
const sampleMs = 60_000;
/**
 * Once a flapping check has been failing for this long without interruption, the receivers are told that the
 * check is failing instead of flapping.
 */
export const lastingMs = 60_000;

/** Adds a failure or a recovery at `nowClusterMs`. A check's first result does not count as a change. */
export function withChange(before: Flap | undefined, nowClusterMs: number): Flap {
  const earlier = before === undefined ? 0 : samplesAt(before, nowClusterMs);
  const samples = shift(earlier, 1) | 1;
  const changes = samples.toString(2).replaceAll('0', '').length;
  return { atClusterMs: nowClusterMs, samples, flapping: changes >= changesMin };
}

/** Whether all changes are too old to count, so that the state can be deleted. */
export function hasExpired(flap: Flap, nowClusterMs: number): boolean {
  return samplesAt(flap, nowClusterMs) === 0 && (flap.periods?.at(-1)?.expiresClusterMs ?? 0) <= nowClusterMs;
}

function samplesAt({ atClusterMs, samples }: Flap, nowClusterMs: number): number {
  return shift(samples, Math.max(0, Math.round((nowClusterMs - atClusterMs) / sampleMs)));
}

/** Appends `count` samples that represent no change. */
function shift(samples: number, count: number): number {
  return count >= samplesMax ? 0 : (samples << count) & ((1 << samplesMax) - 1);
}
