/** Compares the majority for each check of a target with the catalog, and finds what has lasted too long: a tie, or no result at all. */

import { builtInChecks, isReservedCheckId } from '../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../proto/schema/catalog.ts';
import type { Target } from '../../proto/schema/definitions/fleet.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import type { AgentView, TargetStatus } from '../../proto/schema/rpc/fleet.ts';
import { forEachSliced } from '../../proto/slices/lists.ts';
import type { Work } from '../../proto/slices/scheduler.ts';
import type { TargetUpdate } from '../fsm/fleet/commands.ts';
import { parsedOrNull, unreadableText } from '../fsm/fleet/definitions.ts';
import type { FleetRow } from '../fsm/fleet/state.ts';
import type { LeaderContext } from '../leader/context.ts';
import { AwaitedAgents, restartMs } from './awaited.ts';
import { isUsable, type Majority, majorityOf, outputOf, summaryOf } from './majority.ts';
import type { Reports } from './reports.ts';

/** A tie or a lack of results is a problem after this many intervals. A check with `cron` counts as one with this interval. */
const intervalsMax = 3;
const cronIntervalMs = 60_000;
/** Bounds of the time without any result. The lower one is for a takeover or a restart of the only agent. */
const uncheckedMsMin = 15_000;
const uncheckedMsMax = 60_000;

type Leader = Pick<LeaderContext, 'clock' | 'state' | 'gossip'>;
type Check = Pick<TargetUpdate, 'check' | 'status' | 'output'>;

export class TargetStatuses {
  readonly #leader: Leader;
  readonly #reports: Reports;
  /** Since when a check has had a tie, or no agent, by `tie TARGET/CHECK` and `unchecked TARGET/CHECK`. Each round makes it anew. */
  #since = new Map<string, number>();
  /** By the definition of a target and the id of its check, so that a changed definition starts all waits again. */
  readonly #awaited = new WeakMap<FleetRow, Map<string, AwaitedAgents>>();
  /**
   * By target: how many agents it had before it lost some without a replacement, and until when they are awaited. The restart of an
   * agent must not leave the others to decide.
   */
  readonly #lost = new Map<string, { readonly agents: number; readonly untilMs: number }>();

  constructor(leader: Leader, reports: Reports) {
    this.#leader = leader;
    this.#reports = reports;
  }

  /** Adds the changes of the catalog to `updates`. `rows` are all targets and cron jobs. */
  *compare(rows: readonly FleetRow[], nowMs: number, updates: TargetUpdate[]): Work<void> {
    for (const [name, { untilMs }] of this.#lost) if (untilMs <= nowMs) this.#lost.delete(name);
    const before = this.#since;
    const since = new Map<string, number>();
    const lastedMs = (key: string) => nowMs - since.set(key, before.get(key) ?? nowMs).get(key)!;
    yield* forEachSliced(rows, (row) => {
      if (row.kind === 'targets') this.#compareTarget(row, nowMs, lastedMs, updates);
      this.#compareName(row, updates);
    });
    this.#since = since;
  }

  /** Call it before the target gets fewer agents than it should have. */
  noteLoss(name: string, nowMs: number): void {
    const agents = Math.max(this.#agents({ name }).length, this.#lost.get(name)?.agents ?? 0);
    this.#lost.set(name, { agents, untilMs: nowMs + restartMs });
  }

  isWaiting(row: FleetRow, { checks }: Target): boolean {
    return checks.some(({ definition }) => this.#majority(row, definition.id, 'pending').isWaiting);
  }

  describe(row: FleetRow): TargetStatus {
    const checks = this.#ownChecks(row).map(({ id, status }) => ({
      id,
      status,
      agents: this.#views(row, id),
    }));
    return { name: row.name, checks };
  }

