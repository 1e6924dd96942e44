/** All checks of this agent: adds, replaces and removes them, and limits how many run at the same time. */

import type { CheckCause } from '../proto/schema/check-cause.ts';
import { startPeriodDefaultMs } from '../proto/schema/constants.ts';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import type { RecheckResult } from '../proto/schema/rpc/agents.ts';
import { ConcurrencyLimiter, type ConcurrencyLimits } from './concurrency-limiter.ts';
import type { ChangeCause, CheckView, RunReport } from './reports.ts';
import { fingerprintOf, type SavedCheck } from './saved-check.ts';
import { firstRunMsDefault } from './schedule.ts';
import { type OutputLimits, ScheduledCheck, type ScheduledCheckHost } from './scheduled-check.ts';
import { SharedTimers } from './shared-timers.ts';
import type { ResultStatus } from './status-machine.ts';
import type { CheckResult } from './types/check-type.ts';

/**
 * Default limits for concurrent check runs. The `host` class (disk, memory …) has a low limit, because these
 * checks use Node's small thread pool. A run gives up its slot (`RunContext.freeSlot`) while it waits for a file
 * system that hangs, or for a device that does not answer a ping.
 */
export const defaultConcurrencyLimits: ConcurrencyLimits = { process: 50, ping: 50, network: 250, host: 16 };

/** Consul's default for `check_output_max_size`. */
export const defaultOutputBytesMax = 4_096;

/**
 * Number of checks whose first runs share the same two seconds. Thousands at once would keep a starting agent
 * from answering, and could overload what they check.
 */
const firstRunsMax = 500;

/**
 * Returns how long a first run waits after `earlier` others. It stays in the first half of the start period,
 * because a first result counts at once, and a failed one must be repeated before that period ends.
 */
function spreadDelayMs({ startPeriodMs }: CheckDefinition, earlier: number): number {
  const turns = Math.max(1, Math.floor((startPeriodMs || startPeriodDefaultMs) / 2 / firstRunMsDefault));
  return (Math.floor(earlier / firstRunsMax) % turns) * firstRunMsDefault;
}

export interface CheckRunnerOptions
  extends Pick<
    ScheduledCheckHost,
    'node' | 'clock' | 'checkTypes' | 'onChange' | 'skipsOwnFailures' | 'warnsOfFailedRuns'
  > {
  readonly onRun?: (report: RunReport) => void;
  readonly limits?: ConcurrencyLimits;
  readonly outputBytesMax?: number;
  readonly discardOutput?: boolean;
}

export class CheckRunner {
  readonly #host: ScheduledCheckHost;
  readonly #checks = new Map<string, ScheduledCheck>();
  /**
   * Check states that were saved before the agent restarted, keyed by check id. Each is kept until its check
   * is added.
   */
  #saved = new Map<string, SavedCheck>();
  /** Promises that resolve when the last run of a removed or replaced check has ended. */
  readonly #stopping = new Set<Promise<void>>();
  #outputLimits: OutputLimits;
  #hasRebooted = false;
  /** The number of first runs that `spreadFirstRuns` has scheduled so far. Null outside of it. */
  #firstRuns: number | null = null;
  #stopped = false;

  constructor({ onRun = () => {}, ...options }: CheckRunnerOptions) {
    const { outputBytesMax = defaultOutputBytesMax, discardOutput = false } = options;
    const limiter = new ConcurrencyLimiter(options.limits ?? defaultConcurrencyLimits);
    const timers = new SharedTimers(options.clock);
    this.#outputLimits = { bytesMax: outputBytesMax, discard: discardOutput };
    this.#host = {
      ...options,
      onRun,
      limiter,
      timers,
      outputLimits: () => this.#outputLimits,
      itemsOf: (id) => [...this.#checks.values()].filter((check) => check.definition.itemOf === id),
    };
  }

  /** Changes the limits for check output. They apply from the next result on. */
  setOutputLimits(limits: OutputLimits): void {
    this.#outputLimits = limits;
  }

  /**
   * Sets the check states that were saved before the agent restarted. Call it before checks are added. With
   * `hasRebooted`, a check with an interval that affects discovery is pending until it has passed or failed.
   */
  restore(saved: readonly SavedCheck[], hasRebooted = false): void {
    this.#hasRebooted = hasRebooted;
    this.#saved = new Map(saved.map((check) => [check.id, check]));
  }

