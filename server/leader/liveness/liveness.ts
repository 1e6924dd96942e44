/**
 * The leader's task that keeps the catalog right about which nodes are alive. It collects the facts about
 * each node in doubt, asks `rules.ts` what to do, and does that. It compares all nodes with gossip at the
 * start of the term and then every minute, so that a change during an election is not lost. `remote/` judges
 * the hosts that do not gossip.
 */

import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import type { NodeProbe, Observation, ParamsOf } from '../../../proto/rpc/rpc.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { every, idleWhile, onAbort } from '../../../proto/runtime/tasks/tasks.ts';
import { builtInChecks } from '../../../proto/schema/built-in-checks.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import type { RunReport } from '../../../proto/schema/rpc/liveness.ts';
import type { GossipChange } from '../../gossip-view.ts';
import { isEnrolledAgent } from '../../state/catalog/verified-address.ts';
import { reportTransitMs } from '../../state/fsm/catalog/node-exits.ts';
import { lastChangeWallMs } from '../../state/fsm/cluster/clock.ts';
import type { Body, CommandBody } from '../../state/fsm/command.ts';
import { siteMaintenanceReason } from '../../state/fsm/silences/maintenance.ts';
import { siteOf } from '../../state/fsm/site-members.ts';
import { mayStateDurations } from '../../state/fsm/unconfirmed-stop.ts';
import { admitName } from './admit.ts';
import { ClientReports } from './client-reports.ts';
import { ClosedPorts } from './closed-ports.ts';
import type { LivenessContext } from './context.ts';
import { absenceCommand, explainReturn, unseenReturnWallMs } from './downtimes.ts';
import { type Facts, lastCallMs, needsOwnAgent } from './facts.ts';
import { NodeTracker } from './node-tracker.ts';
import { aged, isOwnLeave, observationOf } from './observation.ts';
import { PingRounds } from './ping-rounds.ts';
import { Reachability } from './reachability.ts';
import type { RemoteLiveness } from './remote/remote-liveness.ts';
import { decide, isReplaced } from './rules.ts';
import { estimateSilence } from './unseen-exits.ts';
import { verify } from './verify.ts';

const defaults = { reconnectTimeoutMs: 72 * 60 * 60 * 1000, compareIntervalMs: 60_000 };
/**
 * How long the leader waits before it repeats a rejected Raft proposal, or a gossip query for nodes that are
 * not in its member list.
 */
const retryMs = 2_000;
const nodesPerQuery = 64;
/** Maximum number of observations that one call of `liveness.observe` accepts. */
const observationsPerCall = 100;
/**
 * Maximum number of nodes that the servers ping at the same time. Each ping may need a TCP connection on
 * every server.
 */
const verificationsMax = 160;
/**
 * A node that has answered a server within this time counts as running, so a failed ping to the node is
 * blamed on the network.
 */
const runningMs = 4_000;
/**
 * How long the leader delays the event of a return until the agent has said why it was gone, and how often
 * the leader asks. A starting agent often answers pings a moment before it has connected to a server and can
 * be asked.
 */
const reasonWaitMs = 5_000;
const reasonRetryMs = 100;

export class Liveness {
  readonly #context: LivenessContext;
  readonly #newTracker: Notifier;
  readonly #signal: AbortSignal;
  readonly #sinceMs: number;
  readonly #closedPorts: ClosedPorts;
  readonly #reachability: Reachability;
  readonly #pingRounds: PingRounds;
  readonly #clientReports: ClientReports;
  /** The nodes whose state in the catalog may be wrong, by name. */
  readonly #trackers = new Map<string, NodeTracker>();
  /** The names of the failed nodes for which this leader has logged the probe results of an agent. */
  readonly #withEvidence = new Set<string>();
  /**
   * The names of the nodes that wait to be pinged, because `verificationsMax` nodes are being pinged already.
   */
  readonly #queued = { urgent: new Set<string>(), other: new Set<string>() };
  #verifications = 0;
  #isUrgentTurn = false;

