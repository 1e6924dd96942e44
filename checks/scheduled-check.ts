/**
 * One check of the runner: its state, and the loop that runs it. TTL checks, and alias checks that follow
 * checks on this node, have no loop; their status is set with `setStatus`.
 */

import type { CheckMemory } from '../proto/runtime/check-host.ts';
import type { Timer } from '../proto/runtime/host.ts';
import { sleep } from '../proto/runtime/tasks/notifier.ts';
import { afterRunning } from '../proto/runtime/tasks/running-time.ts';
import type { CheckCause } from '../proto/schema/check-cause.ts';
import { startPeriodDefaultMs } from '../proto/schema/constants.ts';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import type { CheckStatus } from '../proto/schema/status.ts';
import { FailedRuns } from './failed-runs.ts';
import { truncateOutput, truncateTtlOutput } from './output-buffer.ts';
import type { ChangeCause, CheckView, RunReport, StatusChange } from './reports.ts';
import { RunLoop, type RunLoopHost } from './run-loop.ts';
import { fingerprintOf, recordOf, restoreState, type SavedCheck } from './saved-check.ts';
import { type CheckSchedule, firstRunMsDefault, nextStartMs, scheduleOf, staleAtMs } from './schedule.ts';
import {
  acceptsInconclusive,
  applyResult,
  type CheckState,
  correctStatus,
  immediate,
  initialState,
  markStale,
  type Now,
  type ResultStatus,
  renewResult,
  type StatusThresholds,
} from './status-machine.ts';
import { type SavedTtl, TtlDeadline } from './ttl-deadline.ts';
import type { CheckResult } from './types/check-type.ts';

/**
 * Longest time between two runs of a check with a pattern while one of its mounts, units or containers fails
 * in its start period. At boot, a network mount often appears a few seconds after the first run. With
 * `interval: 1m`, the start period could otherwise end before the second run, and the mount would be notified
 * as missing.
 */
const startingItemPauseMs = 10_000;

/**
 * How a new failure is checked again after the link of a remote host has returned, while the servers hold it
 * back for up to 30 s. One run is not enough, because a VPN returns later than the link, and because of
 * `success_before_passing`.
 */
const recheck = { forMs: 25_000, afterFailureMs: 5_000, afterSuccessMs: 250 };

/** Longest time before a check that has begun with a failure runs again. See `#nextRepeatMs`. */
const repeatPauseMs = 5_000;

/** Must not be empty: see `isInReboot`. */
const rebootedOutput = 'The host has rebooted, and this check has not passed since.';
/**
 * For this long after a reboot, an inconclusive result is no pass, because the unit or container
 * may still be starting. Some checks never get another result.
 */
const inconclusiveMsMax = 10 * 60_000;
const neverFailing = { ...immediate, failuresBeforeWarning: Infinity, failuresBeforeCritical: Infinity };

/**
 * Number of bytes by which a result may exceed the output limit. Check types truncate the output of the
 * checked program to the limit, and may then add a sentence of their own.
 */
const sentenceBytesMax = 2_048;

export interface OutputLimits {
  readonly bytesMax: number;
  /** Consul's `discard_check_output`. */
  readonly discard: boolean;
}

/** What all checks of a runner share. */
export interface ScheduledCheckHost extends RunLoopHost {
  /** Name of this node. */
  readonly node: string;
  /**
   * If true, a run that this agent could not perform (`CheckResult.cannotCheck`), for example because a
   * program is missing, makes the check stale instead of failing. Such runs do not count toward
   * `failures_before_critical`. Default: false.
   */
  readonly skipsOwnFailures?: boolean;
  /** If true, a check has a warning while many of its runs fail. See `failed-runs.ts`. Default: false. */
  readonly warnsOfFailedRuns?: boolean;
  outputLimits(): OutputLimits;
  /** Returns the checks of the failing items that the check with this id has found with its pattern. */
  itemsOf(id: string): readonly ScheduledCheck[];
  onChange(change: StatusChange): void;
  onRun(report: RunReport): void;
}

