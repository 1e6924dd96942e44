/**
 * Background tasks that run only on the leader. They start after an election (Consul's `establishLeadership`)
 * and stop when leadership is lost (`revokeLeadership`).
 */

import { setMaxListeners } from 'node:events';
import type { DefaultPolicy } from '../../proto/acl/authorizer.ts';
import { ExpectedError, isExpected, messageOf } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc/rpc.ts';
import type { Disk } from '../../proto/runtime/host.ts';
import { retryUntilDone } from '../../proto/runtime/tasks/tasks.ts';
import { isRemoteHost } from '../../proto/schema/catalog.ts';
import type { AgentIdentity } from '../../proto/schema/journal.ts';
import { storeBytesDefault } from '../../proto/schema/kv.ts';
import { type NodeLimits, nodeLimitsDefault } from '../../proto/schema/node-limits.ts';
import { commandLevels } from '../../proto/version.ts';
import { NotifyTask } from '../notify/leader-task.ts';
import type { Consensus } from '../raft/consensus/consensus.ts';
import { transferLeadership } from '../raft/consensus/transfer-leadership.ts';
import type { SoftState } from '../raft/core/ready.ts';
import type { SizeLimit } from '../state/fsm/catalog/size-limit.ts';
import type { Blocker } from '../state/fsm/catalog/turns.ts';
import { AgentMonitor } from './agent-monitor.ts';
import { storeChoices } from './applied/choice-plan.ts';
import { monitorCronJobs } from './applied/cron-jobs.ts';
import { Autopilot, type AutopilotLimits } from './autopilot.ts';
import { monitorClock } from './clock-monitor.ts';
import type { EnrollmentConfig, LeaderContext, LeaderTask, RetentionLimits } from './context.ts';
import { CursorLeases } from './cursor-leases.ts';
import { expireMaintenance } from './expire-maintenance.ts';
import { expireProblems } from './expire-problems.ts';
import { expirePruned } from './expire-pruned.ts';
import { expireRestarts } from './expire-restarts.ts';
import { finalizeAfterWait, finalizeNow, migrateOldData, refuseOldLeader } from './finalize-upgrade.ts';
import { storeFirstTimezone } from './first-timezone.ts';
import { followTimezone } from './follow-timezone.ts';
import { writeInitialEnrollment } from './initial-enrollment.ts';
import { createInitialToken } from './initial-token.ts';
import { createLinkKey } from './link-key.ts';
import { catchUpMs } from './liveness/commands.ts';
import { ConfirmedLeaves } from './liveness/confirmed-leaves.ts';
import type { LivenessContext, LivenessLimits } from './liveness/context.ts';
import { gossipPresence } from './liveness/gossip-presence.ts';
import { Liveness } from './liveness/liveness.ts';
import { RemoteLiveness } from './liveness/remote/remote-liveness.ts';
import { LostHistory } from './lost-history.ts';
import { monitorOutages } from './outage-monitor.ts';
import { RateLimits } from './rate-limits.ts';
import { recordLostEvents } from './record-lost-events.ts';
import { forgetRemovedNodes } from './removed-nodes.ts';
import { trimEvents } from './retention.ts';
import { type LeaderMonitor, startLeaderMonitor } from './self-monitoring/leader-monitor.ts';
import { SessionExpiry } from './session-expiry.ts';
import { SiteLeases } from './site-checks/leases.ts';
import { TargetMeasurements } from './targets/measurements.ts';
import { TargetMonitor } from './targets/monitor.ts';
import { ResponseTimes } from './targets/response-times.ts';

export interface LeaderTasksLimits {
  readonly liveness?: Partial<LivenessLimits>;
  readonly autopilot?: Partial<AutopilotLimits>;
  readonly retention?: Partial<RetentionLimits>;
  /** Size limit of the key/value store in bytes. Default 128 MiB. */
  readonly storeBytesMax?: number;
  readonly nodeLimits?: Partial<NodeLimits>;
  /** The ACL configuration. If it is null or missing, access control is off. */
  readonly acl?: ServerAclConfig | null;
  /** Null or missing unless the cluster was made with `rollcall init`. */
  readonly enrollment?: EnrollmentConfig | null;
}

