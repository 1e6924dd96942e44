/** All checks of this agent: adds, replaces and removes them, and limits how many run at the same time. */

import type { Clock } from '../proto/host.ts';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import { ConcurrencyLimiter, type ConcurrencyLimits } from './concurrency-limiter.ts';
import type { ChangeCause, CheckView, RunReport, StatusChange } from './reports.ts';
import { fingerprintOf, type SavedCheck } from './saved-check.ts';
import { type OutputLimits, ScheduledCheck, type ScheduledCheckHost } from './scheduled-check.ts';
import { SharedTimers } from './shared-timers.ts';
import type { ResultStatus } from './status-machine.ts';
import type { CheckResult, CheckTypes } from './types/check-type.ts';

/** Checks that read facts of the host need threads, of which there are few. */
export const defaultConcurrencyLimits: ConcurrencyLimits = {
  runsMax: 300,
  runsMaxByClass: { process: 50, network: 250, host: 16 },
};

/** Consul's default for `check_output_max_size`. */
export const defaultOutputBytesMax = 4_096;

export interface CheckRunnerOptions {
  /** Name of this node. */
  readonly node: string;
  readonly clock: Clock;
  readonly checkTypes: CheckTypes;
  readonly onChange: (change: StatusChange) => void;
  readonly onRun?: (report: RunReport) => void;
  readonly limits?: ConcurrencyLimits;
  readonly outputBytesMax?: number;
  readonly discardOutput?: boolean;
}

export class CheckRunner {
  readonly #host: ScheduledCheckHost;
  readonly #checks = new Map<string, ScheduledCheck>();
  /** Saved states of checks that were not added yet. */
  #saved = new Map<string, SavedCheck>();
  /** Removed and replaced checks whose run has not ended yet. */
  readonly #stopping = new Set<Promise<void>>();
  #outputLimits: OutputLimits;
  #stopped = false;

  constructor({ onRun = () => {}, ...options }: CheckRunnerOptions) {
    const { outputBytesMax = defaultOutputBytesMax, discardOutput = false } = options;
    const limiter = new ConcurrencyLimiter(options.limits ?? defaultConcurrencyLimits);
    const timers = new SharedTimers(options.clock);
    this.#outputLimits = { bytesMax: outputBytesMax, discard: discardOutput };
    this.#host = { ...options, onRun, limiter, timers, outputLimits: () => this.#outputLimits };
  }

  /** Applies from the next result on. */
  setOutputLimits(limits: OutputLimits): void {
    this.#outputLimits = limits;
  }

  /** Sets the states from before a restart. Call it before checks are added. */
  restore(saved: readonly SavedCheck[]): void {
    this.#saved = new Map(saved.map((check) => [check.id, check]));
  }

  save(): SavedCheck[] {
    return [...this.#checks.values()].map((check) => check.save());
  }

  /** Adds a check, or replaces the one with the same id. An unchanged definition changes nothing. `firstRunMs`: see `CheckSchedule`. */
  put(definition: CheckDefinition, firstRunMs?: number): 'added' | 'replaced' | 'unchanged' {
    const { id } = definition;
    const before = this.#checks.get(id);
    if (before?.fingerprint === fingerprintOf(definition)) return 'unchanged';
    const check = new ScheduledCheck(this.#host, definition, this.#isExternal(definition), firstRunMs);
    const saved = before?.save() ?? this.#saved.get(id);
    if (saved !== undefined) check.restore(saved, before === undefined);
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

  /** False when there is no such check. */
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

  /** Runs a check now, or waits for its active run. Null when it cannot be run. */
  async runNow(id: string): Promise<CheckResult | null> {
    return this.#checks.get(id)?.runNow() ?? null;
  }

  /** Sets a status from outside. False when there is no such check. */
  setStatus(id: string, status: ResultStatus, output: string, cause: ChangeCause): boolean {
    const check = this.#checks.get(id);
    check?.setStatus(status, output, cause);
    return check !== undefined;
  }

  view(id: string): CheckView | undefined {
    return this.#checks.get(id)?.view();
  }

  views(): CheckView[] {
    return [...this.#checks.values()].map((check) => check.view());
  }

  #stop(check: ScheduledCheck, then = () => {}): void {
    const stopped = check.stop().then(() => {
      this.#stopping.delete(stopped);
      then();
    });
    this.#stopping.add(stopped);
  }

  /** TTL checks are updated by clients. The agent itself knows the status of what an alias of this node follows. */
  #isExternal({ spec }: CheckDefinition): boolean {
    if (spec.type === 'alias') return spec.node === '' || spec.node === this.#host.node;
    return spec.type === 'ttl';
  }
}
