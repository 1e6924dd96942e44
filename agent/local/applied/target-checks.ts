/**
 * Runs the checks of the targets that the leader has assigned to this agent. A target is a host or URL
 * without an agent of its own, which several agents check. Each agent reports its results to the leader,
 * which decides the target's status.
 */

import type { RunReport } from '../../../checks/reports.ts';
import { CheckRunner } from '../../../checks/runner.ts';
import type { OutputLimits } from '../../../checks/scheduled-check.ts';
import type { CheckTypes } from '../../../checks/types/check-type.ts';
import { isExpected } from '../../../proto/errors.ts';
import type { ParamsOf, Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { reportedLengthMax, startPeriodDefaultMs, targetCheckId } from '../../../proto/schema/constants.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { TargetResult } from '../../../proto/schema/rpc/applied.ts';
import { responseMsOf } from '../result-figures.ts';
import { UnsentTimes } from './unsent-times.ts';

/**
 * How often the agent reports its check results to the leader, even if nothing has changed. After three
 * missing reports, the leader assigns the checks to another agent.
 */
const reportMs = 3_000;
/**
 * How long the agent waits before a report to the leader, so that several status changes are sent together.
 */
const gatherMs = 20;
const retryMs = 500;
/**
 * Maximum number of results in one request. They stay within the servers' limits even with the longest
 * outputs.
 */
const resultsPerCall = 500;
/**
 * The first runs of new targets are `stepMs` apart, because many websites may share one server that limits the
 * requests of each client. They come closer if they would take more than `totalMs`, so that a failure is still
 * confirmed within the default start period. With a shorter period, `shortTotalMs` applies, which is less than
 * the servers wait for a stale check after its agent has returned. Each check adds at least `checkMsMin`,
 * because starting thousands at once would cause timeouts and keep the agent from reporting.
 */
const firstRuns = { stepMs: 1_500, totalMs: 45_000, shortTotalMs: 20_000, checkMsMin: 10 };

export interface TargetCheck {
  readonly target: string;
  readonly revision: number;
  readonly definition: CheckDefinition;
}

/**
 * The link of a remote agent. While it is down, the agent probably cannot reach its targets either, through
 * no fault of theirs.
 */
export interface SlowLink {
  /** The time between two reports without a change. */
  readonly reportMs: number;
  /**
   * Resolves with the last time at which the link was down, on the monotonic clock. Rejects if it is down
   * now.
   */
  lastOutageMs(): Promise<number>;
}

export interface TargetChecksPorts {
  readonly node: string;
  readonly nodeId: string;
  /** Random id that changes with every start of the agent. */
  readonly runId: string;
  readonly clock: Clock;
  readonly checkTypes: CheckTypes;
  rpc(): Rpc;
  onRun(report: RunReport): void;
  /**
   * Called with the version (`index`) of the checks assigned to this agent, which the leader returns for each
   * report. A higher index means that the assigned checks have changed.
   */
  onIndex(index: number): void;
}

export class TargetChecks {
  readonly #ports: TargetChecksPorts;
  readonly runner: CheckRunner;
  readonly #changes: Notifier;
  /**
   * The current result of each check, keyed by `targetCheckId`, which is also the check's id in the runner.
   */
  #results = new Map<string, TargetResult>();
  /** Ids of the results that must still be sent to the leader; null if all results must be sent. */
  #unsent: Set<string> | null = new Set();
  /**
   * For how many runs in a row each check has had `mayBeTargetFault`. The runner does not count such runs as
   * failures.
   */
  readonly #unknownRuns = new WeakMap<CheckDefinition, number>();
  /** When a run last found the present status of each check, on the monotonic clock. */
  readonly #foundMs = new WeakMap<CheckDefinition, number>();
  /** When each check got its present status, and when a run last found the one before. */
  readonly #changedMs = new WeakMap<CheckDefinition, { atMs: number; formerMs: number }>();
  /** The arguments of the last call of `set`. */
  #assigned: Parameters<TargetChecks['set']> | null = null;
  /** No result is older than this time on the monotonic clock. */
  #resultsSinceMs: number;
  readonly #startedMs: number;
  readonly #times: UnsentTimes;
  #isUrgent = false;
  #discardsOutput = false;

  constructor(ports: TargetChecksPorts) {
    const { node, clock, checkTypes } = ports;
    this.#ports = ports;
    this.#changes = new Notifier(clock);
    this.#times = new UnsentTimes(clock);
    this.#startedMs = clock.nowMs();
    this.#resultsSinceMs = clock.nowMs();
    const onChange = ({ definition, to }: { definition: CheckDefinition; to: string }) => {
      if (to === 'stale') this.#update(definition.id);
    };
    const onRun = (report: RunReport) => {
      ports.onRun(report);
      const { definition, result } = report;
      const [known, responseMs] = [this.#results.get(definition.id), responseMsOf(report)];
      if (known !== undefined && responseMs !== null) this.#times.add(known.target, known.check, responseMs);
      if (result.mayBeTargetFault)
        this.#unknownRuns.set(definition, (this.#unknownRuns.get(definition) ?? 0) + 1);
      else this.#unknownRuns.delete(definition);
      if (result.isInconclusive) return;
      this.#update(definition.id);
      if (result.status === this.#results.get(definition.id)?.status)
        this.#foundMs.set(definition, clock.nowMs());
    };
    this.runner = new CheckRunner({
      node,
      clock,
      checkTypes,
      onChange,
      onRun,
      skipsOwnFailures: true,
      warnsOfFailedRuns: true,
    });
  }

  /**
   * Replaces the set of checks that this agent runs against targets (hosts or URLs without an agent). An
   * unchanged check keeps running and keeps its status. The first runs of new targets are at most `stepMs` apart.
   */
  set(checks: readonly TargetCheck[], limits: OutputLimits, stepMs = firstRuns.stepMs): void {
    const before = this.#results;
    if (before.size + checks.length === 0) return;
    if (before.size === 0) this.#resultsSinceMs = this.#ports.clock.nowMs();
    this.#assigned = [checks, limits];
    this.runner.setOutputLimits(limits);
    this.#discardsOutput = limits.discard;
    this.#results = new Map();
    const fresh = checks.filter(
      ({ target, revision, definition }) =>
        before.get(targetCheckId(target, definition.id))?.revision !== revision,
    );
    const names = [...new Set(fresh.map(({ target }) => target))];
    const isShort = fresh.some(
      ({ definition }) => (definition.startPeriodMs ?? Infinity) < startPeriodDefaultMs,
    );
    const spreadMs = Math.max(
      Math.min(isShort ? firstRuns.shortTotalMs : firstRuns.totalMs, names.length * stepMs),
      fresh.length * firstRuns.checkMsMin,
    );
    const delaysMs = new Map(names.map((target, at) => [target, (at / names.length) * spreadMs]));
    for (const { target, revision, definition } of checks) {
      const id = targetCheckId(target, definition.id);
      const known =
        this.runner.put({ ...definition, id }, delaysMs.get(target)) === 'unchanged'
          ? before.get(id)
          : undefined;
      const { status = 'pending', isConfirmed = false, output = '' } = known ?? {};
      this.#results.set(id, {
        ...known,
        target,
        check: definition.id,
        revision,
        status,
        isConfirmed,
        output,
      });
    }
    for (const id of before.keys()) if (!this.#results.has(id)) this.runner.remove(id);
    this.#unsent = null;
    this.#sendSoon();
  }

  /**
   * Keeps sending the check results to the leader until `signal` aborts. An agent without such checks sends
   * nothing.
   */
  async report(signal: AbortSignal, link?: SlowLink): Promise<void> {
    const { node, nodeId, runId, clock } = this.#ports;
    let sequence = 1;
    while (!signal.aborted) {
      if (this.#unsent !== null && !this.#isUrgent)
        await this.#changes.wait(this.#results.size === 0 ? 3_600_000 : (link?.reportMs ?? reportMs), signal);
      await sleep(clock, gatherMs, signal);
      if (link !== undefined && !(await this.#discardAfterOutage(link))) {
        await sleep(clock, retryMs, signal);
        continue;
      }
      const unsent = this.#unsent;
      this.#isUrgent = false;
      if (signal.aborted || (unsent !== null && this.#results.size === 0)) continue;
      const results =
        unsent === null ? [...this.#results.values()] : [...unsent].map((id) => this.#results.get(id)!);
      this.#unsent = new Set();
      try {
        let isComplete = unsent === null;
        do {
          const some = results.splice(0, resultsPerCall).map((result) => this.#withChange(result));
          const more = results.length > 0 && { hasMore: true };
          const report = { node, nodeId, runId, sequence: sequence++, isComplete, results: some, ...more };
          await this.#send(report);
          isComplete = false;
        } while ((results.length > 0 || this.#times.isFull) && !signal.aborted);
      } catch (error) {
        if (!isExpected(error)) throw error;
        // Resend all results after an error, unless this agent has no checks of targets left. In that case no
        // report is needed, because the leader forgets an agent that stops reporting.
        if (this.#results.size > 0) this.#unsent = null;
        await sleep(clock, retryMs, signal);
      }
    }
    // The agent is stopping. It sends its last response times, but does not wait for the answer.
    if (this.#times.next() === undefined) return;
    await this.#send({ node, nodeId, runId, sequence, isComplete: false, results: [] }).catch(
      (error: unknown) => {
        if (!isExpected(error)) throw error;
      },
    );
  }

  /**
   * Starts all checks anew if the link has been down since their first results, which discards the results
   * and the active runs. Returns false if there is a result to send and the link is down now.
   */
  async #discardAfterOutage(link: SlowLink): Promise<boolean> {
    if (this.#results.size === 0 || this.#unsent?.size === 0) return true;
    try {
      if ((await link.lastOutageMs()) <= this.#resultsSinceMs) return true;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    }
    const [checks, limits] = this.#assigned!;
    this.set([], limits);
    // The servers hold the stale targets back only for a short time after the link has returned.
    this.set(checks, limits, 0);
    return true;
  }

  /** The servers may have been away when the status changed, and need to know when that was. */
  #withChange(result: TargetResult): TargetResult {
    const definition = this.runner.view(targetCheckId(result.target, result.check))?.definition;
    const changed = definition && this.#changedMs.get(definition);
    if (changed === undefined) return result;
    const agoMs = (atMs: number): number => Math.round(this.#ports.clock.nowMs() - atMs);
    return { ...result, change: { agoMs: agoMs(changed.atMs), formerAgoMs: agoMs(changed.formerMs) } };
  }

  async #send(report: Omit<ParamsOf<'targets.report'>, 'uptimeMs'>): Promise<void> {
    const { rpc, onIndex, clock } = this.#ports;
    const times = this.#times.next();
    const uptimeMs = Math.round(clock.nowMs() - this.#startedMs);
    const params = { ...report, uptimeMs, ...(times && { times }) };
    const { wantsAll, index } = await rpc().call('targets.report', params, { timeoutMs: reportMs });
    if (times) this.#times.confirm(times);
    if (wantsAll) this.#unsent = null;
    onIndex(index);
  }

  #update(id: string): void {
    const before = this.#results.get(id);
    const view = this.runner.view(id);
    if (before === undefined || view === undefined) return;
    const { definition, successes } = view;
    const failures = this.#unknownRuns.get(definition) ?? view.failures;
    const ownFailure = view.lastResult?.cannotCheck ? view.lastResult : null;
    const status = ownFailure === null ? view.status : 'refused';
    const fallbackStatus = ownFailure?.mayBeTargetFault ? ownFailure.status : undefined;
    const hasReachedThreshold =
      status === 'critical' || status === 'refused'
        ? failures >= definition.failuresBeforeCritical
        : successes >= definition.successBeforePassing;
    // A status counts as confirmed once the check has had the required number of equal results in a row.
    // Every status change implies that, except the change caused by a first result, which takes effect at
    // once.
    const isFirst = status === 'refused' || ['pending', 'stale', 'refused'].includes(before.status);
    const isConfirmed = hasReachedThreshold || (!isFirst && (before.isConfirmed || status !== before.status));
    const isSame =
      status === before.status &&
      isConfirmed === before.isConfirmed &&
      fallbackStatus === before.fallbackStatus;
    // Update the output when the status changes or while the check is failing, because the reason may change.
    // A new output alone waits for the next regular report. New outputs of a passing check are not sent.
    const isCurrent =
      status !== before.status || ownFailure !== null || (status !== 'passing' && view.result !== 'passing');
    const newest = this.#discardsOutput ? '' : (ownFailure ?? view).output;
    const output = isCurrent ? newest.slice(0, reportedLengthMax) : before.output;
    const answer = isCurrent ? view.lastResult : before;
    const hasAnswered = status === 'critical' ? answer?.hasAnswered === true : undefined;
    const mayPredict = status === 'critical' && definition.affectsDiscovery === undefined;
    const isPrediction = (mayPredict && answer?.isPrediction) || undefined;
    const { resultCause } = isCurrent ? (ownFailure ?? view) : before;
    const isSameAnswer = hasAnswered === before.hasAnswered && isPrediction === before.isPrediction;
    if (isSame && output === before.output && isSameAnswer) return;
    if (status !== before.status) {
      const formerMs = isFirst ? undefined : this.#foundMs.get(definition);
      if (formerMs === undefined) this.#changedMs.delete(definition);
      else this.#changedMs.set(definition, { atMs: this.#ports.clock.nowMs(), formerMs });
    }
    const { target, check, revision } = before;
    const isFailingSinceStart =
      status === 'critical' && (before.status === 'pending' || before.isFailingSinceStart);
    this.#results.set(id, {
      target,
      check,
      revision,
      status,
      isConfirmed,
      output,
      ...(resultCause && !this.#discardsOutput && { resultCause }),
      ...(hasAnswered !== undefined && { hasAnswered }),
      ...(isPrediction && { isPrediction }),
      ...(fallbackStatus && { fallbackStatus }),
      ...(isFailingSinceStart && { isFailingSinceStart }),
    });
    this.#unsent?.add(id);
    if (!isSame) this.#sendSoon();
  }

  #sendSoon(): void {
    this.#isUrgent = true;
    this.#changes.notify();
  }
}
