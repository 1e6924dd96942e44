/**
 * The leader's task for targets, which are hosts or URLs that have no agent and are checked by several other
 * agents. The task runs in rounds. In each round it finds the available agents, assigns agents to each
 * target, and only then compares their results with the catalog. This order ensures that when agents fail,
 * the remaining agents never decide a status without the replacements. Nothing is written to Raft while
 * nothing changes.
 */

import { isExpected } from '../../../proto/errors.ts';
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { RunningClock } from '../../../proto/runtime/tasks/running-time.ts';
import { alignedMs, idleMsMax } from '../../../proto/runtime/tasks/tasks.ts';
import type { ApiTarget } from '../../../proto/schema/api/applied.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { startPeriodOf } from '../../../proto/schema/check-labels.ts';
import type { TargetResult } from '../../../proto/schema/rpc/applied.ts';
import type { TargetStart, TargetUpdate } from '../../state/fsm/applied/commands.ts';
import { agentNodes } from '../../state/fsm/applied/definitions.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { isWithheld } from '../../state/fsm/applied/withheld.ts';
import { linksOf } from '../../state/fsm/causes/link.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import { maintenanceReason } from '../../state/fsm/silences/maintenance.ts';
import { siteOf } from '../../state/fsm/site-members.ts';
import type { LeaderContext } from '../context.ts';
import { type Assignment, type AvailableAgent, planMoves } from './assign.ts';
import { isOutOfReach, Reports } from './reports.ts';
import { TargetStatuses } from './statuses.ts';
import { Uplink, type UplinkLeader } from './uplink.ts';

const roundMs = 500;
/**
 * Minimum pause between two evaluations of the agents' results, which applies when new reports trigger an
 * evaluation early. The pause is longer after a slow evaluation, so that evaluations take at most a quarter
 * of the leader's time.
 */
const gatherMs = 50;
/**
 * How long an agent must have been available before the leader moves checks from other agents to it in order
 * to even out the load.
 */
const settleMs = 60_000;
/**
 * Interval at which the leader plans again which agents check which hosts and URLs, as long as further
 * reassignments may still even out the load.
 */
const replanMs = 5_000;
/** Maximum number of reassignments, and of status updates, in one Raft command. */
const movesMax = 2_000;
const updatesMax = 200;

type Leader = Pick<LeaderContext, 'enrollment' | 'clock' | 'state' | 'onChange' | 'propose' | 'gossip'> &
  UplinkLeader;

/**
 * Assigns the targets (hosts or URLs without an agent) to agents, and derives each target's status from the
 * agents' results. One instance serves one term of the leader.
 */
export class TargetMonitor {
  readonly #leader: Leader;
  readonly #uplink: Uplink;
  readonly #reports = new Reports();
  readonly #statuses: TargetStatuses;
  readonly #changes: Notifier;
  /**
   * Measures all waits for agents. A pause of this server does not count, because agents cannot report to it
   * then.
   */
  readonly #running: RunningClock;
  /** The time at which each available agent became available, by node name. */
  #availableSince = new Map<string, number>();
  /**
   * A fingerprint of the inputs of the last assignment plan, and when to plan again even if they have not
   * changed.
   */
  #planned = { inputs: '', againMs: 0 };
  #hasNews = false;

  constructor(leader: Leader, signal: AbortSignal) {
    this.#leader = leader;
    this.#running = new RunningClock(leader.clock, 2 * roundMs);
    this.#uplink = new Uplink(leader, signal, () => this.#wake());
    this.#statuses = new TargetStatuses(leader, this.#reports, this.#uplink);
    this.#changes = new Notifier(leader.clock);
    void this.#run(signal);
  }

  /**
   * Stores an agent's report. Returns false if the report cannot be used, in which case the agent must send
   * all its results again.
   */
  receive(report: ParamsOf<'targets.report'>): boolean {
    const isAccepted = this.#reports.receive(report, this.#leader.clock.nowMs());
    if (isAccepted) this.#noteRefusals(report);
    this.#uplink.noteRuns(report);
    if (report.results.length > 0) this.#wake();
    return isAccepted;
  }

