/**
 * Follows a service from one run of a check to the next, to notice crashes after which systemd starts it
 * again.
 */
import {
  lifetimeInLoopMsMax,
  loopWindowMs,
  RestartHistory,
  restartsInLoopMin,
} from '../types/restart-history.ts';
import { SlowRestarts } from '../types/slow-restarts.ts';
import { lastExitOf, restartsOf, type Unit, waitsForRestart } from '../types/systemctl.ts';
import { lifetimeMsOf } from './exits.ts';
import type { HostState } from './observation.ts';

/**
 * How long a service may take to become active again after a crash. One crash with a quick restart is no
 * problem.
 */
const recoveryMsMax = 60_000;
const restartsOnlyAfterFailures = ['on-failure', 'on-abnormal', 'on-abort', 'on-watchdog'];

/**
 * `possible-loop` means that the service had restarts before the check first saw it, which may have been
 * recent.
 */
export type CrashFinding = 'loop' | 'not-back' | 'possible-loop' | 'none';

export class Crashes {
  readonly #history = new RestartHistory();
  readonly #slow: SlowRestarts;
  readonly #firstSeenMs: number;
  readonly #firstRestarts: number;
  #restarts: number;
  #startedUs: number;
  /** When the service was first seen down after a crash. Null once it is at work again. */
  #downSinceMs: number | null = null;
  /** Whether the service was seen waiting after a crash, for a restart that systemd has not counted yet. */
  #awaitsRestart = false;
  /** Says how often the service was restarted lately, if that is a warning. Set by `update`. */
  slowLoop: string | null = null;

  constructor(unit: Unit, nowMs: number) {
    this.#slow = new SlowRestarts(unit.Id);
    this.#firstSeenMs = nowMs;
    this.#firstRestarts = restartsOf(unit);
    this.#restarts = restartsOf(unit);
    this.#startedUs = Number(unit.ExecMainStartTimestampMonotonic);
  }

  /**
   * Records the current properties of the service, and returns what they show together with the earlier ones.
   */
  update(unit: Unit, { nowMs, bootId, memory }: HostState): CrashFinding {
    const restarts = this.#countRestarts(unit);
    const hasCrashed = waitsForRestart(unit) && unit.Result !== 'success';
    const isLoop = this.#history.isLoopAfter(restarts, nowMs, lastExitOf(unit));
    // Also detect a crash by a growing restart counter. A service that hangs in each start is nearly always
    // `activating`, so the check rarely sees it waiting for a restart.
    const isStartingAgain = restarts > this.#restarts && !this.#history.exitsCleanly;
    const isFailure =
      hasCrashed || this.#awaitsRestart || restartsOnlyAfterFailures.includes(unit.Restart ?? '');
    const cause = isFailure ? 'failure' : this.#history.exitsCleanly ? 'clean exit' : 'unknown';
    const bootMs = Number(bootId) / 1_000;
    this.slowLoop = memory
      ? this.#slow.warningAfter(memory, { counter: restarts, cause, nowMs, bootMs })
      : null;
    this.#awaitsRestart = hasCrashed;
    this.#restarts = restarts;
    // A oneshot service does all its work in the state `activating`.
    const isAtWork =
      unit.Type === 'oneshot' ? !waitsForRestart(unit) : !unit.ActiveState.endsWith('activating');
    if (isAtWork) this.#downSinceMs = null;
    else if (hasCrashed || isStartingAgain) this.#downSinceMs ??= nowMs;

    // A short life after several restarts shows a loop already in the first run of the check.
    const crashesQuickly =
      hasCrashed && restarts >= restartsInLoopMin && lifetimeMsOf(unit) < lifetimeInLoopMsMax;
    if (isLoop || crashesQuickly) return 'loop';
    if (nowMs - (this.#downSinceMs ?? nowMs) >= recoveryMsMax) return 'not-back';
    const hadRestarts = this.#firstRestarts > 0 && restarts >= this.#firstRestarts;
    return hadRestarts && nowMs - this.#firstSeenMs < loopWindowMs ? 'possible-loop' : 'none';
  }

  /**
   * systemd does not count the starts that `Upholds=` causes, so each new start time counts as a restart. For
   * other services, a start that systemd has not counted comes from a person or a trigger.
   */
  #countRestarts(unit: Unit): number {
    const startedUs = Number(unit.ExecMainStartTimestampMonotonic);
    const hasStartedAgain = startedUs > this.#startedUs;
    this.#startedUs = startedUs;
    if (!unit.UpheldBy || unit.Type === 'oneshot') return restartsOf(unit);
    return Math.max(restartsOf(unit), this.#restarts + Number(hasStartedAgain));
  }
}
