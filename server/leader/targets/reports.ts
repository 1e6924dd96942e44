/**
 * Stores the check results that agents have reported for their targets (hosts or URLs without an agent), and
 * detects agents that have stopped reporting. This data exists only in the leader's memory.
 */

import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import {
  appliedDefinitionsMax,
  type TargetChange,
  type TargetResult,
} from '../../../proto/schema/rpc/applied.ts';
import { isAbstention } from './majority.ts';

/**
 * If an agent sends no report for this long, its results are discarded and other agents take over the hosts
 * and URLs that it was checking. Agents report every 3 s.
 */
const silentMsMax = 9_000;
/**
 * A remote agent may be silent for longer by this multiple of its `remote.failed_after`. So its targets
 * become stale only after its host or its site has failed, even if the servers were slow to decide that.
 */
const remoteFactor = 1.5;
/**
 * When agents refuse to run the checks of a target (a host or URL without an agent), the leader tries other
 * agents, up to this many.
 */
const refusalsMax = 12;
const nobody: ReadonlySet<string> = new Set();

interface Reporter {
  runId: string;
  sequence: number;
  silentMs: number;
  /** How long the agent had run at its last report. */
  uptimeMs?: number;
  /** The agent's latest result for each check, keyed by `targetCheckId`. */
  results: Map<string, TargetResult>;
  /** The earlier results, which still count while a complete report arrives in several requests. */
  earlier?: Map<string, TargetResult> | undefined;
}

type TargetCheck = Pick<TargetResult, 'target' | 'check' | 'revision'>;

interface Refusals {
  readonly revision: number;
  readonly agents: Set<string>;
  /** For each assigned agent, the ids of the checks that the agent has run since the first refusal. */
  readonly checksRun: Map<string, Set<string>>;
  /** The value of `refusalChanges` after the last change of `agents`. */
  readonly change: number;
}

/** Returns how long the agent with this row in the catalog may send no report. */
export function reportTimeoutMs(row: NodeRow | undefined): number {
  return silentMsMax + remoteFactor * (row?.remote?.failedAfterMs ?? 0);
}

export class Reports {
  readonly #reporters = new Map<string, Reporter>();
  /** When each result with a `change` has arrived, on the monotonic clock. */
  readonly #receivedMs = new WeakMap<TargetChange, number>();
  readonly #silent = new Set<string>();
  /**
   * For each target (a host or URL to check), the agents that have refused to run one of its checks. An agent
   * stays listed after another agent has replaced it, until `noteResult` finds the refusal outdated.
   */
  readonly #refusals = new Map<string, Refusals>();
  /** Counter that rises whenever an agent starts or stops refusing to run a check that it was assigned. */
  refusalChanges = 0;
  /** The value of `refusalChanges` for which the leader has last assigned agents. */
  plannedRefusalChanges = 0;
  /** Counter that rises whenever a result is stored or discarded. A check that keeps passing sends none. */
  resultChanges = 0;