export class ScheduledCheck {
  readonly definition: CheckDefinition;
  readonly fingerprint: string;
  readonly #host: ScheduledCheckHost;
  readonly #schedule: CheckSchedule;
  readonly #loop: RunLoop | null;
  readonly #memory: CheckMemory = new Map();
  readonly #failedRuns: FailedRuns | null;
  #state: CheckState;
  /** Null unless this is a TTL check. */
  #ttl: TtlDeadline | null;
  #restored = false;
  /** Whether the status is still the one from disk. Unlike `#restored`, this outlasts a new definition. */
  isStatusFromDisk = false;
  /** Whether the check was restored after an agent restart and has not passed since. */
  #isRestarting = false;
  /**
   * Whether the check has not passed since its host rebooted. It is then reported as pending instead of
   * passing or a warning. `#state` goes on from the saved status, so that `failures_before_critical` applies.
   */
  #awaitsPass = false;
  /** When the schedule has the next run. A check that awaits a pass also runs earlier. */
  #scheduledAtMs = Number.NEGATIVE_INFINITY;
  #reportedStatus: CheckStatus;
  #lastRun: RunReport | null = null;
  #expiryTimer: Timer | null = null;
  #startedAtMs = 0;
  #recheckUntilMs = Number.NEGATIVE_INFINITY;
  #stopped = false;
  /** The newest request of the leader for a new result. */
  #asked: { readonly request: number; isRunning: boolean } | null = null;
  /** How many quick repeats may still follow. Null once the check has been anything but critical after a run. */
  #repeatsLeft: number | null;
  #repeatAtMs = Number.POSITIVE_INFINITY;