export interface ServerAclConfig {
  readonly defaultPolicy: DefaultPolicy;
  /**
   * Secret of the initial management token, or null if that token is to be created with
   * `rollcall acl bootstrap`.
   */
  readonly initialManagement: string | null;
}

export interface LeaderTasksOptions
  extends Pick<
    LeaderContext,
    | 'id'
    | 'datacenter'
    | 'clock'
    | 'random'
    | 'logger'
    | 'gossip'
    | 'notify'
    | 'outside'
    | 'commandLevel'
    | 'halt'
    | 'timezone'
    | 'probeSelf'
    | 'rpc'
    | 'pingAgent'
    | 'initialEnrollment'
  > {
  readonly name: string;
  readonly consensus: Consensus;
  readonly localRpc: Rpc;
  readonly disk: Disk;
  /** The path of the data directory. */
  readonly folder: string;
  isConnected(server: string): boolean;
  /** See `HistoryGuard.mayHaveLostEntries`. */
  mayHaveLostEntries(): boolean;
}

/** The leader tasks that are plain functions. To add a task, add its function to this list. */
const tasks: readonly LeaderTask[] = [
  finalizeAfterWait,
  trimEvents,
  recordLostEvents,
  createLinkKey,
  storeFirstTimezone,
  followTimezone,
  storeChoices,
  monitorOutages,
  expireProblems,
  expireMaintenance,
  expireRestarts,
  expirePruned,
  forgetRemovedNodes,
  createInitialToken,
  writeInitialEnrollment,
];

/**
 * Starts the leader's tasks in each term in which this server is the leader. The tasks that RPC handlers need
 * to call are exposed as public fields.
 */
export class LeaderTasks {
  readonly agentMonitor: AgentMonitor;
  /** Also runs on a follower. Null unless the cluster is enrolled. */
  readonly confirmedLeaves: ConfirmedLeaves | null;
  readonly autopilot: Autopilot;
  readonly cursors: CursorLeases;
  readonly lostHistory: LostHistory;
  readonly notify: NotifyTask;
  readonly rateLimits: RateLimits;
  readonly responseTimes: ResponseTimes;
  readonly sizeLimit: SizeLimit;
  readonly storeBytesMax: number;
  /** The hosts that have recently asked for a turn and must wait, by name. `untilMs` is monotonic time. */
  readonly waitingHosts = new Map<string, { readonly blocker: Blocker; readonly untilMs: number }>();
  /** When this server began to take part in its cluster, on the monotonic clock. */
  readonly startedMs: number;
  /**
   * Whether this process has answered `liveness.contacts`. A leader calls that method while it counts the
   * silence of remote hosts.
   */
  wasAskedForContacts = false;
  /**
   * `targets` decides the status of nodes without an agent from the results of the agents that check them.
   * `sessions` ends sessions whose TTL has expired. Both are null until this server is the leader and has
   * applied all entries of earlier leaders.
   */
  targets: TargetMonitor | null = null;
  sessions: SessionExpiry | null = null;
  /** Null while `targets` is. */
  siteLeases: SiteLeases | null = null;
  /** Null while `targets` is. */
  targetMeasurements: TargetMeasurements | null = null;
  /** The self-monitoring of the last term in which this server has led. */
  monitor: LeaderMonitor | null = null;
  readonly #options: LeaderTasksOptions;
  readonly #leader: LeaderContext;
  readonly #livenessContext: LivenessContext;
  #liveness: Liveness | null = null;
  /** Null while `#liveness` is, and in a cluster without enrollment, which has no remote hosts. */
  #remote: RemoteLiveness | null = null;
  /**
   * The term in which this server leads, and the controller that stops that term's tasks. Null while this
   * server is not the leader.
   */
  #leading: { readonly term: number; readonly controller: AbortController } | null = null;
  /** Term of the current leader, or null while this server knows no leader. */
  #leaderTerm: number | null = null;
  /**
   * When this server last lost contact with a leader, in Unix milliseconds; null if the server has seen no
   * leader since its start.
   */
  #leaderLostWallMs: number | null = null;
  /**
   * The last time at which this server had a leader before the current process started, in Unix milliseconds,
   * as saved on disk.
   */
  readonly #savedLeaderWallMs: number;
  /** The monotonic time at which this process first knew a leader. */
  #firstLeaderMs = Infinity;