  /**
   * Stores an agent's report. Returns false if the report contains only changes and an earlier report is
   * missing.
   */
  receive(report: ParamsOf<'targets.report'>, nowMs = 0): boolean {
    const { node, runId, sequence, uptimeMs, isComplete, hasMore, results } = report;
    this.heardOf(node);
    const known = this.#reporters.get(node);
    const isSameRun = known?.runId === runId;
    // Ignore an old report. A call that timed out may still arrive after the next call.
    if (isSameRun && sequence <= known.sequence) return true;
    if (!isComplete && (!isSameRun || sequence !== known.sequence + 1)) return false;
    const all = isComplete ? new Map<string, TargetResult>() : known!.results;
    if (all.size + results.length > 2 * appliedDefinitionsMax.targets) return false;
    for (const result of results) all.set(targetCheckId(result.target, result.check), result);
    for (const { change } of results) if (change !== undefined) this.#receivedMs.set(change, nowMs);
    if (isComplete || results.length > 0 || known?.earlier) this.resultChanges += 1;
    const earlier = isComplete ? known?.results : known?.earlier;
    this.#reporters.set(node, {
      runId,
      sequence,
      silentMs: 0,
      uptimeMs,
      results: all,
      earlier: hasMore ? earlier : undefined,
    });
    return true;
  }

  /**
   * Records whether an agent refuses to run at least one check of a target (a host or URL without an agent).
   * Call it only for an agent that is currently assigned to the target.
   */
  noteRefusal(target: string, revision: number, node: string, isRefusing: boolean): void {
    const agents = new Set(this.refusing(target, revision));
    if (agents.has(node) === isRefusing || (isRefusing && agents.size >= refusalsMax)) return;
    if (!agents.delete(node)) agents.add(node);
    this.refusalChanges += 1;
    const known = this.#refusals.get(target);
    const checksRun = known?.revision === revision ? known.checksRun : new Map();
    this.#refusals.set(target, { revision, agents, checksRun, change: this.refusalChanges });
  }

  /**
   * Forgets the refusals of replaced agents when `node`, one of the `assigned` agents, refuses a check that
   * it could run before. That is a new fault. The earlier refusals may be due to an outage that has ended, so
   * the leader must try those agents again before it counts the fault as a failure of the target.
   */
  noteResult(
    node: string,
    { target, check, revision, status }: TargetResult,
    assigned: readonly string[],
  ): void {
    const known = this.#refusals.get(target);
    if (known?.revision !== revision || status === 'pending' || status === 'stale') return;
    for (const name of known.checksRun.keys()) if (!assigned.includes(name)) known.checksRun.delete(name);
    const checks = known.checksRun.get(node) ?? new Set();
    if (status !== 'refused') known.checksRun.set(node, checks.add(check));
    else if (checks.delete(check)) {
      const agents = new Set(assigned.filter((name) => known.agents.has(name)));
      this.refusalChanges += 1;
      this.#refusals.set(target, { ...known, agents, change: this.refusalChanges });
    }
  }

  refusing(target: string, revision: number): ReadonlySet<string> {
    const known = this.#refusals.get(target);
    return known?.revision === revision ? known.agents : nobody;
  }

  /**
   * Forgets that an agent refused to run a check if the checked host or URL was removed, or if the agent is
   * unavailable. An unavailable agent may return with settings that allow the check.
   */
  forgetRefusals(targets: ReadonlyMap<string, unknown>, available: ReadonlyMap<string, unknown>): void {
    for (const [target, { agents }] of this.#refusals) {
      for (const node of agents) if (!available.has(node)) agents.delete(node);
      if (agents.size === 0 || !targets.has(target)) this.#refusals.delete(target);
    }
  }

  /**
   * Records that the agent can reach the leader, so that it may again be assigned hosts and URLs to check.
   */
  heardOf(node: string): void {
    this.#silent.delete(node);
  }

  /**
   * Adds `passedMs` to the time since each agent's last report, and marks the agents that have been silent
   * for too long. It covers the agents that have reported before or have been assigned something to check.
   * `rowOf` returns a node's row in the catalog.
   */
  count(
    passedMs: number,
    assigned: ReadonlyMap<string, unknown>,
    rowOf: (node: string) => NodeRow | undefined,
  ): void {
    for (const node of assigned.keys()) {
      if (this.#reporters.has(node) || this.#silent.has(node)) continue;
      this.#reporters.set(node, { runId: '', sequence: 0, silentMs: -passedMs, results: new Map() });
    }
    for (const [node, reporter] of this.#reporters) {
      reporter.silentMs += passedMs;
      const row = rowOf(node);
      // A remote host that has failed can stay assigned, but its results no longer count.
      const isSilent = reporter.silentMs >= reportTimeoutMs(row);
      if (!isSilent && !isOutOfReach(row)) continue;
      this.#reporters.delete(node);
      if (reporter.results.size > 0) this.resultChanges += 1;
      if (isSilent && assigned.has(node)) this.#silent.add(node);
    }
    for (const node of this.#silent) if (rowOf(node) === undefined) this.#silent.delete(node);
  }

  /**
   * Restarts the report timeout of an agent that has just been assigned its first hosts or URLs to check,
   * because it had nothing to report before.
   */
  assigned(node: string): void {
    const reporter = this.#reporters.get(node);
    if (reporter?.results.size === 0) reporter.silentMs = 0;
  }

  /** Whether the agent has not reported to this leader yet, and still has time to. */
  isExpected(node: string): boolean {
    return this.#reporters.get(node)?.runId === '';
  }

  /**
   * Returns how long ago the first of these agents has started, or Infinity if one of them has seen the check
   * work since its start. An agent without a result yet may still be starting.
   */
  startedAgoMs(nodes: readonly string[], { target, check, revision }: TargetCheck): number {
    const timesMs = nodes.map((node) => {
      const { uptimeMs = Infinity, silentMs = 0 } = this.#reporters.get(node) ?? {};
      const { status = 'pending', isFailingSinceStart } = this.resultOf(node, target, check, revision) ?? {};
      return isFailingSinceStart || status === 'pending' ? uptimeMs + silentMs : Infinity;
    });
    return timesMs.length === 0 ? Infinity : Math.max(...timesMs);
  }

  /**
   * Returns the change with which most of a check's `results` got this status, as of `nowMs`. Returns undefined
   * if no agent has seen it.
   */
  changeTo(
    status: string,
    results: ReadonlyArray<TargetResult | undefined>,
    nowMs: number,
  ): TargetChange | undefined {
    const changes = results.flatMap((result) => {
      if (result?.status !== status || result.change === undefined) return [];
      const { agoMs, formerAgoMs } = result.change;
      const waitedMs = Math.round(nowMs - this.#receivedMs.get(result.change)!);
      return { agoMs: agoMs + waitedMs, formerAgoMs: formerAgoMs + waitedMs };
    });
    const oldestFirst = changes.sort((a, b) => b.agoMs - a.agoMs);
    return oldestFirst[Math.floor(results.length / 2)] ?? oldestFirst.at(-1);
  }

  isSilent(node: string): boolean {
    return this.#silent.has(node);
  }

  /**
   * Returns the results of a target's assigned agents as they count, in the order of `nodes`. When the leader
   * has found no agent that can run the check, a plugin's UNKNOWN counts as a failure of the target.
   */
  countedResults(
    nodes: readonly string[],
    target: string,
    check: string,
    revision: number,
  ): Array<TargetResult | undefined> {
    const results = nodes.map((node) => this.resultOf(node, target, check, revision));
    const mayTryOthers = (this.#refusals.get(target)?.change ?? 0) > this.plannedRefusalChanges;
    if (mayTryOthers || !results.every(isAbstention)) return results;
    return results.map((result) =>
      result?.status === 'refused' && result.fallbackStatus
        ? { ...result, status: result.fallbackStatus }
        : result,
    );
  }

  /**
   * Returns the agent's latest result for one check of a target (a host or URL without an agent). Returns
   * undefined if the agent has reported no result for this version (`revision`) of the target's definition.
   */
  resultOf(node: string, target: string, check: string, revision: number): TargetResult | undefined {
    const reporter = this.#reporters.get(node);
    const id = targetCheckId(target, check);
    const result = reporter?.results.get(id) ?? reporter?.earlier?.get(id);
    return result?.revision === revision ? result : undefined;
  }
}

/** Whether this is a remote host that has failed, or that is off together with its site. */
export function isOutOfReach(row: NodeRow | undefined): boolean {
  return row?.remote !== undefined && (row.state === 'failed' || row.failedWith !== undefined);
}
