/** Runs the checks of the targets that this agent was assigned, and reports their statuses to the leader, which decides. */

import type { RunReport } from '../../checks/reports.ts';
import { CheckRunner } from '../../checks/runner.ts';
import { firstRunMsDefault } from '../../checks/schedule.ts';
import type { OutputLimits } from '../../checks/scheduled-check.ts';
import type { CheckTypes } from '../../checks/types/check-type.ts';
import { isRefusal } from '../../checks/types/refused.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import { Notifier, sleep } from '../../proto/notifier.ts';
import type { Rpc } from '../../proto/rpc.ts';
import { reportedLengthMax, targetCheckId } from '../../proto/schema/constants.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { TargetResult } from '../../proto/schema/rpc/fleet.ts';

/** Also without a change. The leader replaces an agent after three missing reports. */
const reportMs = 3_000;
/** Changes within this time are sent together. */
const gatherMs = 20;
const retryMs = 500;
/** Time for the first run of each new check. Thousands at once would run into timeouts, and keep the agent from reporting. */
const firstRunMsEach = 10;

export interface TargetCheck {
  readonly target: string;
  readonly revision: number;
  readonly definition: CheckDefinition;
}

export interface TargetChecksPorts {
  readonly node: string;
  readonly nodeId: string;
  /** Differs between two runs of the agent. */
  readonly runId: string;
  readonly clock: Clock;
  readonly checkTypes: CheckTypes;
  rpc(): Rpc;
  onRun(report: RunReport): void;
  /** The leader has named this index of the work of the agent. */
  onIndex(index: number): void;
}

export class TargetChecks {
  readonly #ports: TargetChecksPorts;
  readonly runner: CheckRunner;
  readonly #changes: Notifier;
  /** By `targetCheckId`, which is the id in the runner. */
  #results = new Map<string, TargetResult>();
  /** Ids of the results that the leader lacks; null if it needs all. */
  #unsent: Set<string> | null = new Set();
  #isUrgent = false;

  constructor(ports: TargetChecksPorts) {
    const { node, clock, checkTypes } = ports;
    this.#ports = ports;
    this.#changes = new Notifier(clock);
    const onChange = ({ definition, to }: { definition: CheckDefinition; to: string }) => {
      if (to === 'stale') this.#update(definition.id);
    };
    const onRun = (report: RunReport) => {
      ports.onRun(report);
      if (!report.result.isInconclusive) this.#update(report.definition.id);
    };
    this.runner = new CheckRunner({ node, clock, checkTypes, onChange, onRun });
  }

  /** Replaces all checks. An unchanged one goes on with its status. */
  set(checks: readonly TargetCheck[], limits: OutputLimits): void {
    const before = this.#results;
    if (before.size + checks.length === 0) return;
    this.runner.setOutputLimits(limits);
    this.#results = new Map();
    const fresh = checks.filter(
      ({ target, revision, definition }) =>
        before.get(targetCheckId(target, definition.id))?.revision !== revision,
    );
    const firstRunMs = Math.max(firstRunMsDefault, fresh.length * firstRunMsEach);
    for (const { target, revision, definition } of checks) {
      const id = targetCheckId(target, definition.id);
      const known =
        this.runner.put({ ...definition, id }, firstRunMs) === 'unchanged' ? before.get(id) : undefined;
      const { status = 'pending', isConfirmed = false, output = '' } = known ?? {};
      this.#results.set(id, { target, check: definition.id, revision, status, isConfirmed, output });
    }
    for (const id of before.keys()) if (!this.#results.has(id)) this.runner.remove(id);
    this.#unsent = null;
    this.#sendSoon();
  }

  /** Reports until `signal` aborts. An agent without targets sends nothing. */
  async report(signal: AbortSignal): Promise<void> {
    const { node, nodeId, runId, clock, rpc, onIndex } = this.#ports;
    for (let sequence = 1; !signal.aborted; ) {
      if (this.#unsent !== null && !this.#isUrgent)
        await this.#changes.wait(this.#results.size === 0 ? 3_600_000 : reportMs, signal);
      await sleep(clock, gatherMs, signal);
      const unsent = this.#unsent;
      this.#isUrgent = false;
      if (signal.aborted || (unsent !== null && this.#results.size === 0)) continue;
      const results =
        unsent === null ? [...this.#results.values()] : [...unsent].map((id) => this.#results.get(id)!);
      this.#unsent = new Set();
      try {
        const report = { node, nodeId, runId, sequence: sequence++, isComplete: unsent === null, results };
        const { wantsAll, index } = await rpc().call('targets.report', report, { timeoutMs: reportMs });
        if (wantsAll) this.#unsent = null;
        onIndex(index);
      } catch (error) {
        if (!isExpected(error)) throw error;
        // Nothing is left to say after the last target: the leader forgets a silent agent.
        if (this.#results.size > 0) this.#unsent = null;
        await sleep(clock, retryMs, signal);
      }
    }
  }

  #update(id: string): void {
    const before = this.#results.get(id);
    const view = this.runner.view(id);
    if (before === undefined || view === undefined) return;
    const { definition, successes, failures } = view;
    const status = view.status !== 'stale' && isRefusal(view.lastResult) ? 'refused' : view.status;
    const hasReachedThreshold =
      status === 'critical'
        ? failures >= definition.failuresBeforeCritical
        : successes >= definition.successBeforePassing;
    // Only the status after a first result has not passed the thresholds.
    const isFirst = ['pending', 'stale', 'refused'].includes(before.status);
    const isConfirmed = hasReachedThreshold || (!isFirst && (before.isConfirmed || status !== before.status));
    const isSame = status === before.status && isConfirmed === before.isConfirmed;
    // A failure may change its reason. That waits for the next report, and the output of a passing check is not worth one.
    const isCurrent = status !== before.status || (status !== 'passing' && view.result !== 'passing');
    const output = isCurrent ? view.output.slice(0, reportedLengthMax) : before.output;
    if (isSame && output === before.output) return;
    this.#results.set(id, { ...before, status, isConfirmed, output });
    this.#unsent?.add(id);
    if (!isSame) this.#sendSoon();
  }

  #sendSoon(): void {
    this.#isUrgent = true;
    this.#changes.notify();
  }
}