  save(): SavedCheck[] {
    return [...this.#checks.values()].map((check) => check.save());
  }

  /**
   * Adds a check, or replaces the check with the same id. Does nothing if the definition is unchanged.
   * `firstDelayMs` postpones the first run, but not beyond one interval. Default: 0.
   */
  put(definition: CheckDefinition, firstDelayMs?: number): 'added' | 'replaced' | 'unchanged' {
    const { id } = definition;
    const before = this.#checks.get(id);
    if (before !== undefined && before.fingerprint === fingerprintOf(definition)) return 'unchanged';
    const isExternal = this.#isExternal(definition);
    if (this.#firstRuns !== null && !isExternal && definition.cron === null)
      firstDelayMs ??= spreadDelayMs(definition, this.#firstRuns++);
    const check = new ScheduledCheck(this.#host, definition, isExternal, firstDelayMs);
    const saved = before?.save() ?? this.#saved.get(id);
    if (saved !== undefined) check.restore(saved, !before, !before && this.#hasRebooted);
    check.isStatusFromDisk = before?.isStatusFromDisk ?? saved !== undefined;
    this.#saved.delete(id);
    this.#checks.set(id, check);
    const start = () => {
      if (!this.#stopped) check.start();
    };
    // Two runs of one check must not overlap, therefore the new definition waits for the end of the old run.
    if (before === undefined) start();
    else this.#stop(before, start);
    return before === undefined ? 'added' : 'replaced';
  }

  /** Runs `work`, and postpones the first runs of the checks that it adds beyond `firstRunsMax`. */
  spreadFirstRuns<Result>(work: () => Result): Result {
    this.#firstRuns = 0;
    try {
      return work();
    } finally {
      this.#firstRuns = null;
    }
  }

  /** Removes a check. Returns false if there is no such check. */
  remove(id: string): boolean {
    const check = this.#checks.get(id);
    if (check !== undefined) this.#stop(check);
    this.#saved.delete(id);
    return this.#checks.delete(id);
  }

  /** Aborts all runs and resolves when they have ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const check of this.#checks.values()) this.#stop(check);
    while (this.#stopping.size > 0) await Promise.all(this.#stopping);
  }

  /**
   * Runs a check now and resolves with the result. If the check is already running, waits for that run
   * instead. Resolves with null if the check does not exist or cannot be run, such as a TTL check.
   */
  async runNow(id: string): Promise<CheckResult | null> {
    return this.#checks.get(id)?.runNow() ?? null;
  }

  /**
   * Starts a run of a check, unless the last call for that check has had the same `request`. An item is run by
   * the check with its pattern. Returns null if there is no such check.
   */
  recheck(id: string, request: number): RecheckResult | null {
    const check = this.#checks.get(id);
    if (check === undefined) return null;
    const { itemOf = id, timeoutMs, spec } = check.definition;
    // An alias has a new result only after the checks that it follows, so the leader waits as long as it can.
    if (spec.type === 'alias') return { isRunning: true, status: check.view().status, timeoutMs: 0 };
    const isRunning = this.#checks.get(itemOf)?.recheck(request) ?? false;
    return { isRunning, status: check.view().status, timeoutMs };
  }

  /**
   * Sets a check's status without running it, for example on a TTL update. Returns false if there is no such
   * check.
   */
  setStatus(
    id: string,
    status: ResultStatus,
    output: string,
    cause: ChangeCause,
    resultCause?: CheckCause,
  ): boolean {
    const check = this.#checks.get(id);
    check?.setStatus(status, output, cause, resultCause);
    return check !== undefined;
  }

  /**
   * Replaces the status that a check has restored from disk with one that may be newer. A result since the
   * restart takes precedence, and the start period goes on. Does nothing for an unknown check.
   */
  correctSavedStatus(id: string, status: ResultStatus, output: string): void {
    this.#checks.get(id)?.correctSavedStatus(status, output);
  }

  /**
   * Records a result for the check of a single mount, unit or container. Such a check never runs by itself;
   * its result comes from a run of the check whose pattern found it.
   */
  recordRun(id: string, report: Omit<RunReport, 'definition'>): void {
    const check = this.#checks.get(id);
    check?.recordRun({ ...report, definition: check.definition });
  }

  view(id: string): CheckView | undefined {
    return this.#checks.get(id)?.view();
  }

  views(): CheckView[] {
    return [...this.#checks.values()].map((check) => check.view());
  }

  /**
   * Gives every check a new start period, in which a new failure is checked again every few seconds.
   * `suspendedMs` is the part of the pause that the monotonic clock has left out. That time counts toward the
   * next run of each check, but not toward a TTL.
   */
  afterPause(suspendedMs: number): void {
    for (const check of this.#checks.values()) check.afterPause(suspendedMs);
  }

  /**
   * Runs the checks again that may have failed only because the link of this host was down, from `sinceMs` on
   * the monotonic clock until now.
   */
  afterOutage(sinceMs: number): void {
    for (const check of this.#checks.values()) check.afterOutage(sinceMs);
  }

  #stop(check: ScheduledCheck, then = () => {}): void {
    const stopped = check.stop().then(() => {
      this.#stopping.delete(stopped);
      then();
    });
    this.#stopping.add(stopped);
  }

  /**
   * Whether the check's status is set from outside instead of by runs. API clients update TTL checks, and the
   * agent itself updates aliases that follow checks on this node, and the items that a pattern found.
   */
  #isExternal({ spec, itemOf }: CheckDefinition): boolean {
    if (itemOf !== undefined) return true;
    if (spec.type === 'alias') return spec.node === '' || spec.node === this.#host.node;
    return spec.type === 'ttl';
  }
}