  /** Runs until `signal` aborts at the end of the term. */
  constructor(context: LivenessContext, signal: AbortSignal) {
    const { clock, gossip, limits } = context;
    this.#context = context;
    this.#newTracker = new Notifier(context.clock);
    this.#signal = signal;
    this.#sinceMs = clock.nowMs();
    this.#closedPorts = new ClosedPorts(context, signal);
    this.#reachability = new Reachability(context, this.#closedPorts, signal);
    this.#pingRounds = new PingRounds(context, (node) => {
      this.#tracker(node).hasMissedPing = true;
      this.#consider(node);
    });
    if (context.enrollment) void this.#pingRounds.run(signal);
    this.#clientReports = new ClientReports(context);
    const unsubscribe = gossip.onChange((change) => this.#onChange(change));
    onAbort(signal, () => {
      unsubscribe();
      void this.#handOverLeaves();
      for (const [node, tracker] of this.#trackers) this.#forget(node, tracker);
    });
    void this.compare();
    const intervalMs = limits.compareIntervalMs ?? defaults.compareIntervalMs;
    void every({ clock, signal, intervalMs }, () => this.compare());
    const idle = idleWhile(() => this.#trackers.size === 0, this.#newTracker.subscribe);
    void every({ clock, signal, intervalMs: retryMs, firstMs: 0, idle }, () => this.#queryUnknown());
  }

  /**
   * Takes what an agent has observed about other nodes, and verifies each node that the catalog may have
   * wrong.
   */
  observe(observations: readonly Observation[]): void {
    for (const observation of observations) this.#observe(observation);
  }

  /** Does the same for a client agent in a cluster with access control, whose reports count only in part. */
  observeFromClient(observations: readonly Observation[]): void {
    this.observe(observations.flatMap((each) => this.#clientReports.admit(each) ?? []));
  }

  /**
   * Takes the times in which an agent did not run, and returns the commands that log those that the event log
   * lacks. Throws BUSY if the leader cannot compare them yet. The agent then repeats its report.
   */
  missingAbsences(
    { node, nodeId, gaps, leaderWallMs }: ParamsOf<'liveness.reportGaps'>,
    remote?: Pick<RemoteLiveness, 'contactBeforeWallMs'> | null,
  ): CommandBody[] {
    const { clock, state, isElectionLogged } = this.#context;
    const row = state().catalog.node(node);
    if (row?.id !== nodeId || row.state !== 'alive' || !isElectionLogged())
      throw new ExpectedError('BUSY', `the leader has not yet seen that ${node} is alive`);
    if (!mayStateDurations(state(), clock.wallMs()))
      throw new ExpectedError('BUSY', 'the servers have just booted, and their clock may still be corrected');
    // The downtimes are dated by their ages. After a delay or a step of the clock, a logged downtime would
    // not be recognized, and be logged again.
    if (leaderWallMs !== undefined && Math.abs(clock.wallMs() - leaderWallMs) > reportTransitMs)
      throw new ExpectedError('BUSY', 'the report of the agent has taken too long to reach the leader');
    return gaps.flatMap(
      (downtime) =>
        absenceCommand(
          state(),
          row,
          downtime,
          clock.wallMs(),
          remote?.contactBeforeWallMs(node, downtime.untilAgoMs),
        ) ?? [],
    );
  }

  /**
   * Marks a node as alive because its agent has called with the right to this name and id. Resolves when the
   * leader has logged the return or has to wait, so that the events of the checks come after the return in
   * the log. Rejects with BUSY if the agent is not in the catalog yet, and has just left. `accessorId` names
   * the token of the call; the default '' is for a caller that needs none.
   */
  async ensureNode(
    { node, nodeId, address, settings }: Pick<AgentIdentity, 'node' | 'nodeId' | 'address' | 'settings'>,
    accessorId = '',
  ): Promise<void> {
    const { gossip, state } = this.#context;
    await admitName(this.#context, node, accessorId);
    const row = state().catalog.node(node);
    if (row?.id === nodeId && row.state === 'alive') return;
    const tracker = this.#tracker(node);
    tracker.noteCall(nodeId);
    await new Promise<void>((resolve) => {
      tracker.onSettled.push(resolve);
      this.#consider(node);
    });
    // A delayed call of an agent that has already stopped would add the node as alive, and the node would
    // then be logged as failed.
    if (state().catalog.node(node)?.id === nodeId || !this.#hasJustLeft(node, nodeId)) return;
    // A forged leave must not keep an enrolled host out of the catalog.
    const port = settings?.gossipPort;
    if (port === undefined || (await gossip.ping(node, { host: address, port })) !== 'answered')
      throw new ExpectedError('BUSY', `${node} has left, and gossip does not report it as alive yet`);
  }

  #hasJustLeft(node: string, nodeId: string): boolean {
    const { clock, gossip } = this.#context;
    const member = gossip.member(node);
    return (
      member?.id === nodeId && member.state === 'left' && clock.wallMs() - member.sinceWallMs < lastCallMs
    );
  }

  /**
   * At the end of the term, passes on the leaves that agents have announced to this leader and that are not
   * logged yet. These agents have exited and cannot tell the next leader. If gossip is blocked, the next
   * leader would log their stops as failures.
   */
  async #handOverLeaves(): Promise<void> {
    const { name, state, reportToLeader } = this.#context;
    const leaves = [...this.#trackers]
      .filter(([node]) => node !== name && state().catalog.node(node)?.state === 'alive')
      .flatMap(([, tracker]) => tracker.facts(name).observations.filter(isOwnLeave))
      .slice(0, observationsPerCall)
      .map((leave) => ({ ...leave, fromAgoMs: Math.round(leave.fromAgoMs) }));
    if (leaves.length === 0) return;
    // This method is called while Raft changes the role of this server. Wait for the change, so that the
    // report goes to the next leader.
    await Promise.resolve();
    await reportToLeader(leaves).catch((error: unknown) => {
      if (!isExpected(error)) throw error;
    });
  }

  #observe(observation: Observation): void {
    const { node, nodeId, observer, state } = observation;
    if (this.#context.state().catalog.node(node)?.id !== nodeId) return;
    if (state === 'unreachable') {
      this.#reachability.noteFailure(observer, node, this.#isRunning(node));
      return;
    }
    this.#tracker(node).noteObservation(observation);
    this.#consider(node);
  }

  #onChange({ member, evidence }: GossipChange): void {
    const { clock, name } = this.#context;
    const tracker = this.#tracker(member.name);
    tracker.noteMemberChange();
    // The tag with an exit reason speaks for the node itself, and would replace the report of an enrolled
    // agent that it leaves.
    if (evidence !== null && !(this.#context.enrollment && member.exitReason !== undefined))
      tracker.noteObservation({ ...observationOf(member, name, clock.wallMs()), evidence });
    this.#consider(member.name);
  }

  /**
   * Compares every node in the catalog with gossip, in time slices. Call this method when rows have changed
   * without gossip, as in a restore.
   */
  compare(): Promise<void> {
    return runSliced(this.#context.clock, this.#compareAll());
  }

  *#compareAll(): Work<void> {
    const { gossip, state } = this.#context;
    const names = new Set<string>();
    yield* forEachSliced(gossip.members(), ({ name }) => names.add(name));
    yield* forEachSliced(state().catalog.names(), (name) => names.add(name));
    yield* forEachSliced(names, (name) => this.#consider(name));
    yield* forEachSliced(this.#withEvidence, (name) => {
      const isKnown = gossip.member(name) !== undefined || state().catalog.node(name) !== undefined;
      if (!isKnown) this.#withEvidence.delete(name);
    });
  }

  /**
   * Asks other members about nodes that are alive in the catalog and unknown to gossip. Gossip does not tell
   * a server who failed or left before that server started.
   */
  async #queryUnknown(): Promise<void> {
    const { clock, gossip, state } = this.#context;
    const inTurn = [...this.#trackers]
      .filter(([node]) => gossip.member(node) === undefined && state().catalog.node(node)?.state === 'alive')
      .sort(([, a], [, b]) => a.queries - b.queries)
      .slice(0, nodesPerQuery);
    if (inTurn.length === 0) return;
    for (const [, tracker] of inTurn) tracker.queries += 1;
    const askedMs = clock.nowMs();
    const observations = await gossip.ask(inTurn.map(([node]) => node));
    // Members answer at once, but the query ends only at its timeout.
    for (const observation of observations)
      this.#trackers.get(observation.node)?.noteObservation(aged(observation, clock.nowMs() - askedMs));
    for (const [node] of inTurn) this.#consider(node);
  }

  #consider(node: string): void {
    this.#closedPorts.consider(node);
    const tracker = this.#tracker(node);
    if (tracker.isWriting) return;
    tracker.timer?.cancel();
    const facts = this.#facts(node, tracker);
    const decision = decide(facts);
    if (decision.action === 'none' || this.#signal.aborted) this.#forget(node, tracker);
    else if (decision.action === 'write') void this.#write(node, tracker, decision.command, facts);
    else if (decision.action === 'verify') void this.#verify(facts.row!, tracker, decision.isUrgent);
    else {
      tracker.timer = this.#context.clock.after(Math.ceil(decision.waitMs), () => this.#consider(node));
      if (!tracker.isVerifying) settle(tracker);
    }
  }

  #facts(node: string, tracker: NodeTracker): Facts {
    const { clock, gossip, state, name, hasAccessControl, enrollment, datacenter } = this.#context;
    const { catalog, revokedNames, absentNodes, enrolledNodes } = state();
    const wallMs = clock.wallMs();
    const row = catalog.node(node);
    const member = gossip.member(node);
    const tracked = tracker.facts(name);
    tracker.isHardToReach ||= catalog.check(node, builtInChecks.reachability.id) !== undefined;
    const own = member === undefined ? [] : [observationOf(member, name, wallMs)];
    const rowAgoMs = wallMs - lastChangeWallMs(state(), catalog.check(node, serfHealth));
    return {
      ...tracked,
      observations: [...own, ...tracked.observations],
      row,
      member,
      idOwner: member && catalog.nodeById(member.id),
      // The age comes from the check `serfHealth`. It is unknown if the node has left and lost that check, or
      // if the clock of an earlier leader was ahead.
      rowAgoMs: rowAgoMs > -1 ? rowAgoMs : Number.POSITIVE_INFINITY,
      leadingMs: clock.nowMs() - this.#sinceMs,
      isExpired: row !== undefined && this.#isExpired(row),
      isRevoked: revokedNames.has(node),
      isExpectedBack: absentNodes.get(node)?.hadJournal === true,
      hasEvidence: this.#withEvidence.has(node),
      reachedAgoMs: Math.min(tracked.reachedAgoMs, this.#pingRounds.answeredAgoMs(node)),
      needsCallToJoin:
        Boolean(enrollment) && node !== name && (!enrollment?.allowGossipMembers || enrolledNodes.has(node)),
      isAfterRestart: this.#context.isAfterRestart(),
      isHardToReach: tracker.isHardToReach,
      isSelf: node === name,
      estimate: row && member?.id !== row.id ? estimateSilence(state(), row, wallMs) : undefined,
      hasAccessControl,
      datacenter,
      wallMs,
    };
  }

  #isExpired({ name, id, life }: NodeRow): boolean {
    const { clusterMs, limits, state } = this.#context;
    const { nodeExits, outages, servers } = state();
    const exit = nodeExits.get(name);
    // No node is removed while many hosts are down at once (an outage), because most of them return when the
    // outage ends.
    if (exit?.life !== life || servers.has(id) || outages.size > 0) return false;
    // The hosts of a shop that is closed for a holiday return too.
    if (siteMaintenanceReason(state(), siteOf(state(), name)) !== undefined) return false;
    return clusterMs() - exit.clusterMs >= (limits.reconnectTimeoutMs ?? defaults.reconnectTimeoutMs);
  }

  #isRunning(node: string): boolean {
    const { gossip, name } = this.#context;
    const reachedAgoMs = this.#trackers.get(node)?.facts(name).reachedAgoMs ?? runningMs;
    return reachedAgoMs < runningMs || gossip.member(node)?.state === 'alive';
  }

  async #verify(row: NodeRow, tracker: NodeTracker, isUrgent: boolean): Promise<void> {
    if (tracker.isVerifying) return;
    const { name: node, life, state } = row;
    if (this.#verifications >= verificationsMax) {
      this.#queued[isUrgent ? 'urgent' : 'other'].add(node);
      return;
    }
    this.#verifications += 1;
    tracker.isVerifying = true;
    const end = tracker.beginVerification();
    const onAnswer = ({ server, result }: NodeProbe) => {
      if (result === 'answered') this.#reachability.noteSuccess(server, node);
      else this.#reachability.noteFailure(server, node, this.#isRunning(node));
    };
    const verification = await verify(this.#context, row, onAnswer, this.#isAddressTaken(row, tracker));
    if (verification.outcome === 'reached' && state !== 'alive') await this.#callAgent(row, tracker);
    this.#verifications -= 1;
    tracker.isVerifying = false;
    const current = this.#context.state().catalog.node(node);
    if (current?.life === life && current.state === state) end(verification);
    this.#startQueued();
    this.#consider(node);
    if (!tracker.isWriting && !tracker.isVerifying) settle(tracker);
  }

  #isAddressTaken(row: NodeRow, tracker: NodeTracker): boolean {
    const { gossip, name } = this.#context;
    if (!isEnrolledAgent(row)) return false;
    const member = gossip.member(row.name);
    return (
      member?.host === row.address && isReplaced({ row, member, callerId: tracker.facts(name).callerId })
    );
  }

  /**
   * Makes sure that the real agent is back. Any member can answer a ping in the name of an absent node, but
   * only the node's agent can answer on a connection that has shown its token.
   */
  async #callAgent(row: NodeRow, tracker: NodeTracker): Promise<void> {
    const { hasAccessControl, name } = this.#context;
    if (!needsOwnAgent({ row, hasAccessControl }) || tracker.facts(name).callerId === row.id) return;
    if ((await this.#runHistory(row.name, row.id)) !== null) tracker.noteCall(row.id);
  }

  /**
   * Asks an agent for the times in which it did not run. Returns null if the agent does not answer, or sends
   * an invalid answer.
   */
  async #runHistory(node: string, nodeId: string): Promise<RunReport | null> {
    try {
      return await this.#context.runHistory(node, nodeId);
    } catch (error) {
      if (!isExpected(error)) throw error;
      return null;
    }
  }

  /**
   * Asks a returning agent why it was gone, and adds the reason to the command that logs the return. Returns
   * null if the agent has not answered and should be asked again.
   */
  async #withReason(command: Body<'node.alive'>, tracker: NodeTracker): Promise<CommandBody | null> {
    const { clock, gossip, state, isElectionLogged } = this.#context;
    const { node, nodeId } = command.identity;
    // Agents of Consul and Serf cannot be asked.
    if (gossip.member(node)?.isRollcall === false && !isEnrolledAgent(state().catalog.node(node)))
      return command;
    tracker.askedWhyMs ??= clock.nowMs();
    const report = await this.#runHistory(node, nodeId);
    if (report === null || !isElectionLogged())
      return clock.nowMs() - (tracker.askedWhyMs ?? 0) < reasonWaitMs ? null : command;
    const evidence = explainReturn(state(), node, report, clock.wallMs());
    if (evidence === null) return command;
    const observedWallMs = unseenReturnWallMs(state(), node, report, evidence, clock.wallMs());
    return { ...command, evidence: { ...evidence }, ...(observedWallMs !== undefined && { observedWallMs }) };
  }

  /** The two queues take turns, because false gossip can keep either queue full. */
  #startQueued(): void {
    const { urgent, other } = this.#queued;
    this.#isUrgentTurn = !this.#isUrgentTurn;
    for (const queue of this.#isUrgentTurn ? [urgent, other] : [other, urgent]) {
      for (const node of queue) {
        if (this.#verifications >= verificationsMax) return;
        queue.delete(node);
        this.#consider(node);
      }
    }
  }

  async #write(
    node: string,
    tracker: NodeTracker,
    decided: CommandBody,
    { observations }: Facts,
  ): Promise<void> {
    const { clock, logger, propose, state } = this.#context;
    tracker.isWriting = true;
    const end = tracker.beginWrite();
    const isReturn = decided.kind === 'node.alive' && state().nodeExits.get(node)?.current != null;
    const command = isReturn ? await this.#withReason(decided, tracker) : decided;
    if (command === null || this.#signal.aborted) {
      // The rules decide again before the leader asks the agent once more why it was gone, because the node
      // may be gone by then.
      await sleep(clock, reasonRetryMs, this.#signal);
      tracker.isWriting = false;
      return this.#consider(node);
    }
    try {
      await propose(command);
      end();
      const isOfAgent =
        'evidence' in command && observations.some(({ evidence }) => evidence === command.evidence);
      if (isOfAgent) this.#withEvidence.add(node);
      else this.#withEvidence.delete(node);
    } catch (error) {
      if (!isExpected(error)) throw error;
      // A proposal is rejected, for example, during a leadership transfer. The transfer may fail, so this
      // leader tries again.
      logger.debug(`cannot write the state of node ${node}: ${messageOf(error)}`, { command: command.kind });
      settle(tracker);
      await sleep(clock, retryMs, this.#signal);
    }
    tracker.isWriting = false;
    if (command.kind === 'node.alive') settle(tracker);
    this.#consider(node);
  }

  #tracker(node: string): NodeTracker {
    const tracker = this.#trackers.getOrInsertComputed(node, () => new NodeTracker(this.#context.clock));
    this.#newTracker.notify();
    return tracker;
  }

  #forget(node: string, tracker: NodeTracker): void {
    tracker.timer?.cancel();
    this.#trackers.delete(node);
    settle(tracker);
  }
}

function settle({ onSettled }: NodeTracker): void {
  for (const resolve of onSettled.splice(0)) resolve();
}