  /**
   * `isExternal` means that the check is never run and its status is set with `setStatus`, as for a TTL
   * check. `firstDelayMs` postpones the first run.
   */
  constructor(
    host: ScheduledCheckHost,
    definition: CheckDefinition,
    isExternal: boolean,
    firstDelayMs?: number,
  ) {
    this.definition = definition;
    this.fingerprint = fingerprintOf(definition);
    this.#host = host;
    this.#schedule = scheduleOf(host.node, definition, firstDelayMs);
    this.#state = initialState(this.#now(), definition.initialStatus ?? 'pending');
    this.#reportedStatus = this.#state.status;
    this.#ttl = this.#newTtl();
    this.#failedRuns = host.warnsOfFailedRuns ? new FailedRuns() : null;
    this.#repeatsLeft = definition.failuresBeforeCritical - 1;
    this.#loop = isExternal
      ? null
      : new RunLoop({
          definition,
          schedule: this.#schedule,
          host,
          memory: this.#memory,
          outputBytesMax: () => this.#outputBytesMax(),
          repeatAfterMs: () => (this.#state.status === 'critical' ? undefined : definition.repeatAfterMs),
          onRepeat: (result) => result.cannotCheck || this.#failedRuns?.countRepeated(result),
          onResult: (report) => {
            const { failures } = this.#state;
            const startedAtMs = this.#now().nowMs - report.durationMs;
            const isEarly = this.#isWaitingForPass() && startedAtMs < this.#scheduledAtMs;
            this.recordRun(report, isEarly ? neverFailing : definition);
            // The repeats must not reach `failures_before_critical` sooner than the interval allows. Otherwise
            // an agent that restarts during a short outage of a target would confirm that outage.
            const isRepeat = isEarly || (this.#now().nowMs >= this.#repeatAtMs && failures > 0);
            if (isRepeat && this.#state.failures > failures) this.#state = { ...this.#state, failures };
            if (this.#isWaitingForPass() && !isEarly)
              this.#scheduledAtMs = nextStartMs(this.#schedule, this.#state, startedAtMs, this.#now());
            this.#repeatAtMs = this.#nextRepeatMs();
            const items = report.result.items === undefined ? [] : host.itemsOf(definition.id);
            return [this, ...items].map((check) => check.#state);
          },
          pauseMsMax: () => Math.min(this.#pauseMsMax(), this.#repeatAtMs - this.#now().nowMs),
          onScheduled: () => this.#scheduleExpiry(),
          onWaiting: (dueMs) => this.#startExpiryTimer(this.#expiresAtMs() - dueMs),
        });
  }

  restore(saved: SavedCheck, afterRestart: boolean, afterReboot: boolean): void {
    this.#state = restoreState(saved, saved.fingerprint === this.fingerprint, this.#now());
    for (const [key, value] of saved.memory ?? []) this.#memory.set(key, value);
    // A new definition takes over from a running check, but loses no report.
    this.#ttl = this.#newTtl(afterRestart ? saved.ttl : saved.ttl && { ...saved.ttl, keptRunning: false });
    this.#isRestarting = afterRestart;
    this.#restored = afterRestart && saved.resultWallMs !== null;
    this.#awaitsPass = saved.awaitsPass === true;
    this.#reportedStatus = this.#status();
    this.#awaitsPass ||= afterReboot && this.#hasInterval() && this.definition.affectsDiscovery !== false;
  }

  start(): void {
    this.#startedAtMs = this.#now().nowMs;
    this.#setState(this.#state, 'check');
    this.#loop?.start();
    this.#scheduleExpiry();
  }

  /** See `afterPause` of the runner. */
  afterPause(suspendedMs: number): void {
    this.#startedAtMs = this.#now().nowMs;
    this.#isRestarting = true;
    if (!this.#isFailing()) this.#recheckFor(this.definition.startPeriodMs ?? startPeriodDefaultMs);
    this.#loop?.countSuspend(suspendedMs);
  }

  /** See `afterOutage` of the runner. */
  afterOutage(sinceMs: number): void {
    const { changedAtMs, resultAtMs } = this.#state;
    const isFailing = this.#isFailing();
    const isNewFailure = isFailing && changedAtMs >= sinceMs;
    if (!isFailing || isNewFailure) this.#recheckFor(recheck.forMs);
    this.#loop?.distrustRun(isNewFailure);
    if (isFailing && resultAtMs !== null && resultAtMs >= sinceMs) void this.runNow();
  }

  #recheckFor(durationMs: number): void {
    this.#recheckUntilMs = Math.max(this.#recheckUntilMs, this.#now().nowMs + durationMs);
  }

  /**
   * Returns when to repeat a check that has been critical since its first run, or Infinity. A first result
   * counts at once, so with `interval: 5m` one lost request would outlast the start period. With
   * `failures_before_critical: 3`, the check is repeated after 5 s and 10 s.
   */
  #nextRepeatMs(): number {
    const { failuresBeforeCritical, successBeforePassing, startPeriodMs, cron } = this.definition;
    const { status, successes } = this.#state;
    if (status !== 'critical') this.#repeatsLeft = null;
    const intervalMs = cron === null ? this.#schedule.recoveryIntervalMs : Number.POSITIVE_INFINITY;
    if (this.#repeatsLeft === null || intervalMs <= 2 * repeatPauseMs) return Number.POSITIVE_INFINITY;
    const { nowMs } = this.#now();
    const periodMs = startPeriodMs ?? startPeriodDefaultMs;
    const pauseMs = Math.min(repeatPauseMs, (periodMs || startPeriodDefaultMs) / 3 / failuresBeforeCritical);
    if (successes > 0 && nowMs < this.#startedAtMs + periodMs) return nowMs + pauseMs / successBeforePassing;
    return this.#repeatsLeft-- > 0 ? nowMs + pauseMs : Number.POSITIVE_INFINITY;
  }

  #pauseMsMax(): number {
    const { id, spec } = this.definition;
    const { status, result } = this.#state;
    if (this.#isWaitingForPass() && this.#hasInterval()) {
      // With `interval: 5m`, a program that needs 20 s to start must not be out of DNS for five minutes. The
      // pause grows to a tenth of the wait, such as a minute after ten minutes.
      const { nowMs } = this.#now();
      return Math.min(Math.max(repeatPauseMs, (nowMs - this.#startedAtMs) / 10), this.#scheduledAtMs - nowMs);
    }
    if (this.#isFailing() && this.#now().nowMs < this.#recheckUntilMs)
      return result === status || result === 'critical' ? recheck.afterFailureMs : recheck.afterSuccessMs;
    const hasStartingItem = 'pattern' in spec && this.#host.itemsOf(id).some((item) => item.#isStarting());
    return hasStartingItem ? startingItemPauseMs : Number.POSITIVE_INFINITY;
  }

  /** Aborts the active run and resolves when it has ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#expiryTimer?.cancel();
    await this.#loop?.stop();
  }

  /**
   * Runs the check now, or waits for the run that is already in progress. Resolves with null if the check
   * cannot be run or was stopped.
   */
  async runNow(): Promise<CheckResult | null> {
    return this.#loop?.runNow() ?? null;
  }

  /** Starts a run for a new `request`. Returns whether the status may still be from before that request. */
  recheck(request: number): boolean {
    if (this.#asked?.request === request) return this.#asked.isRunning;
    const asked = { request, isRunning: true };
    this.#asked = asked;
    void this.#runUntilDecided().finally(() => {
      asked.isRunning = false;
    });
    return true;
  }

  /** One good result does not end a failure if `success_before_passing` is above 1. */
  async #runUntilDecided(): Promise<void> {
    const isImproving = (check: ScheduledCheck) =>
      check.#isFailing() && check.#state.result !== 'critical' && check.#state.result !== check.#state.status;
    const { successBeforePassing, repeatAfterMs } = this.definition;
    this.#loop?.distrustRun(false);
    for (let runs = 0; runs < successBeforePassing; runs++) {
      const result = await this.runNow();
      // A critical check does not repeat a failed run, but this one decides whether somebody is paged.
      if (runs === 0 && result?.status === 'critical' && repeatAfterMs !== undefined) {
        await sleep(this.#host.clock, Math.min(repeatAfterMs, repeatPauseMs));
        await this.runNow();
      }
      if (![this, ...this.#host.itemsOf(this.definition.id)].some(isImproving)) return;
    }
  }

  setStatus(status: ResultStatus, output: string, cause: ChangeCause, resultCause?: CheckCause): void {
    this.#ttl?.recordReport(this.#host.clock.nowMs());
    if (status !== 'critical') this.#awaitsPass = false;
    this.#apply(immediate, status, truncateTtlOutput(output, this.#outputBytesMax()), cause, resultCause);
    this.#scheduleExpiry();
  }

  /** See `correctSavedStatus` of the runner. */
  correctSavedStatus(status: ResultStatus, output: string): void {
    const state = this.#state;
    // An alias of this host's checks is computed from these checks at the start, so its status is never
    // outdated.
    const isLocalAlias = this.definition.spec.type === 'alias' && this.#loop === null;
    if (state.status === status || isLocalAlias) return;
    if (this.isStatusFromDisk || state.resultWallMs === null) {
      this.#setState(correctStatus(state, status, output, this.#now()), 'check');
      // Only a report gives a TTL check such a status. The time of that report was not saved.
      if (status !== 'critical') this.#ttl?.recordReport(this.#startedAtMs);
    } else if (state.result === status) {
      // With `failures_before_critical`, a new result can agree with `status` before that result changes the
      // saved status.
      this.setStatus(status, state.output, 'check', state.resultCause);
    }
  }

  view(): CheckView {
    return {
      ...recordOf(this.#state, this.#now().nowMs),
      ...(this.#isWaitingForPass() && { status: 'pending' as const }),
      ...(this.#isWaitingForPass() && this.#restored && { output: rebootedOutput }),
      definition: this.definition,
      restored: this.#restored,
      ...(this.#schedule.firstDelayMs > 0 && { firstDelayMs: this.#schedule.firstDelayMs }),
      lastResult: this.#lastRun?.result ?? null,
      durationMs: this.#lastRun?.durationMs ?? null,
    };
  }

  save(): SavedCheck {
    const record = recordOf(this.#state, this.#now().nowMs);
    const awaits = this.#awaitsPass && { awaitsPass: true };
    const saved = { ...record, id: this.definition.id, fingerprint: this.fingerprint, ...awaits };
    if (this.#ttl !== null) return { ...saved, ttl: this.#ttl.save(this.#now(), !this.#stopped) };
    return this.#memory.size === 0 ? saved : { ...saved, memory: [...this.#memory] };
  }

  /** Applies the result of a run to the status, according to the thresholds of the definition. */
  recordRun(report: RunReport, thresholds: StatusThresholds = this.definition): void {
    const { isInconclusive } = report.result;
    const mayBeStarting = isInconclusive && this.#now().nowMs < this.#startedAtMs + inconclusiveMsMax;
    if (report.result.status !== 'critical' && !mayBeStarting) this.#awaitsPass = false;
    // Do not keep the results of all items, such as 300 units. They would reach the old generation of the
    // heap after each run, and V8 rarely collects that generation in an idle process.
    this.#lastRun = report.result.items === undefined ? report : withoutItems(report);
    if (report.result.cannotCheck && this.#host.skipsOwnFailures) {
      this.#setState(markStale(this.#state, this.#now()), 'stale');
    } else if (isInconclusive && !acceptsInconclusive(this.#state)) {
      this.#setState(renewResult(this.#state, this.#now()), 'check');
    } else {
      const { status, output, resultCause } = this.#withFailedRuns(report.result);
      this.#apply(
        thresholds,
        status,
        truncateOutput(output, this.#outputBytesMax() + sentenceBytesMax),
        'check',
        resultCause,
      );
    }
    this.#host.onRun(report);
  }

  #withFailedRuns(result: CheckResult): Pick<CheckResult, 'status' | 'output' | 'resultCause'> {
    if (this.#failedRuns === null) return result;
    const { status } = applyResult(this.#state, this.definition, result, this.#now());
    return this.#failedRuns.judge(result, status === 'critical');
  }

  #apply(
    thresholds: StatusThresholds,
    status: ResultStatus,
    output: string,
    cause: ChangeCause,
    resultCause?: CheckCause,
  ): void {
    const result = this.#host.outputLimits().discard
      ? { status, output: '' }
      : { status, output, resultCause: status === 'passing' ? undefined : resultCause };
    this.#restored = false;
    this.isStatusFromDisk = false;
    // A check that was a warning before the restart has started when it is a warning again.
    const hasStarted = status === 'passing' || (status === 'warning' && this.#state.status === status);
    if (hasStarted && !this.#awaitsPass) this.#isRestarting = false;
    this.#setState(applyResult(this.#state, thresholds, result, this.#now()), cause);
  }

  /** Whether this check is failing, and was added less than its `start_period` ago. */
  #isStarting(): boolean {
    const endMs = this.#startedAtMs + (this.definition.startPeriodMs ?? startPeriodDefaultMs);
    return this.#isFailing() && this.#now().nowMs < endMs;
  }

  #isFailing(): boolean {
    return this.#state.status === 'warning' || this.#state.status === 'critical';
  }

  #hasInterval(): boolean {
    return this.#loop !== null && this.definition.cron === null;
  }

  #isWaitingForPass(): boolean {
    return this.#awaitsPass && (this.#state.status === 'passing' || this.#state.status === 'warning');
  }

  #status(): CheckStatus {
    return this.#isWaitingForPass() ? 'pending' : this.#state.status;
  }

  #setState(state: CheckState, cause: ChangeCause): void {
    this.#state = state;
    const [from, to] = [this.#reportedStatus, this.#status()];
    if (from === to) return;
    this.#reportedStatus = to;
    const [output, wallMs] = [to === 'pending' ? rebootedOutput : state.output, state.changedWallMs];
    const why = to !== 'pending' && state.resultCause && { resultCause: state.resultCause };
    const restart = this.#isRestarting && {
      sinceRestartMs: Math.round(this.#now().nowMs - this.#startedAtMs),
    };
    this.#host.onChange({ definition: this.definition, from, to, output, ...why, cause, wallMs, ...restart });
  }

  /**
   * Sets the timer that marks the check as stale, or expires its TTL, when the newest result becomes too old.
   */
  #scheduleExpiry(): void {
    const atMs = this.#expiresAtMs();
    // Usually the next run starts before the result expires, so no expiry timer is needed. If that run has to
    // wait for the concurrency limiter, `onWaiting` starts the timer.
    const runsBefore = this.#schedule.nextCronWallMs === null && (this.#loop?.nextStartMs ?? atMs) < atMs;
    this.#startExpiryTimer(runsBefore ? Number.POSITIVE_INFINITY : atMs - this.#host.clock.nowMs());
  }

  #startExpiryTimer(delayMs: number): void {
    this.#expiryTimer?.cancel();
    this.#expiryTimer = null;
    if (this.#stopped || delayMs === Number.POSITIVE_INFINITY) return;
    this.#expiryTimer = afterRunning(this.#host.clock, Math.max(0, delayMs), () => {
      // Compute the expiry again, because it can move for a cron or TTL check when the wall clock is changed.
      const leftMs = this.#expiresAtMs() - this.#host.clock.nowMs();
      if (leftMs > 0) this.#startExpiryTimer(leftMs);
      else this.#expire();
    });
  }

  #newTtl(saved?: SavedTtl): TtlDeadline | null {
    const { spec } = this.definition;
    return spec.type === 'ttl' ? new TtlDeadline(spec.ttlMs, this.#now(), saved) : null;
  }

  #expiresAtMs(): number {
    if (this.#ttl !== null) return this.#ttl.expiresAtMs(this.#now());
    if (this.#loop === null || this.#state.status === 'stale') return Number.POSITIVE_INFINITY;
    // After a restart, a restored result may already be too old. Give the first run time to finish before the
    // check becomes stale.
    const firstResultMs =
      this.#startedAtMs + firstRunMsDefault + this.#schedule.firstDelayMs + this.definition.timeoutMs;
    return Math.max(firstResultMs, staleAtMs(this.#schedule, this.#state, this.#now()));
  }

  #expire(): void {
    if (this.definition.spec.type === 'ttl') {
      this.#apply(immediate, 'critical', expiredOutput(this.#state.output), 'ttl');
    } else if (!this.#loop?.isRunning) {
      // Mark the check as stale only if no run is in progress. The result of a run in progress sets a new
      // timer.
      this.#setState(markStale(this.#state, this.#now()), 'stale');
    }
  }

  #outputBytesMax(): number {
    const { bytesMax } = this.#host.outputLimits();
    return Math.min(bytesMax, this.definition.outputBytesMax ?? bytesMax);
  }

  #now(): Now {
    return { nowMs: this.#host.clock.nowMs(), wallMs: this.#host.clock.wallMs() };
  }
}

function withoutItems({ result: { items: _items, ...result }, ...report }: RunReport): RunReport {
  return { ...report, result };
}

const expired = 'TTL expired';

/**
 * Returns Consul's output for an expired TTL. It includes the previous output, but does not add the prefix
 * twice.
 */
function expiredOutput(output: string): string {
  if (output === '' || output.startsWith(expired)) return output || expired;
  return `${expired} (last output before timeout follows): ${output}`;
}