  #wake(): void {
    this.#hasNews = true;
    this.#changes.notify();
  }

  #noteRefusals({ node, results }: ParamsOf<'targets.report'>): void {
    const { applied, agentTargets, targetAgents, catalog } = this.#leader.state();
    for (const result of results) {
      const { target, check, revision, status } = result;
      const isCurrent =
        agentTargets.get(node)?.has(target) && applied.targets.get(target)?.revision === revision;
      if (!isCurrent || status === 'pending') continue;
      if (catalog.check(target, check) !== undefined)
        this.#reports.noteResult(node, result, targetAgents.get(target) ?? []);
      const isRefused = ({ id }: CheckRow) =>
        this.#reports.resultOf(node, target, id, revision)?.status === 'refused';
      this.#reports.noteRefusal(target, revision, node, catalog.checksOf(target).some(isRefused));
    }
  }

  /** Whether the result has the same status as the agent's previous result for this check. */
  isRepetition(node: string, { target, check, revision, status }: TargetResult): boolean {
    return this.#reports.resultOf(node, target, check, revision)?.status === status;
  }

  heardOf(node: string): void {
    this.#reports.heardOf(node);
  }

  statusOf(row: AppliedRow): ApiTarget {
    return this.#statuses.describe(row);
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, state, onChange } = this.#leader;
    const isIdle = () => state().applied.targets.size + state().applied.cron_jobs.size === 0;
    while (!signal.aborted) {
      const startMs = clock.nowMs();
      this.#hasNews = false;
      const { agentTargets, catalog } = state();
      this.#reports.count(this.#running.lapMs(), agentTargets, (node) => catalog.node(node));
      try {
        if (!isIdle()) await this.#round(signal);
      } catch (error) {
        if (!isExpected(error)) throw error;
      }
      const endMs = clock.nowMs();
      const restMs = isIdle() ? roundMs : Math.min(roundMs, Math.max(gatherMs, 3 * (endMs - startMs)));
      if (isIdle()) await sleep(clock, idleMsMax, signal, onChange);
      else if (!this.#hasNews) await this.#changes.wait(alignedMs(clock, roundMs), signal);
      if (clock.nowMs() < endMs + restMs) await sleep(clock, endMs + restMs - clock.nowMs(), signal);
    }
  }

  async #round(signal: AbortSignal): Promise<void> {
    const { clock, state, propose } = this.#leader;
    await this.#assign(signal);
    const starts = this.#staleStarts().slice(0, updatesMax);
    if (starts.length > 0) await propose({ kind: 'targets.started', checks: starts });
    const updates: TargetUpdate[] = [];
    const { applied } = state();
    const rows = [...applied.targets.values(), ...applied.cron_jobs.values()];
    if (applied.targets.size > 0) await runSliced(clock, this.#uplink.beginRound());
    await runSliced(clock, this.#statuses.compare(rows, this.#running.nowMs(), updates));
    for (let at = 0; at < updates.length && !signal.aborted; at += updatesMax) {
      const some = updates.slice(at, at + updatesMax);
      const failing = some.filter(({ status }) => status === 'critical');
      const checks = failing.flatMap(({ target, check, revision }) => this.#startOf(target, check, revision));
      if (checks.length > 0) await propose({ kind: 'targets.started', checks });
      await propose({ kind: 'targets.results', updates: some });
    }
  }

  /**
   * A check that becomes critical has its start period if all its agents have just started, because the
   * program may run on the same host, and start later than the agent.
   */
  #startOf(target: string, check: string, revision: number): TargetStart[] {
    const { catalog, targetAgents } = this.#leader.state();
    const row = catalog.check(target, check);
    if (row === undefined || row.status === 'critical') return [];
    const agents = targetAgents.get(target) ?? [];
    const agoMs = Math.round(this.#reports.startedAgoMs(agents, { target, check, revision }));
    return agoMs < startPeriodOf(row) ? [{ target, check, agoMs }] : [];
  }

  /** A stale check has that period too, because its agents spread the first runs of their targets. */
  #staleStarts(): TargetStart[] {
    const { applied, problems } = this.#leader.state();
    const starts: TargetStart[] = [];
    for (const { name, revision } of applied.targets.values())
      for (const [check, { status, start, ended }] of problems.get(name) ?? [])
        if (status === 'stale' && start === null && ended === null)
          starts.push(...this.#startOf(name, check, revision));
    return starts;
  }

  async #assign(signal: AbortSignal): Promise<void> {
    const { clock, state, propose } = this.#leader;
    const { available, agents } = await runSliced(clock, this.#availableAgents());
    const { refusalChanges } = this.#reports;
    const inputs = `${state().appliedRevision} ${refusalChanges} ${agents}`;
    if (inputs === this.#planned.inputs && this.#running.nowMs() < this.#planned.againMs) return;
    this.#reports.forgetRefusals(state().applied.targets, this.#availableSince);
    const assignments = await runSliced(clock, this.#assignments());
    const planned = await runSliced(
      clock,
      planMoves(assignments, available, (target, node) => isWithheld(state(), target, node)),
    );
    // A target keeps its last agents while their link is down, so that it is known to be stale because of
    // that link. It also keeps the stopped hosts of a site, so that it still belongs to that site, and the
    // hosts that have failed or are stopped in maintenance, which hold the stale target back.
    const keepsTarget = (node: string) => {
      const row = state().catalog.node(node);
      // After a restore, the link of a remote host is in doubt until that host has sent its journal.
      if (row?.remote !== undefined && row.state === 'alive' && row.journalId === '') return true;
      const isStoppedAsPlanned =
        row?.state !== 'alive' &&
        (siteOf(state(), node) !== '' || maintenanceReason(state(), node, '') !== undefined);
      return (
        row?.state === 'failed' ||
        isOutOfReach(row) ||
        isStoppedAsPlanned ||
        linksOf({ state: state() }, { node, check: '' }).length > 0
      );
    };
    const moves = planned.filter(
      ([name, nodes]) => nodes.length > 0 || !state().targetAgents.get(name)?.every(keepsTarget),
    );
    const wanted = new Map(assignments.map(({ target }) => [target.name, target.agents]));
    for (let at = 0; at < moves.length && !signal.aborted; at += movesMax) {
      const some = moves.slice(at, at + movesMax);
      const starting = some.flatMap(([, nodes]) => nodes).filter((node) => !state().agentTargets.has(node));
      for (const [name, nodes] of some) {
        const count = Math.min(state().targetAgents.get(name)?.length ?? 0, wanted.get(name)!);
        if (nodes.length < count) this.#statuses.noteLoss(name, this.#running.nowMs());
      }
      await propose({ kind: 'targets.assign', moves: some });
      for (const node of starting) this.#reports.assigned(node);
    }
    this.#reports.plannedRefusalChanges = refusalChanges;
    const isDone = moves.length === 0 && assignments.every(({ mayMove }) => mayMove);
    this.#planned = { inputs, againMs: isDone ? Number.POSITIVE_INFINITY : this.#running.nowMs() + replanMs };
  }

  /**
   * Finds the agents that can check targets. The text `agents` changes whenever their change calls for a new
   * plan.
   */
  *#availableAgents(): Work<{ available: AvailableAgent[]; agents: string }> {
    const nowMs = this.#running.nowMs();
    const availableSince = new Map<string, number>();
    const available: AvailableAgent[] = [];
    const texts: string[] = [];
    yield* forEachSliced(agentNodes(this.#leader.state()), (row) => {
      if (row.state !== 'alive' || this.#reports.isSilent(row.name)) return;
      const sinceMs = this.#availableSince.get(row.name) ?? nowMs;
      const isSettled = nowMs - sinceMs >= settleMs;
      availableSince.set(row.name, sinceMs);
      available.push({ row, isSettled });
      const joinTokenId = this.#leader.state().enrolledNodes.get(row.name)?.joinTokenId;
      // Include `modifyIndex`, which rises when a node's metadata or settings change.
      texts.push(`${row.name} ${row.modifyIndex} ${isSettled} ${joinTokenId}`);
    });
    this.#availableSince = availableSince;
    return { available, agents: texts.join() };
  }

  *#assignments(): Work<Assignment[]> {
    const { applied, targetAgents } = this.#leader.state();
    const assignments: Assignment[] = [];
    yield* forEachSliced([...applied.targets.values()], (row) => {
      const target = parsedOrNull('targets', row);
      if (target === null) return;
      const agents = targetAgents.get(row.name) ?? [];
      const refusing = this.#reports.refusing(row.name, row.revision);
      assignments.push({ target, agents, refusing, mayMove: !this.#statuses.isWaiting(row, target) });
    });
    return assignments;
  }
}
