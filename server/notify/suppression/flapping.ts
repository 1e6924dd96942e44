/**
 * Detects checks and nodes that change their status too often, as Nagios does: from the 20 newest samples, each of which is a change or
 * not. The newest change counts 1.25 times and the oldest 0.75 times. From 20 % on it is flapping, and from 5 % down it is steady again
 * (`check_for_service_flapping` in Nagios' `base/flapping.c`, and the thresholds in its `nagios.cfg`).
 *
 * Nagios takes a sample with each result. The servers get only changes, so a sample is a change, or a minute without one. A status
 * changes only after `failures_before_critical` results, so short failures do not count.
 */

/** Small enough to be stored for each check that has changed in the last 20 minutes. */
export interface Flap {
  /** Time of the newest sample, in milliseconds. */
  readonly atClusterMs: number;
  /** Samples as bits, the newest in the lowest one; 1 is a change. */
  readonly samples: number;
  readonly flapping: boolean;
}

const samplesMax = 20;
const sampleMs = 60_000;
const flappingPercent = 20;
const steadyPercent = 5;
/** A flapping check that has failed for this time without a break is notified as failing. */
export const lastingMs = 60_000;

/**
 * The state at this time, after a change of status if `hasChanged`. A first result is no change. Null when there is nothing left to
 * remember. Compare `flapping` with the value before: the difference is what to notify.
 */
export function updateFlap(before: Flap | null, nowClusterMs: number, hasChanged: boolean): Flap | null {
  const { atClusterMs, samples, flapping } = before ?? {
    atClusterMs: nowClusterMs,
    samples: 0,
    flapping: false,
  };
  const quiet = Math.max(0, Math.floor((nowClusterMs - atClusterMs) / sampleMs));
  const next = shift(shift(samples, quiet), hasChanged ? 1 : 0) | (hasChanged ? 1 : 0);
  const percent = percentOf(next);
  const isFlapping = flapping ? percent > steadyPercent : percent >= flappingPercent;
  if (next === 0 && !isFlapping) return null;
  // A clock that was set back must not stop the time until it has caught up.
  const sampledClusterMs = hasChanged ? nowClusterMs : Math.min(nowClusterMs, atClusterMs + quiet * sampleMs);
  return { atClusterMs: sampledClusterMs, samples: next, flapping: isFlapping };
}

/** Adds samples without a change. */
function shift(samples: number, count: number): number {
  return count >= samplesMax ? 0 : (samples << count) & ((1 << samplesMax) - 1);
}

export function percentOf(samples: number): number {
  let weight = 0;
  for (let age = 0; age < samplesMax; age++) {
    if ((samples >> age) & 1) weight += 1.25 - (age * 0.5) / (samplesMax - 1);
  }
  return (weight * 100) / samplesMax;
}
