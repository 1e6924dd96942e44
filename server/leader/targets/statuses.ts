/**
 * Determines the status of each check of a target (a host or URL that several agents check) from the majority
 * of the agents' results, and compares it with the status in the catalog. Also detects when a tie between the
 * agents, or a lack of any result, has lasted too long.
 */

import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { ApiTarget } from '../../../proto/schema/api/applied.ts';
import { builtInChecks, isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import type { Target } from '../../../proto/schema/definitions/applied.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import type { UplinkDoubt, Votes } from '../../../proto/schema/result-cause.ts';
import type { AgentView } from '../../../proto/schema/rpc/applied.ts';
import { uplinkLines } from '../../../proto/wording/uplink-doubt.ts';
import type { TargetUpdate } from '../../state/fsm/applied/commands.ts';
import { agentNodes, unreadableText } from '../../state/fsm/applied/definitions.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { withheldText } from '../../state/fsm/applied/withheld.ts';
import { causeFields } from '../../state/fsm/cause-fields.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import { storedDoubtOf } from '../../state/fsm/uplink-doubt.ts';
import { resultCauseOf, votesOf } from '../../state/upgrade/result-causes.ts';
import type { LeaderContext } from '../context.ts';
import { AwaitedAgents, restartMs } from './awaited.ts';
import { isUsable, type Majority, majorityOf, outputOf, summaryOf, Voters, withVotes } from './majority.ts';
import { isOutOfReach, type Reports, reportTimeoutMs } from './reports.ts';
import type { Uplink } from './uplink.ts';

/**
 * A tie between the agents that run a check, or a lack of any result, is reported after this many check
 * intervals. For a check with `cron`, `cronIntervalMs` is used as the interval.
 */
const intervalsMax = 3;
const cronIntervalMs = 60_000;
/**
 * Lower and upper bound of the time without any result after which a check becomes stale. The lower bound
 * leaves time for another agent to take over, or for the only agent to restart.
 */
const uncheckedMsMin = 15_000;
const uncheckedMsMax = 60_000;
/** While our own connection is in doubt, no agent can take over. So only a short loss of the route is waited out. */
const uncheckedMsInDoubt = 5_000;
/**
 * Minimum time between two updates of the failure reason in the output of a target's check. Updates need a
 * limit because the reason can differ in every run, for example by a request id. With many such checks, the
 * time grows to `reasonMsEach` times their number, so that the leader writes at most 20 updates a second:
 * with 2,000 checks, each is updated every 100 s.
 */
const reasonMsMin = 10_000;
const reasonMsEach = 50;

type Leader = Pick<LeaderContext, 'enrollment' | 'clock' | 'state' | 'gossip'>;
type Result = Pick<TargetUpdate, 'output' | 'votes' | 'resultCause'>;
type Check = Pick<TargetUpdate, 'check' | 'status' | 'change'> & Result;

export class TargetStatuses {
  readonly #leader: Leader;
  readonly #reports: Reports;
  readonly #uplink: Uplink;
  /**
   * The time since which the agents have been tied about a check, or since which no agent has been running
   * it. The keys are `tie TARGET/CHECK`, `unchecked TARGET/CHECK`, and `unreported TARGET/CHECK`, which
   * includes the wait for remote agents. Each call of `compare` rebuilds the map.
   */
  #since = new Map<string, number>();
  /**
   * Tracks how long the leader has waited for missing results, by the definition of the target (the host or
   * URL to check) and then by check id. A changed definition is a new key, so it restarts all waits.
   */
  readonly #awaited = new WeakMap<AppliedRow, Map<string, AwaitedAgents>>();
  /** The voters of each failing or pending check, by `targetCheckId`. Each call of `compare` rebuilds the map. */
  #voters = new Map<string, Voters>();
  #votersBefore = new Map<string, Voters>();
  /**
   * The targets (hosts or URLs to check) that have lost agents for which there is no replacement. Each entry
   * holds the former number of agents, and the time until which the lost agents still count toward the
   * majority. Without this wait, restarting two of three agents would let the third decide the status alone.
   * `nodes` are the agents before the last loss, and `hasFailedLink` says whether an agent was lost with its link.
   */
  readonly #lost = new Map<
    string,
    {
      readonly nodes: readonly string[];
      readonly agents: number;
      readonly untilMs: number;
      readonly hasFailedLink: boolean;
    }
  >();
  /**
   * When the failure reason in the output of each check was last updated, by `targetCheckId`. An entry is
   * deleted as soon as the check may be updated again.
   */
  readonly #reasonWrittenMs = new Map<string, number>();
  /**
   * The targets that pass for all their agents and in the catalog. No timer runs for such a target, so it is
   * compared again only when the state or a result has changed, which changes `inputs`.
   */
  #passing = { inputs: '', rows: new Set<AppliedRow>() };

  constructor(leader: Leader, reports: Reports, uplink: Uplink) {
    this.#leader = leader;
    this.#uplink = uplink;
    this.#reports = reports;
  }

  /**
   * Compares the agents' results with the catalog, and appends the necessary catalog changes to `updates`.
   * `rows` must contain the definitions of all targets (hosts or URLs without an agent) and cron jobs.
   */
  *compare(rows: readonly AppliedRow[], nowMs: number, updates: TargetUpdate[]): Work<void> {
    for (const [name, { untilMs }] of this.#lost) if (untilMs <= nowMs) this.#lost.delete(name);
    const pauseMs = Math.max(reasonMsMin, reasonMsEach * this.#reasonWrittenMs.size);
    for (const [key, writtenMs] of this.#reasonWrittenMs)
      if (nowMs - writtenMs >= pauseMs) this.#reasonWrittenMs.delete(key);
    [this.#votersBefore, this.#voters] = [this.#voters, new Map()];
    const before = this.#since;
    const since = new Map<string, number>();
    const lastedMs = (key: string) => nowMs - since.set(key, before.get(key) ?? nowMs).get(key)!;
    const inputs = `${this.#leader.state().index} ${this.#reports.resultChanges}`;
    if (inputs !== this.#passing.inputs) this.#passing = { inputs, rows: new Set() };
    yield* forEachSliced(rows, (row) => {
      if (row.kind === 'targets' && !this.#passing.rows.has(row)) {
        const { length } = updates;
        this.#compareTarget(row, nowMs, lastedMs, updates);
        if (updates.length === length && this.#passesEverywhere(row)) this.#passing.rows.add(row);
      }
      this.#compareName(row, updates);
    });
    this.#since = since;
  }

  /**
   * Call this just before a target (a host or URL to check) loses agents that cannot be replaced. For the
   * next `restartMs`, its majority is still computed from the old number of agents, in case the lost agents
   * are only restarting.
   */
  noteLoss(name: string, nowMs: number): void {
    const { catalog } = this.#leader.state();
    const [assigned, known] = [this.#agents({ name }), this.#lost.get(name)];
    this.#lost.set(name, {
      nodes: assigned,
      agents: Math.max(assigned.length, known?.agents ?? 0),
      untilMs: nowMs + restartMs,
      hasFailedLink: known?.hasFailedLink || assigned.some((node) => isOutOfReach(catalog.node(node))),
    });
  }

  isWaiting(row: AppliedRow, { checks }: Target): boolean {
    return checks.some(({ definition }) => this.#majority(row, definition.id, 'pending').isWaiting);
  }

  describe(row: AppliedRow): ApiTarget {
    const checks = this.#ownChecks(row).map(({ id, status }) => ({
      CheckID: id,
      Status: status,
      Agents: this.#views(row, id).map(viewJson),
    }));
    return { Name: row.name, Checks: checks };
  }

  #compareTarget(
    row: AppliedRow,
    nowMs: number,
    lastedMs: (key: string) => number,
    updates: TargetUpdate[],
  ): void {
    const { name, revision } = row;
    const { catalog, applied } = this.#leader.state();
    // Skip this definition if a `rollcall apply` has replaced it since the comparison began.
    if (applied.targets.get(name) !== row) return;
    const update = (check: Check, views: readonly AgentView[] | null) => {
      const evidence = views && { Agents: views.map(viewJson) };
      const hasAnswered = check.status === 'critical' ? this.#answers(row, check.check)[0] : undefined;
      const answer = hasAnswered !== undefined && { hasAnswered };
      const prediction = check.status === 'critical' &&
        this.#predicts(row, check.check) && { isPrediction: true };
      updates.push({ target: name, revision, ...check, ...answer, ...prediction, evidence });
    };
    const target = parsedOrNull('targets', row);
    const { disagreement } = builtInChecks;
    const warning = catalog.check(name, disagreement.id);
    const warned = warning && resultCauseOf(warning, { isTie: true });
    const warnedVotes = (id: string) =>
      warned?.kind === 'tie' ? warned.ties.find(({ check }) => check === id)?.votes : undefined;
    const isWarnedOf = (id: string) => warnedVotes(id) !== undefined;
    const ties: string[] = [];
    let isOutdated = false;
    for (const check of this.#ownChecks(row)) {
      const { id, status: current } = check;
      const definition = target?.checks.find((each) => each.definition.id === id)?.definition;
      this.#noteAwaited(row, check, definition, nowMs);
      const prefersBetter = this.#noteVoters(row, check);
      const { status, isChecked, isWaiting, ...majority } = this.#majority(row, id, current, prefersBetter);
      // If half of the agents see a failure, treat that as a tie, whether the other agents disagree or have
      // no result.
      const isTie = majority.isTie || majority.isHalfWorse;
      const limitMs = intervalsMax * (definition?.intervalMs || cronIntervalMs);
      // The vote of a stopped agent is missing only until the others may decide alone.
      const hasStopped = this.#lost.get(name)?.nodes.some((node) => catalog.node(node)?.state !== 'alive');
      const isLongTie = isTie && lastedMs(`tie ${name}/${id}`) >= limitMs && !hasStopped;
      if (isLongTie || (isWarnedOf(id) && (isTie || isWaiting))) ties.push(id);
      else isOutdated ||= isWarnedOf(id);
      // The title of the warning says which agent sees what.
      if (isLongTie && !isWaiting) isOutdated ||= !isSameVotes(warnedVotes(id) ?? [], this.#views(row, id));
      const { doubt, isTesting } = this.#isSilent(row, check, status)
        ? this.#uplink.doubtAbout(row, check)
        : {};
      if (isTesting) {
        // The first message must already say whether our own connection may be the cause.
      } else if (status !== current) {
        const views = this.#views(row, id);
        const change = this.#reports.changeTo(status, this.#results(row, id), this.#leader.clock.nowMs());
        update({ check: id, status, ...resultOf(status, views, doubt), ...(change && { change }) }, views);
      } else {
        let result = isChecked && !isWaiting ? this.#newerResult(row, check, doubt) : undefined;
        if (result === undefined || result.output === check.output)
          result = this.#withCurrentReason(row, check, doubt, nowMs);
        if (result !== undefined || this.#hasOtherAnswer(row, check, nowMs))
          update({ check: id, status, ...(result ?? { output: check.output, ...causeFields(check) }) }, null);
      }
      if (isChecked || isTie || current === 'stale') continue;
      const uncheckedMs = Math.min(uncheckedMsMax, Math.max(uncheckedMsMin, limitMs));
      const unreportedMs = lastedMs(`unreported ${name}/${id}`);
      const waitMs = this.#remoteWaitMs(row);
      const isTimeUp =
        (waitMs > 0 ? unreportedMs - waitMs : lastedMs(`unchecked ${name}/${id}`)) >= uncheckedMs;
      const isInDoubt = doubt !== undefined && this.#uplink.doubtedMs >= uncheckedMsInDoubt;
      if (!isTimeUp && !isInDoubt && !this.#isCutOff(row)) continue;
      const views = this.#views(row, id);
      const state = this.#leader.state();
      const leftOut =
        target?.hasSecret && views.length === 0 ? withheldText(state, target, agentNodes(state)) : '';
      const hosts = views.length === 0 && target?.select.node.join(', ');
      const reason = leftOut || (hosts ? `It may be checked only from ${hosts} (from.select.node).` : '');
      const output = target === null ? unreadableText(row) : `${uncheckedText(views)}\n${reason}`.trim();
      update({ check: id, status: 'stale', ...withDoubt({ output, votes: votesIn(views) }, doubt) }, views);
    }
    if (ties.length > 0 && (isOutdated || !ties.every(isWarnedOf))) {
      const output = ties.map((id) => tieText(id, this.#views(row, id))).join('\n');
      const tied = ties.map((check) => tieOf(check, this.#views(row, check)));
      const resultCause = { kind: 'tie', ties: tied } as const;
      update({ check: disagreement.id, status: 'warning', output, resultCause }, this.#views(row, ties[0]!));
    } else if (warning !== undefined && ties.length === 0)
      update({ check: disagreement.id, status: '', output: '' }, null);
  }

  /**
   * Whether the agents get no answer. A host without a route or a name server cannot even try, and reports
   * that it refuses the check.
   */
  #isSilent(row: AppliedRow, check: CheckRow, status: string): boolean {
    const results = this.#results(row, check.id);
    if (status !== 'critical')
      return results.length > 0 && results.every((each) => each?.status === 'refused');
    const answers = this.#answers(row, check.id);
    return answers.length === 0 ? !check.hasAnswered : !answers.includes(true);
  }

  #passesEverywhere(row: AppliedRow): boolean {
    const passes = (result: { status: string } | undefined) => result?.status === 'passing';
    return (
      this.#agents(row).length > 0 &&
      !this.#lost.has(row.name) &&
      this.#ownChecks(row).every((check) => passes(check) && this.#results(row, check.id).every(passes))
    );
  }

  /** Returns whether a tie may improve the status of this check; see `Voters`. */
  #noteVoters(row: AppliedRow, { id, status }: CheckRow): boolean {
    // The agents of a stale check return one by one, so the first two may be no fair sample.
    if (status === 'passing' || status === 'stale') return false;
    const key = targetCheckId(row.name, id);
    const known = this.#votersBefore.get(key);
    const voters = known?.status === status ? known : new Voters(status);
    this.#voters.set(key, voters);
    return voters.note(this.#agents(row), this.#results(row, id));
  }

  /**
   * Updates how long the leader has waited for a usable result from each agent that is assigned to this
   * check.
   */
  #noteAwaited(
    row: AppliedRow,
    { id, status }: CheckRow,
    definition: CheckDefinition | undefined,
    nowMs: number,
  ): void {
    const agents = this.#agents(row);
    const results = this.#results(row, id);
    const usable = results.filter((result) => isUsable(result, status)).length;
    const expected = Math.max(1, agents.length, this.#lost.get(row.name)?.agents ?? 0);
    // Stop timing the wait for missing results when all results are usable, or when the check is stale and
    // has no usable result at all. In the second case waiting cannot hide a failure, and agents that start
    // reporting again should get the full waiting time.
    if (usable === expected || (usable === 0 && status === 'stale')) {
      this.#awaited.get(row)?.delete(id);
      return;
    }
    const ofTarget = this.#awaited.getOrInsertComputed(row, () => new Map());
    const awaited = ofTarget.getOrInsertComputed(id, () => new AwaitedAgents(this.#leader.clock, definition));
    for (const [at, node] of agents.entries()) awaited.note(node, results[at], status, nowMs);
  }

  /**
   * Returns a new result for a check whose status has not changed. Normally the output of the last status
   * change stays, because otherwise every new response time would cause a Raft write. The output is
   * replaced only if it has become wrong: the check's definition has changed, or the output of a failing
   * check lists statuses that the agents no longer report.
   */
  #newerResult(row: AppliedRow, check: CheckRow, doubt: UplinkDoubt | undefined): Result | undefined {
    const { id, status, modifyIndex } = check;
    const isOfOldDefinition = modifyIndex <= row.revision;
    if (status === 'passing' && !isOfOldDefinition) return undefined;
    const views = this.#views(row, id);
    const isSame = isSameVotes(votesOf(check), views);
    if (status === 'pending' || status === 'stale')
      return isSame ? undefined : { output: tieText(id, views), votes: votesIn(views) };
    return isSame && !isOfOldDefinition ? undefined : resultOf(status, views, doubt);
  }

  /**
   * Returns the result for a failing check of a target, updated to the reason that its agents report now. For
   * example, a refused connection may have turned into a timeout. Returns undefined if an agent still reports
   * the stored reason, or if the reason was updated too recently. A new `doubt` does not wait, because it
   * decides how the time counts.
   */
  #withCurrentReason(
    row: AppliedRow,
    check: CheckRow,
    doubt: UplinkDoubt | undefined,
    nowMs: number,
  ): Result | undefined {
    const { id, status, output } = check;
    if (status === 'passing' || status === 'pending') return undefined;
    const key = targetCheckId(row.name, id);
    const isSameDoubt = doubt === ruleOf(this.#leader.state(), storedDoubtOf)(check);
    if (isSameDoubt && this.#reasonWrittenMs.has(key)) return undefined;
    const views = this.#views(row, id);
    let current: Result | undefined;
    if (status === 'stale') {
      if (views.length > 0 && views.every((view) => ['refused', 'failed', 'left'].includes(view.status)))
        current = withDoubt({ output: uncheckedText(views), votes: votesIn(views) }, doubt);
    } else {
      const agreeing = views.filter((view) => view.status === status);
      const isStored = (view: AgentView) =>
        withVotes(withDoubt(view, doubt).output, status, votesOf(check)) === output;
      if (agreeing.length > 0 && !agreeing.some(isStored)) current = resultOf(status, views, doubt);
    }
    if (current === undefined || current.output === output) return undefined;
    this.#reasonWrittenMs.set(key, nowMs);
    return current;
  }

  /**
   * Returns whether the target has answered, for each agent that finds the check critical. The first is the
   * agent whose output is stored.
   */
  #answers(row: AppliedRow, check: string): Array<boolean | undefined> {
    return this.#results(row, check).flatMap((result) =>
      result?.status === 'critical' ? [result.hasAnswered] : [],
    );
  }

  /** Whether all agents that find the check critical only predict a failure. */
  #predicts(row: AppliedRow, check: string): boolean {
    const critical = this.#results(row, check).filter((result) => result?.status === 'critical');
    return critical.length > 0 && critical.every((each) => each?.isPrediction);
  }

  /** The answer can change without the output, as with `discard_check_output`. It counts as a new reason. */
  #hasOtherAnswer(
    row: AppliedRow,
    { id, status, hasAnswered, isPrediction = false }: CheckRow,
    nowMs: number,
  ): boolean {
    const key = targetCheckId(row.name, id);
    const answers = status === 'critical' && !this.#reasonWrittenMs.has(key) ? this.#answers(row, id) : [];
    if (answers.length === 0 || (answers.includes(hasAnswered) && isPrediction === this.#predicts(row, id)))
      return false;
    this.#reasonWrittenMs.set(key, nowMs);
    return true;
  }

  /**
   * Adds or removes a warning that an agent has the same node name as this cron job or target (a host or URL
   * that other agents check). The servers refuse such an agent, and without the warning only that agent's log
   * would show it.
   */
  #compareName({ name, revision }: AppliedRow, updates: TargetUpdate[]): void {
    const { enrollment, gossip, state } = this.#leader;
    const { id } = builtInChecks.nameConflict;
    const member = gossip.member(name);
    const mayBeAgent =
      !enrollment || enrollment.allowGossipMembers === true || state().enrolledNodes.has(name);
    const isConflict = mayBeAgent && member !== undefined && isReachable(member);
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

  #ownChecks({ name }: AppliedRow) {
    return this.#leader
      .state()
      .catalog.checksOf(name)
      .filter(({ id }) => !isReservedCheckId(id));
  }

  #agents({ name }: Pick<AppliedRow, 'name'>): readonly string[] {
    return this.#leader.state().targetAgents.get(name) ?? [];
  }

  /**
   * Returns how long to wait if the target has only remote agents, and none has reported to this leader yet;
   * otherwise 0. Their link may be down, and the target must not become stale before their site fails. The
   * wait needs a limit, because an agent that asks for its work but never reports is expected again and
   * again.
   */
  #remoteWaitMs(row: AppliedRow): number {
    const { catalog } = this.#leader.state();
    const agents = this.#agents(row);
    if (!agents.every((node) => catalog.node(node)?.remote && this.#reports.isExpected(node))) return 0;
    return Math.max(0, ...agents.map((node) => reportTimeoutMs(catalog.node(node))));
  }

  /**
   * Whether all agents of the target have failed with their link. They have been silent for long, and no
   * agent can take over.
   */
  #isCutOff(row: AppliedRow): boolean {
    const { catalog } = this.#leader.state();
    const agents = this.#agents(row);
    return agents.length > 0 && agents.every((node) => catalog.node(node)?.failedWith !== undefined);
  }

  #results(row: AppliedRow, check: string) {
    return this.#reports.countedResults(this.#agents(row), row.name, check, row.revision);
  }

  #majority(row: AppliedRow, check: string, current: string, prefersBetter = false): Majority {
    const awaited = this.#awaited.get(row)?.get(check);
    const results = this.#results(row, check);
    const reported =
      awaited === undefined
        ? results
        : this.#agents(row).map((node, at) => awaited.counted(node, results[at]));
    const majority = majorityOf(current, reported, prefersBetter);
    const loss = this.#lost.get(row.name);
    const lost = (loss?.agents ?? 0) - reported.length;
    if (lost <= 0 || majority.status === current) return majority;
    // When a link returns, a target must not stay stale for hosts that may never return.
    if (loss?.hasFailedLink && current === 'stale') return majority;
    // Compute the status again as if the agents that were just lost had not voted yet, so that the remaining
    // agents cannot decide alone. Keep the original `isTie`, so that a tie among the remaining agents is
    // timed from when it began.
    const { status, isHalfWorse } = majorityOf(current, [...reported, ...Array<undefined>(lost)]);
    return { ...majority, status, isHalfWorse, isWaiting: majority.isWaiting || status === current };
  }

  #views(row: AppliedRow, check: string): AgentView[] {
    const results = this.#results(row, check);
    return this.#agents(row).map((node, at) => {
      const state = this.#leader.state().catalog.node(node)?.state ?? 'left';
      const { status = state === 'alive' ? 'pending' : state, output = '', resultCause } = results[at] ?? {};
      return { node, status, output, resultCause };
    });
  }
}

function uncheckedText(views: readonly AgentView[]): string {
  const reason =
    views.length === 0
      ? 'no agent that may run this check is running and in contact with the servers'
      : `none of its agents has a result (${summaryOf(views)})`;
  const { output = '' } = views.find(({ status }) => status === 'refused') ?? {};
  return `The status is unknown: ${reason}.\n${output}`.trim();
}

function worstOf(views: readonly AgentView[]): AgentView | undefined {
  return (
    views.find(({ status }) => status === 'critical') ?? views.find(({ status }) => status === 'warning')
  );
}

function tieOf(check: string, views: readonly AgentView[]) {
  const cause = worstOf(views)?.resultCause;
  return { check, votes: votesIn(views), ...(cause && { cause }) };
}

function tieText(check: string, views: readonly AgentView[]): string {
  const { output = '' } = worstOf(views) ?? {};
  return `The agents disagree about the check ${check}, so it keeps its status: ${summaryOf(views)}.\n${output}`.trim();
}

function resultOf(status: string, views: readonly AgentView[], doubt: UplinkDoubt | undefined): Result {
  const output = outputOf(
    status,
    views.map((view) => withDoubt(view, doubt)),
  );
  if (status === 'passing') return { output };
  const resultCause = views.find((view) => view.status === status)?.resultCause;
  return { output, votes: votesIn(views), ...(resultCause && { resultCause }), ...causeOfDoubt(doubt) };
}

function withDoubt<Part extends Pick<Result, 'output'>>(part: Part, doubt: UplinkDoubt | undefined): Part {
  if (doubt === undefined) return part;
  return { ...part, output: `${part.output.trimEnd()}\n${uplinkLines[doubt]}`, ...causeOfDoubt(doubt) };
}

function causeOfDoubt(doubt: UplinkDoubt | undefined): Pick<Result, 'resultCause'> {
  return doubt === undefined ? {} : { resultCause: { kind: 'uplink', doubt } };
}

function votesIn(views: readonly AgentView[]): Votes {
  return views.map(({ node, status }) => ({ node, status }));
}

function isSameVotes(a: Votes, b: Votes): boolean {
  return (
    a.length === b.length &&
    a.every(({ node, status }, at) => node === b[at]!.node && status === b[at]!.status)
  );
}

function viewJson({ node, status, output }: AgentView) {
  return { Node: node, Status: status, Output: output };
}