  #compareTarget(
    row: FleetRow,
    nowMs: number,
    lastedMs: (key: string) => number,
    updates: TargetUpdate[],
  ): void {
    const { name, revision } = row;
    const { catalog, fleet } = this.#leader.state();
    // An `apply` may have replaced it since the round began.
    if (fleet.targets.get(name) !== row) return;
    const update = (check: Check, views: readonly AgentView[] | null) => {
      const evidence = views && {
        Agents: views.map((view) => ({ Node: view.node, Status: view.status, Output: view.output })),
      };
      updates.push({ target: name, revision, ...check, evidence });
    };
    const target = parsedOrNull('targets', row);
    const ties: string[] = [];
    let isDecided = true;
    for (const check of this.#ownChecks(row)) {
      const { id, status: current } = check;
      const definition = target?.checks.find((each) => each.definition.id === id)?.definition;
      this.#noteAwaited(row, check, definition, nowMs);
      const { status, isChecked, isWaiting, ...majority } = this.#majority(row, id, current);
      // When half of the agents see a failure, it does not matter whether the others contradict them or say nothing.
      const isTie = majority.isTie || majority.isHalfWorse;
      isDecided &&= !isTie && !isWaiting;
      if (status !== current) {
        const views = this.#views(row, id);
        update({ check: id, status, output: outputOf(status, views) }, views);
      } else if (isChecked && !isWaiting) {
        const output = this.#newerOutput(row, check);
        if (output !== check.output) update({ check: id, status, output }, null);
      }
      if (isChecked && !isTie) continue;
      const limitMs = intervalsMax * (definition?.intervalMs || cronIntervalMs);
      if (isTie) {
        if (lastedMs(`tie ${name}/${id}`) >= limitMs) ties.push(id);
      } else if (current !== 'stale') {
        const uncheckedMs = Math.min(uncheckedMsMax, Math.max(uncheckedMsMin, limitMs));
        if (lastedMs(`unchecked ${name}/${id}`) < uncheckedMs) continue;
        const views = this.#views(row, id);
        const output = target === null ? unreadableText(row) : uncheckedText(views);
        update({ check: id, status: 'stale', output }, views);
      }
    }
    const { disagreement } = builtInChecks;
    const hasTie = catalog.check(name, disagreement.id) !== undefined;
    if (ties.length > 0 && !hasTie) {
      const output = ties.map((id) => tieText(id, this.#views(row, id))).join('\n');
      update({ check: disagreement.id, status: 'warning', output }, this.#views(row, ties[0]!));
    } else if (hasTie && isDecided) update({ check: disagreement.id, status: '', output: '' }, null);
  }

  /** Counts how long each agent has had no usable result for this check. */
  #noteAwaited(
    row: FleetRow,
    { id, status }: CheckRow,
    definition: CheckDefinition | undefined,
    nowMs: number,
  ): void {
    const agents = this.#agents(row);
    const results = agents.map((node) => this.#reports.resultOf(node, row.name, id, row.revision));
    const usable = results.filter((result) => isUsable(result, status)).length;
    const expected = Math.max(1, agents.length, this.#lost.get(row.name)?.agents ?? 0);
    // A stale check hides nothing, and agents that return to it need their whole time.
    if (usable === expected || (usable === 0 && status === 'stale')) {
      this.#awaited.get(row)?.delete(id);
      return;
    }
    const ofTarget = this.#awaited.get(row) ?? new Map<string, AwaitedAgents>();
    const awaited = ofTarget.get(id) ?? new AwaitedAgents(this.#leader.clock, definition);
    this.#awaited.set(row, ofTarget.set(id, awaited));
    for (const [at, node] of agents.entries()) awaited.note(node, results[at], status, nowMs);
  }

  /**
   * The output is that of the last change of the status, unless it has become false: because the definition is another one, or the
   * agents of a failing check see something else than it says. Otherwise each new response time would be a write.
   */
  #newerOutput(row: FleetRow, { id, status, output, modifyIndex }: CheckRow): string {
    const isOfOldDefinition = modifyIndex <= row.revision;
    if (status === 'passing' && !isOfOldDefinition) return output;
    const views = this.#views(row, id);
    if (status === 'pending' || status === 'stale')
      return output.includes(summaryOf(views)) ? output : tieText(id, views);
    return output.endsWith(summaryOf(views)) && !isOfOldDefinition ? output : outputOf(status, views);
  }

  /** The servers refuse an agent that has the name of a target or cron job, and its own log would be the only sign of that. */
  #compareName({ name, revision }: FleetRow, updates: TargetUpdate[]): void {
    const { gossip, state } = this.#leader;
    const { id } = builtInChecks.nameConflict;
    const member = gossip.member(name);
    const isConflict = member !== undefined && isReachable(member);
    if (isConflict === (state().catalog.check(name, id) !== undefined)) return;
    const output = `An agent also has the name ${name}, so its host is not monitored. Give one of them another name.`;
    updates.push({
      target: name,
      revision,
      check: id,
      status: isConflict ? 'warning' : '',
      output,
      evidence: null,
    });
  }

  #ownChecks({ name }: FleetRow) {
    return this.#leader
      .state()
      .catalog.checksOf(name)
      .filter(({ id }) => !isReservedCheckId(id));
  }

  #agents({ name }: Pick<FleetRow, 'name'>): readonly string[] {
    return this.#leader.state().targetAgents.get(name) ?? [];
  }

  #majority(row: FleetRow, check: string, current: string): Majority {
    const awaited = this.#awaited.get(row)?.get(check);
    const reported = this.#agents(row).map((node) => {
      const result = this.#reports.resultOf(node, row.name, check, row.revision);
      return awaited === undefined ? result : awaited.counted(node, result);
    });
    const majority = majorityOf(current, reported);
    const lost = (this.#lost.get(row.name)?.agents ?? 0) - reported.length;
    if (lost <= 0 || majority.status === current) return majority;
    // A tie among the remaining agents still counts from its start.
    const { status, isHalfWorse } = majorityOf(current, [...reported, ...Array<undefined>(lost)]);
    return { ...majority, status, isHalfWorse, isWaiting: majority.isWaiting || status === current };
  }

  #views(row: FleetRow, check: string): AgentView[] {
    return this.#agents(row).map((node) => {
      const { status = 'pending', output = '' } =
        this.#reports.resultOf(node, row.name, check, row.revision) ?? {};
      return { node, status, output };
    });
  }
}

function uncheckedText(views: readonly AgentView[]): string {
  const reason =
    views.length === 0
      ? 'no agent that may check this target is running and in contact with the servers'
      : `none of its agents has a result (${summaryOf(views)})`;
  const { output = '' } = views.find(({ status }) => status === 'refused') ?? {};
  return `The status is unknown: ${reason}.\n${output}`.trim();
}

function tieText(check: string, views: readonly AgentView[]): string {
  const { output = '' } =
    views.find(({ status }) => status === 'critical') ??
    views.find(({ status }) => status === 'warning') ??
    {};
  return `The agents disagree about the check ${check}, so it keeps its status: ${summaryOf(views)}.\n${output}`.trim();
}
