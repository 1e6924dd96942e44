/** What the agents have reported about their targets, and which of them have stopped reporting. Only the leader has it, in memory. */

import type { ParamsOf } from '../../proto/rpc.ts';
import { targetCheckId } from '../../proto/schema/constants.ts';
import { fleetDefinitionsMax, type TargetResult } from '../../proto/schema/rpc/fleet.ts';

/** Agents report every 3 s. After this time without a report, the results of an agent are not fresh, and others take over. */
const silentMsMax = 9_000;
/** After this many agents have refused a target, no further ones are tried. */
const refusalsMax = 12;
const nobody: ReadonlySet<string> = new Set();

interface Reporter {
  runId: string;
  sequence: number;
  silentMs: number;
  /** By `targetCheckId`. */
  results: Map<string, TargetResult>;
}

export class Reports {
  readonly #reporters = new Map<string, Reporter>();
  readonly #silent = new Set<string>();
  /** The agents that have refused a check of each target, also after they were replaced. */
  readonly #refusals = new Map<string, { readonly revision: number; readonly agents: Set<string> }>();
  /** Rises with each change of `refusing`. */
  refusalChanges = 0;

  /** Returns false if the report has only changes, and the earlier ones are missing. */
  receive({ node, runId, sequence, isComplete, results }: ParamsOf<'targets.report'>): boolean {
    this.heardOf(node);
    const known = this.#reporters.get(node);
    const isSameRun = known?.runId === runId;
    // A call that timed out may arrive after the next one.
    if (isSameRun && sequence <= known.sequence) return true;
    if (!isComplete && (!isSameRun || sequence !== known.sequence + 1)) return false;
    const all = isComplete ? new Map<string, TargetResult>() : known!.results;
    if (all.size + results.length > 2 * fleetDefinitionsMax.targets) return false;
    for (const result of results) all.set(targetCheckId(result.target, result.check), result);
    this.#reporters.set(node, { runId, sequence, silentMs: 0, results: all });
    return true;
  }

  /** Call it for a report of an agent that the target has now. `isRefusing`: for at least one of its checks. */
  noteRefusal(target: string, revision: number, node: string, isRefusing: boolean): void {
    const agents = new Set(this.refusing(target, revision));
    if (agents.has(node) === isRefusing || (isRefusing && agents.size >= refusalsMax)) return;
    if (!agents.delete(node)) agents.add(node);
    this.#refusals.set(target, { revision, agents });
    this.refusalChanges += 1;
  }

  refusing(target: string, revision: number): ReadonlySet<string> {
    const known = this.#refusals.get(target);
    return known?.revision === revision ? known.agents : nobody;
  }

  /** Forgets the refusals of targets that are gone, and of agents that are not available: they may return with other settings. */
  forgetRefusals(targets: ReadonlyMap<string, unknown>, available: ReadonlyMap<string, unknown>): void {
    for (const [target, { agents }] of this.#refusals) {
      for (const node of agents) if (!available.has(node)) agents.delete(node);
      if (agents.size === 0 || !targets.has(target)) this.#refusals.delete(target);
    }
  }

  /** The agent reaches the leader, so it can have targets again. */
  heardOf(node: string): void {
    this.#silent.delete(node);
  }

  /** Counts `passedMs` of silence for all agents that have targets or have reported. `exists`: the node is in the catalog. */
  count(passedMs: number, assigned: ReadonlyMap<string, unknown>, exists: (node: string) => boolean): void {
    for (const node of assigned.keys()) {
      if (this.#reporters.has(node) || this.#silent.has(node)) continue;
      this.#reporters.set(node, { runId: '', sequence: 0, silentMs: -passedMs, results: new Map() });
    }
    for (const [node, reporter] of this.#reporters) {
      reporter.silentMs += passedMs;
      if (reporter.silentMs < silentMsMax) continue;
      this.#reporters.delete(node);
      if (assigned.has(node)) this.#silent.add(node);
    }
    for (const node of this.#silent) if (!exists(node)) this.#silent.delete(node);
  }

  /** An agent that had no targets has not reported either, so its time begins now. */
  assigned(node: string): void {
    const reporter = this.#reporters.get(node);
    if (reporter?.results.size === 0) reporter.silentMs = 0;
  }

  isSilent(node: string): boolean {
    return this.#silent.has(node);
  }

  /** Undefined if the agent has reported nothing for this revision of the target. */
  resultOf(node: string, target: string, check: string, revision: number): TargetResult | undefined {
    const result = this.#reporters.get(node)?.results.get(targetCheckId(target, check));
    return result?.revision === revision ? result : undefined;
  }
}