  constructor(options: LeaderTasksOptions, limits: LeaderTasksLimits) {
    const { raftNode, fsm, identity, events, indexNotifier } = options.consensus;
    this.storeBytesMax = limits.storeBytesMax ?? storeBytesDefault;
    const leader: LeaderContext = {
      ...options,
      storeBytesMax: this.storeBytesMax,
      events,
      enrollment: limits.enrollment ?? null,
      retention: limits.retention ?? {},
      initialManagement: limits.acl?.initialManagement ?? null,
      state: () => fsm.state,
      onChange: indexNotifier.anyChange.subscribe,
      clusterMs: () => raftNode.clusterMs,
      membership: () => raftNode.status().membership,
      raftStatus: () => raftNode.status(),
      transferLeadership: (to) => transferLeadership(raftNode, options.clock, to),
      propose: (body) => raftNode.propose(body),
      confirmLeader: () => raftNode.readBarrier('consistent'),
    };
    this.#options = options;
    this.startedMs = options.clock.nowMs();
    const rpcOf = (server: string) => (server === options.id ? options.localRpc : options.rpc(server));
    this.#savedLeaderWallMs = options.consensus.lastLeader.moment.wallMs;
    this.#leader = leader;
    this.#livenessContext = {
      ...leader,
      name: options.name,
      hasAccessControl: Boolean(limits.acl),
      limits: limits.liveness ?? {},
      isElectionLogged: () => fsm.state.electedTerm === this.#leading?.term,
      isAfterRestart: () => this.#isAfterRestart(),
      runHistory: (node, nodeId) => options.localRpc.call('agent.runHistory', { node, nodeId }),
      reportToLeader: (observations) =>
        options.localRpc.call('liveness.observe', { observations: [...observations] }),
      chargeNode: (node, cost) => this.rateLimits.take({ kind: 'node', node }, cost),
      voters: () => leader.membership().voters,
      probe: (server, params, timeoutMs) => rpcOf(server).call('liveness.probe', params, { timeoutMs }),
      testPorts: (server, params, timeoutMs) => rpcOf(server).call('node.testPorts', params, { timeoutMs }),
      contacts: (server, params, timeoutMs) => rpcOf(server).call('liveness.contacts', params, { timeoutMs }),
    };
    const hasLeader = () => this.#leaderTerm !== null;
    this.confirmedLeaves = leader.enrollment
      ? new ConfirmedLeaves({ ...options, ...leader, hasLeader })
      : null;
    const inGossip = gossipPresence(this.#livenessContext);
    this.agentMonitor = new AgentMonitor(leader, (row) => (row.remote && this.#remote) ?? inGossip);
    this.autopilot = new Autopilot(
      {
        ...leader,
        identity,
        ensureNode: (node) => this.liveness().ensureNode(node),
        isConnected: options.isConnected,
        raftNode,
        servers: () => fsm.state.servers,
        catalogName: (id) => fsm.state.catalog.nodeById(id)?.name,
        bannedServers: () => fsm.state.bannedServers,
        config: () => fsm.state.autopilot?.config ?? null,
        commandLevel: () => fsm.state.level,
      },
      limits.autopilot,
    );
    const nodeLimits = { ...nodeLimitsDefault, ...limits.nodeLimits };
    const { rowsMax, bytesMax, servicesMax } = nodeLimits;
    this.sizeLimit = { rowsMax, bytesMax, servicesMax };
    this.rateLimits = new RateLimits(leader, nodeLimits);
    this.responseTimes = new ResponseTimes({ ...leader, localRpc: options.localRpc });
    this.cursors = new CursorLeases(leader);
    this.lostHistory = new LostHistory({
      ...leader,
      reportUnsignedIndex: (node) => this.agentMonitor.reportUnsignedIndex(node),
    });
    this.notify = new NotifyTask(
      {
        ...leader,
        localRpc: options.localRpc,
        hasComparedAll: (node) => this.agentMonitor.hasComparedAll(node),
        onSuppressionChange: (node) => this.rateLimits.countSuppression(node),
      },
      options.notify,
    );
  }

  /**
   * Returns the leader's task that tracks which nodes are alive. Throws NO_LEADER until this server is the
   * leader and has applied all entries of earlier leaders.
   */
  liveness(): Liveness {
    if (this.#liveness === null) throw new ExpectedError('NO_LEADER');
    return this.#liveness;
  }

  /** See `Liveness.missingAbsences`. */
  missingAbsences(report: Parameters<Liveness['missingAbsences']>[0]) {
    return this.liveness().missingAbsences(report, this.#remote);
  }

  /**
   * Marks a node as alive because its agent has called with the right to this name and id. `accessorId` names
   * the token of the call. Rejects with BUSY if the agent has just left.
   */
  async ensureNode(identity: AgentIdentity, accessorId: string): Promise<void> {
    const { catalog, enrolledNodes } = this.#leader.state();
    // The two differ after a host was enrolled again with another role, until its agent has called.
    const isRemote =
      enrolledNodes.get(identity.node)?.role === 'remote' || isRemoteHost(catalog.node(identity.node));
    await ((isRemote && this.#remote) || this.liveness()).ensureNode(identity, accessorId);
  }

  /** Runs on every server, until the cluster has reached the previous command level. */
  refuseOldLeader(signal: AbortSignal): Promise<void> {
    return refuseOldLeader(this.#leader, () => this.#options.consensus.raftNode.softState.leader, signal);
  }

  /** Finalizes an upgrade for an operator; see `finalizeNow`. */
  finalizeUpgrade(): Promise<boolean> {
    return finalizeNow(this.#leader);
  }

  /**
   * Compares the catalog with gossip after a snapshot was restored, because the snapshot may list nodes that
   * have stopped since.
   */
  onRestored(): void {
    void this.#liveness?.compare();
    void this.#remote?.compare();
  }

  onSoftState({ leader, role, term }: SoftState): void {
    // Record the time of losing a leader only if that leader had committed its `leader.elected` command.
    // Otherwise it never really led, and the period without a leader that began earlier is still going on.
    const hasLed = this.#leaderTerm !== null && this.#leaderTerm === this.#leader.state().electedTerm;
    if (hasLed && leader === null) this.#leaderLostWallMs = this.#options.clock.wallMs();
    this.#leaderTerm = leader === null ? null : term;
    if (leader !== null) this.#firstLeaderMs = Math.min(this.#firstLeaderMs, this.#options.clock.nowMs());
    if (role === 'leader' && term === this.#leading?.term) return;
    this.stop();
    // What this server has collected as the leader goes to the new leader.
    if (leader !== null && role !== 'leader') void this.responseTimes.save();
    if (role !== 'leader') return;
    const controller = new AbortController();
    // Turn off the warning that Node.js prints for more than ten listeners, because each leader task adds a
    // listener to this signal.
    setMaxListeners(0, controller.signal);
    this.#leading = { term, controller };
    void this.#lead(term, controller.signal);
  }

  stop(): void {
    this.#leading?.controller.abort();
    this.#leading = null;
    this.#liveness = null;
    this.#remote = null;
    this.targets = null;
    this.sessions = null;
    this.siteLeases = null;
    this.targetMeasurements = null;
  }

  #isAfterRestart(): boolean {
    if (this.#leaderLostWallMs === null) return true;
    // The first leader after a restart of the cluster may have been replaced before it had heard of all
    // shutdowns.
    const hasRestarted = this.#savedLeaderWallMs > 0;
    return hasRestarted && this.#options.clock.nowMs() - this.#firstLeaderMs < catchUpMs;
  }

  /**
   * Makes the indexes jump if a server that has just restarted took part in this election. That server's disk
   * may have been restored, and then this leader may lack committed entries; see
   * `fsm/events/skipped-indexes.ts`.
   */
  #skipIndexesAfterRestart(): void {
    const { logger, propose, raftStatus } = this.#leader;
    // In a new cluster, the log has only the empty entry of this leader.
    if (!this.#options.mayHaveLostEntries() || raftStatus().lastIndex <= 1) return;
    const skip = () => propose({ kind: 'indexes.skip' });
    skip()
      // The command is refused if the log has a step of the clock that this server had not applied yet.
      .catch((error: unknown) => (isExpected(error, 'BUSY') ? skip() : Promise.reject(error)))
      .catch((error: unknown) => {
        if (!isExpected(error)) throw error;
        logger.debug(`cannot skip indexes: ${messageOf(error)}`);
      });
  }

  /** Starts the tasks after this server has applied all entries of earlier leaders. */
  async #lead(term: number, signal: AbortSignal): Promise<void> {
    const { logger, confirmLeader } = this.#leader;
    // Nothing is awaited before this call, so that its command precedes the writes that wait for a leader.
    this.#skipIndexesAfterRestart();
    try {
      await confirmLeader();
      if (
        this.#leader.state().level < commandLevels.previous &&
        !(await migrateOldData(this.#leader, signal))
      )
        return;
      if (signal.aborted) return;
      // Find when the period without a leader began, or 0 if that is unknown. If this server has restarted
      // since then, use the latest time at which a leader is known to have existed: the time saved on disk,
      // or the time of the newest Raft command of an earlier leader.
      const { lastLedWallMs, wallClock } = this.#options.consensus.raftNode;
      const lostWallMs = Math.round(
        this.#leaderLostWallMs ?? Math.max(this.#savedLeaderWallMs, lastLedWallMs),
      );
      this.#liveness = new Liveness(this.#livenessContext, signal);
      if (this.#leader.enrollment) this.#remote = new RemoteLiveness(this.#livenessContext, signal);
      this.targets = new TargetMonitor(this.#leader, signal);
      this.sessions = new SessionExpiry(this.#leader, signal);
      this.siteLeases = new SiteLeases({ ...this.#leader, localRpc: this.#options.localRpc }, signal);
      this.targetMeasurements = new TargetMeasurements({ ...this.#leader, localRpc: this.#options.localRpc });
      const { agentMonitor, autopilot, cursors, notify } = this;
      for (const task of [agentMonitor, autopilot, cursors, this.rateLimits, this.responseTimes])
        task.start(signal);
      // The first command after a boot records the unconfirmed stop. Without that record, a wrong clock would
      // end silences.
      const { isAfterBoot } = wallClock;
      if (isAfterBoot) await this.#logElection(term, lostWallMs, signal);
      if (signal.aborted) return;
      this.monitor = startLeaderMonitor(this.#leader, notify, cursors, signal);
      notify.start(signal, this.monitor.delivery);
      for (const task of tasks) void task(this.#leader, signal);
      void monitorCronJobs(this.#leader, signal, (row) => this.#remote?.heardAgoMs(row) ?? 0);
      void monitorClock(this.#leader, this.#options.consensus, signal);
      if (!isAfterBoot) await this.#logElection(term, lostWallMs, signal);
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.debug(`leadership of term ${term} ended early: ${messageOf(error)}`);
    }
  }

  /**
   * Writes `leader.elected`, for which subscribers and the reports of absences wait. Raft refuses commands
   * while this server tries to transfer its leadership, and the server goes on leading if that fails, so the
   * command is repeated.
   */
  async #logElection(term: number, lostWallMs: number, signal: AbortSignal): Promise<void> {
    const { id, clock, propose } = this.#leader;
    const election = { kind: 'leader.elected', node: this.#options.name, nodeId: id, term } as const;
    const attempt = async () => {
      await propose(lostWallMs > 0 ? { ...election, leaderlessSinceWallMs: lostWallMs } : election);
      return true;
    };
    // The first attempt waits for no timer, so that the election is logged as early as possible.
    await attempt().catch((error: unknown) => {
      if (!isExpected(error)) throw error;
      return retryUntilDone({ clock, signal, intervalMs: 100 }, attempt);
    });
  }
}
