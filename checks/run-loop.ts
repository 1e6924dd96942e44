/** Runs one check by its schedule, and never twice at the same time. */

import type { CheckMemory } from '../proto/runtime/check-host.ts';
import type { Clock, Timer } from '../proto/runtime/host.ts';
import { LightAbortController } from '../proto/runtime/tasks/light-abort.ts';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import type { ConcurrencyLimiter } from './concurrency-limiter.ts';
import type { RunReport } from './reports.ts';
import { runOnce } from './run-once.ts';
import { type CheckSchedule, firstRunMsDefault, firstStartMs, nextStartMs } from './schedule.ts';
import type { SharedTimers } from './shared-timers.ts';
import type { CheckState } from './status-machine.ts';
import type { CheckResult, CheckTypes } from './types/check-type.ts';

/** How often the next start of a cron check is recomputed, in case the wall clock has been changed. */
const cronRefreshMs = 60_000;

/** What the loops of all checks share. */
export interface RunLoopHost {
  readonly clock: Clock;
  readonly checkTypes: CheckTypes;
  readonly limiter: ConcurrencyLimiter;
  readonly timers: SharedTimers;
}

export interface RunLoopOptions {
  readonly host: RunLoopHost;
  readonly definition: CheckDefinition;
  readonly schedule: CheckSchedule;
  readonly memory: CheckMemory;
  outputBytesMax(): number;
  /** Returns the pause after which a failed run is repeated instead of reported, or undefined to report it. */
  repeatAfterMs(): number | undefined;
  /** Called with the result of a failed run that is repeated. */
  onRepeat(result: CheckResult): void;
  /**
   * Called with the result of each run. Returns the new state of the check and, for a check with a pattern,
   * the states of its failing mounts, units or containers. Each state asks for a time of the next run, and
   * the earliest time is used.
   */
  onResult(report: RunReport): readonly CheckState[];
  /**
   * Called after `onResult`. Returns the longest time until the next run, or Infinity if the schedule alone
   * decides.
   */
  pauseMsMax(): number;
  /** Called after `onResult`, when the next run is scheduled. */
  onScheduled(): void;
  /**
   * Called when a run has to wait for a free slot in the limiter. `dueMs` is the time at which the run should
   * have started.
   */
  onWaiting(dueMs: number): void;
}

interface Run {
  readonly abort: LightAbortController;
  /** Whether the run has started, as opposed to waiting for a slot in the limiter. */
  hasStarted: boolean;
  /** Whether the check runs again instead of reporting a failure of this run. See `distrustRun`. */
  isDistrusted: boolean;
  /** Whether this run replaces such a run. Its result always counts, so that no failure stays hidden. */
  readonly isRepeat: boolean;
  result: Promise<CheckResult | null>;
}

export class RunLoop {
  readonly #options: RunLoopOptions;
  #run: Run | null = null;
  #timer: Timer | null = null;
  #nextStartMs = Number.POSITIVE_INFINITY;
  /** Whether the last run has failed, and the next one decides whether that counts. */
  #awaitsRepeat = false;
  readonly #stopping = new LightAbortController();

  constructor(options: RunLoopOptions) {
    this.#options = options;
  }

  /**
   * Whether the check is running, or pauses before it repeats a failed run. A run that still waits for a slot in
   * the limiter does not count.
   */
  get isRunning(): boolean {
    return this.#run?.hasStarted ?? this.#awaitsRepeat;
  }

  /** Time of the next run on the monotonic clock; Infinity when none is scheduled. */
  get nextStartMs(): number {
    return this.#run === null ? this.#nextStartMs : Number.POSITIVE_INFINITY;
  }

  start(): void {
    this.#schedule(firstStartMs(this.#options.schedule, this.#now()));
  }

