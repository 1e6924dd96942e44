/**
 * Detects checks and nodes that change their status too often, with the algorithm of Nagios. It looks at the
 * 20 newest samples, each of which is either a change or no change. The weight of a change falls from 1.25
 * for the newest sample to 0.75 for the oldest. Flapping starts at 20 % changes and ends at 5 %
 * (`check_for_service_flapping` in Nagios' `base/flapping.c`, and the thresholds in its `nagios.cfg`).
 *
 * Nagios takes a sample with each result. rollcall's servers receive only status changes, so here a sample is
 * either a change or a minute without a change. A status changes only after `failures_before_critical`
 * results, so short failures do not count.
 */

/**
 * The flap detection state of one check or node. It is small, because it is stored for every check that has
 * changed in the last 20 minutes.
 */
export interface Flap {
  /** Time of the newest sample, in milliseconds. */
  readonly atClusterMs: number;
  /**
   * The recent history as a bit field with one bit per sample, the newest in the lowest bit. A 1 is a status
   * change, and a 0 is a minute without a change.
   */
  readonly samples: number;
  readonly flapping: boolean;
}

const samplesMax = 20;
const sampleMs = 60_000;
const flappingPercent = 20;
const steadyPercent = 5;
/**
 * Once a flapping check has been failing for this long without interruption, the receivers are told that the
 * check is failing instead of flapping.
 */
export const lastingMs = 60_000;

/**
 * Advances the flap detection state to `nowClusterMs`, and adds a status change if `hasChanged`. A check's
 * first result does not count as a change. Returns null when there is nothing left to remember. To see
 * whether flapping has started or ended, compare `flapping` with its previous value.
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
  // Cap the sample time at `nowClusterMs`. If the clock was set back, a sample time in the future would keep
  // minutes without a change from being counted until the clock had caught up.
  const sampledClusterMs = hasChanged ? nowClusterMs : Math.min(nowClusterMs, atClusterMs + quiet * sampleMs);
  return { atClusterMs: sampledClusterMs, samples: next, flapping: isFlapping };
}

/** Appends `count` samples that represent no change. */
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