  /** Aborts the active run and resolves when it has ended. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#timer?.cancel();
    this.#run?.abort.abort();
    await this.#run?.result;
  }

  /**
   * Runs the check now and resolves with the result. If the check is already running, waits for that run
   * instead. Resolves with null if the loop is stopped.
   */
  runNow(): Promise<CheckResult | null> {
    if (this.#stopping.aborted) return Promise.resolve(null);
    this.#timer?.cancel();
    return (this.#run ?? this.#start(this.#options.host.clock.nowMs())).result;
  }

  /**
   * Repeats the active run unless it passes, because it began under conditions that no longer hold. With
   * `aborts`, does not wait for its result.
   */
  distrustRun(aborts: boolean): void {
    if (!this.#run?.hasStarted || this.#run.isRepeat) return;
    this.#run.isDistrusted = true;
    if (aborts) this.#run.abort.abort();
  }

  /** Counts time that the monotonic clock has left out toward the next run. */
  countSuspend(suspendedMs: number): void {
    if (this.#run !== null) return;
    const soonMs = this.#now().nowMs + firstRunMsDefault + this.#options.schedule.firstDelayMs;
    if (this.#nextStartMs > soonMs) this.#schedule(Math.max(soonMs, this.#nextStartMs - suspendedMs));
  }

  #schedule(atMs: number): void {
    const { schedule } = this.#options;
    const { clock, timers } = this.#options.host;
    this.#timer?.cancel();
    this.#nextStartMs = atMs;
    if (this.#stopping.aborted || atMs === Number.POSITIVE_INFINITY) return;
    const mustRefresh = schedule.nextCronWallMs !== null && atMs - clock.nowMs() > cronRefreshMs;
    this.#timer = mustRefresh ? clock.after(cronRefreshMs, () => this.start()) : timers.at(atMs, this.#onDue);
  }

  readonly #onDue = () => {
    if (this.#run === null) this.#start(this.#nextStartMs);
  };

  #start(scheduledAtMs: number, isRepeat = false): Run {
    const run: Run = {
      abort: new LightAbortController(),
      hasStarted: false,
      isDistrusted: false,
      isRepeat,
      result: Promise.resolve(null),
    };
    this.#run = run;
    run.result = this.#execute(run, scheduledAtMs);
    return run;
  }

  async #execute(run: Run, scheduledAtMs: number): Promise<CheckResult | null> {
    const { host, definition, schedule, memory, outputBytesMax, onResult } = this.#options;
    const { clock, checkTypes, limiter } = host;
    const { signal } = run.abort;
    const runClass = checkTypes.classOf(definition.spec.type);
    let release = limiter.tryAcquire(runClass);
    if (release === null) {
      this.#options.onWaiting(scheduledAtMs);
      release = await limiter.acquire(runClass, signal);
    }
    const freeSlot = () => {
      release?.();
      release = null;
      return () => {
        if (this.#run === run) release ??= limiter.take(runClass);
      };
    };
    run.hasStarted = true;
    const startedAtMs = clock.nowMs();
    const result = signal.aborted
      ? null
      : await runOnce(host, definition, outputBytesMax(), run.abort, {
          memory,
          freeSlot,
          stopSignal: this.#stopping.signal,
        });
    freeSlot();
    this.#run = null;
    if (result === null || this.#stopping.aborted) return null;
    if (run.isDistrusted && result.status !== 'passing') return this.#start(clock.nowMs(), true).result;
    const pauseMs = result.status === 'critical' && !this.#awaitsRepeat && this.#options.repeatAfterMs();
    this.#awaitsRepeat = Boolean(pauseMs);
    if (pauseMs) {
      this.#options.onRepeat(result);
      this.#schedule(clock.nowMs() + pauseMs);
      return result;
    }
    const durationMs = clock.nowMs() - startedAtMs;
    const startDelayMs = Math.max(0, startedAtMs - scheduledAtMs);
    const states = onResult({ definition, result, durationMs, startDelayMs });
    const startsMs = states.map((state) => nextStartMs(schedule, state, startedAtMs, this.#now()));
    this.#schedule(Math.min(...startsMs, clock.nowMs() + this.#options.pauseMsMax()));
    this.#options.onScheduled();
    return result;
  }

  #now() {
    const { clock } = this.#options.host;
    return { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
  }
}
