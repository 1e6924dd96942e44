/**
 * The parts that a server has only while it belongs to a cluster: Raft with its storage, the tasks of the
 * leader, and the monitoring of the quorum. `Replica` opens them in order, and stops them after a fault.
 */

import { dirname } from 'node:path';
import { ExpectedError, isExpected, messageOf } from '../proto/errors.ts';
import { formatAddress } from '../proto/parse/address.ts';
import type { RaftMessage, ServerId } from '../proto/raft/raft.ts';
import type { ClusterIdentity, Rpc } from '../proto/rpc/rpc.ts';
import type { Clock, Endpoint } from '../proto/runtime/host.ts';
import { startTask } from '../proto/runtime/tasks/tasks.ts';
import { isReachable } from '../proto/schema/member-report.ts';
import { programVersion } from '../proto/version.ts';
import { PeerAddresses } from './api/rpc/peer-addresses.ts';
import { backfillEvents } from './events/backfill.ts';
import { findLostEvents } from './events/lost-events.ts';
import type { ServerTransport } from './host.ts';
import { LeaderTasks } from './leader/leader-tasks.ts';
import { ServerMonitor } from './leader/self-monitoring/server-monitor.ts';
import type { NotifyRules } from './notify/rules.ts';
import type { ServerPorts } from './options.ts';
import { Consensus, type ConsensusFolders } from './raft/consensus/consensus.ts';
import { HistoryGuard } from './raft/consensus/history-guard.ts';
import { outdatedKey } from './raft/consensus/history-rules.ts';
import { repairAdvice, SkippedEntries } from './raft/consensus/skipped-entries.ts';
import { transferLeadership } from './raft/consensus/transfer-leadership.ts';
import type { SoftState } from './raft/core/ready.ts';
import { findServers } from './raft/find-servers.ts';
import { EntryFailure, outlineOf } from './state/fsm/entry-failure.ts';

/** What `Replica` needs from `Server`. */
export interface ReplicaServer {
  /** The clock of the host. The clock in the ports has the wall clock of the cluster. */
  readonly hostClock: Clock;
  readonly commandLevel: number;
  readonly notifyRules: NotifyRules;
  readonly stopping: AbortSignal;
  transport(): ServerTransport;
  address(): Endpoint;
  localRpc(): Rpc;
}

/** A cluster with a quorum has elected a leader after this time. */
const leaderlessMs = 5_000;

export class Replica {
  readonly #ports: ServerPorts;
  readonly #server: ReplicaServer;
  readonly #skipped: SkippedEntries;
  readonly #onCluster = new Set<(consensus: Consensus) => void>();
  #isOpening = false;
  /** The commit index that this server had stored before its start. */
  #storedCommit = 0;
  /** The last index of its log at that time. The stored commit index is usually a few entries behind. */
  #storedLast = 0;
  consensus: Consensus | null = null;
  leaderTasks: LeaderTasks | null = null;
  #stopTasks = async (): Promise<void> => {};
  monitor: ServerMonitor | null = null;
  /** Exists as soon as the Raft log is open, also while `consensus` is still null. */
  guard: HistoryGuard | null = null;
  #isOutdated = false;
  /**
   * True after applying a Raft entry has thrown. The state may then be half changed, so new requests must not
   * read it.
   */
  #hasFailedEntry = false;
  /** The command level that is saved in `meta.json`, or is being saved. */
  #notedLevel: number;
  #peerAddresses: PeerAddresses | null = null;

  constructor(ports: ServerPorts, server: ReplicaServer) {
    this.#ports = ports;
    this.#server = server;
    this.#skipped = new SkippedEntries(ports.folder);
    this.#notedLevel = ports.folder.meta.finalized?.level ?? 0;
  }

  get #id(): ServerId {
    return this.#ports.folder.meta.nodeId;
  }

  /** `consensus`, unless its state may be half changed. */
  get readable(): Consensus | null {
    return this.#hasFailedEntry ? null : this.consensus;
  }

  /**
   * Whether this server is reading its snapshot and its logs, or is applying the committed entries of its own
   * log again. That can take a minute in a large cluster, and needs no leader. It ends early when a leader
   * counts the silence of remote hosts, because a host may have no way to another server.
   */
  get isLoading(): boolean {
    const isReplaying = this.consensus !== null && this.consensus.fsm.state.index < this.#storedCommit;
    return this.#isOpening || (isReplaying && !this.leaderTasks?.wasAskedForContacts);
  }

  /**
   * Whether the state may be older than what this server has answered before its restart. Only a leader can
   * confirm the last entries of the log, so a server that finds none answers without them.
   */
  get isReplaying(): boolean {
    if (this.consensus === null || this.consensus.fsm.state.index >= this.#storedLast) return false;
    const { fsm, raftNode } = this.consensus;
    const mayBeConfirmed =
      raftNode.lastContactMs < leaderlessMs && fsm.state.index < raftNode.status().lastIndex;
    return fsm.state.index < this.#storedCommit || mayBeConfirmed;
  }

  /** Calls `listener` once, as soon as this server belongs to a cluster. */
  onCluster(listener: (consensus: Consensus) => void): void {
    if (this.consensus !== null) listener(this.consensus);
    else this.#onCluster.add(listener);
  }

  /**
   * Sends the notification that the quorum is lost, if this server reaches no other voter. Called when the
   * agent exits because of an error, after the agent has announced its exit by gossip.
   */
  async reportExit(): Promise<void> {
    // An outdated server cannot know whether the real cluster has a quorum.
    if (!this.#isOutdated) await this.monitor?.alarm.beforeExit();
  }

  async stop(): Promise<void> {
    this.leaderTasks?.stop();
    this.monitor?.alarm.stop();
    await this.#stopTasks();
    await this.consensus?.stop();
  }

  /** Opens the Raft log and starts Raft. `isNew` is true if this server has just got its cluster identity. */
  async enter(identity: ClusterIdentity, { isNew = false } = {}): Promise<void> {
    const { disk, clock, random, logger, gossip, config, defer } = this.#ports;
    const { peerConnections } = this.#server.transport();
    const rpc = (id: ServerId) => peerConnections.rpc(id);
    const { name, datacenter } = config;
    this.#isOpening = true;
    const consensus: Consensus = await Consensus.open(
      identity,
      {
        id: this.#id,
        disk,
        folders: this.#folders(),
        clock: this.#server.hostClock,
        bootId: this.#ports.bootId ?? null,
        runtimeFolder: this.#ports.runtimeFolder,
        random,
        logger,
        skipped: this.#skipped,
        send: (to, messages) => peerConnections.send(to, guard.attachTo(this.#skipped.attachTo(messages))),
        mayCampaign: () => guard.mayCampaign(),
        isDisconnected: (id) => !peerConnections.isConnected(id),
        rpc,
        defer,
        onHalt: (error) => this.halt(error),
        onApplied: (entry, applied, fsm) => {
          if (entry.index >= (this.#skipped.failed?.index ?? Number.POSITIVE_INFINITY))
            this.#skipped.forgetFailure().catch((error: unknown) => this.halt(error));
          this.#noteLevel(fsm.state.level);
          this.#server.notifyRules.update();
          this.guard?.noteProgress();
          // Notify the leader's tasks of the restore later, because they may propose commands, and this
          // callback runs while Raft is applying an entry.
          if (applied.result?.kind === 'restore.finish') defer(() => this.leaderTasks?.onRestored());
          this.#ports.onApplied?.(entry, applied, fsm);
        },
      },
      config.consensus,
    );
    this.#isOpening = false;
    ({ commit: this.#storedCommit, lastIndex: this.#storedLast } = consensus.raftNode.status());
    await this.#server.notifyRules.open(identity.clusterId, () => consensus.fsm.state);
    const guard = this.#makeGuard(consensus, rpc, isNew ? 0 : (config.singleVoterWaitMs ?? 0));
    this.guard = guard;
    // Start monitoring the quorum before confirming the node ID. After a power cut, a server that comes back
    // alone waits in `#confirmId` for the other servers, and must still report that there is no quorum.
    const monitor = this.#startMonitor(consensus, rpc);
    await this.#confirmId(consensus);
    this.consensus = consensus;
    this.leaderTasks = new LeaderTasks(
      {
        id: this.#id,
        name,
        datacenter,
        consensus,
        gossip,
        clock,
        random,
        logger,
        notify: this.#server.notifyRules,
        outside: this.#ports.outside,
        commandLevel: this.#server.commandLevel,
        timezone: config.timezone,
        halt: (error) => this.halt(error),
        initialEnrollment: this.#ports.authority?.initial ?? undefined,
        rpc,
        isConnected: (id) => peerConnections.isConnected(id),
        probeSelf: (params) => monitor.probe(params),
        localRpc: this.#server.localRpc(),
        disk,
        folder: dirname(this.#folders().raft),
        mayHaveLostEntries: () => guard.mayHaveLostEntries(),
        pingAgent: (node) => this.#server.localRpc().call('agent.output', { node, checks: [] }),
      },
      config,
    );
    void this.leaderTasks.confirmedLeaves?.run(this.#server.stopping);
    this.#server.transport().announceCluster(identity.clusterId);
    consensus.raftNode.onSoftState((softState) => this.#onSoftState(softState));
    consensus.raftNode.start();
    const { events } = consensus;
    const onChange = consensus.indexNotifier.anyChange.subscribe;
    const backfill = { events, clock, logger, onChange, otherServers: () => this.others(), rpc };
    this.#stopTasks = startTask(async (signal) => {
      const { history, lastLeader, raftNode } = consensus;
      const isCurrent = () =>
        raftNode.softState.leader !== null && consensus.fsm.state.electedTerm === raftNode.softState.term;
      await Promise.all([
        backfillEvents(backfill, signal),
        findLostEvents({ ...backfill, isCurrent }, signal),
        history.index.follow(clock, events, signal),
        raftNode.wallClock.follow(rpc, onChange, signal),
        guard.run(signal),
        this.leaderTasks?.refuseOldLeader(signal),
        this.#server.notifyRules.run(signal),
        findServers({ name, clock, gossip, state: () => consensus.fsm.state }, signal),
        lastLeader.follow(clock, raftNode, signal),
      ]);
    });
    this.followAddresses();
    for (const listener of this.#onCluster) listener(consensus);
    this.#onCluster.clear();
  }

  #makeGuard(consensus: Consensus, rpc: (id: ServerId) => Rpc, singleVoterWaitMs: number): HistoryGuard {
    const { clock, logger, gossip } = this.#ports;
    return new HistoryGuard({
      clock,
      logger,
      consensus,
      rpc,
      localRpc: () => this.#server.localRpc(),
      singleVoterWaitMs,
      address: formatAddress(this.#server.address()),
      serversInGossip: () =>
        gossip
          .members()
          .flatMap((member) => (member.server !== null && isReachable(member) ? [member.id] : [])),
      onOutdated: (error, reported) => this.#stopOutdated(consensus, error, reported),
    });
  }

  /**
   * Stops a server whose disk is outdated. The reason is saved, so that the server does not accept writes
   * again after the next boot.
   */
  #stopOutdated(consensus: Consensus, error: ExpectedError, reported: Promise<unknown>): void {
    if (this.#isOutdated || this.#server.stopping.aborted) return;
    const { folder, logger, onHalt } = this.#ports;
    this.#isOutdated = true;
    this.monitor?.alarm.stop();
    consensus.raftNode.stop();
    void folder
      .update({ [outdatedKey]: error.message })
      .catch((failure: unknown) => logger.error(`cannot save why this server stops: ${messageOf(failure)}`))
      .then(() => reported)
      .then(() => onHalt(error));
  }

  #startMonitor(consensus: Consensus, rpc: (id: ServerId) => Rpc): ServerMonitor {
    const isWaiting = () => this.consensus !== consensus;
    this.monitor?.alarm.stop();
    const usages = () => this.#server.transport().usages?.() ?? null;
    const options = {
      ...this.#ports,
      id: this.#id,
      skipped: this.#skipped,
      notify: this.#server.notifyRules,
      consensus,
      rpc,
      isWaiting,
      usages,
    };
    this.monitor = new ServerMonitor(options);
    this.monitor.alarm.start();
    return this.monitor;
  }

  /**
   * Waits until it is confirmed that no other running server has this server's node ID. The data directory
   * may be a copy of another server's, so this server must not vote or respond before that.
   */
  async #confirmId(consensus: Consensus): Promise<void> {
    const { voters } = consensus.raftNode.status().membership;
    // Smallest number of other voters that, together with this server, is a majority.
    const others = voters.includes(this.#id) ? Math.floor(voters.length / 2) : 0;
    try {
      await this.#ports.confirmId?.(others);
    } catch (error) {
      this.monitor?.alarm.stop();
      await consensus.stop();
      throw error;
    }
  }

  #folders(): ConsensusFolders {
    const { folder } = this.#ports;
    return {
      raft: folder.part('raft'),
      events: folder.part('events'),
      snapshots: folder.part('snapshots'),
    };
  }

  /**
   * Deletes the damaged Raft log and joins as a new server. The cluster must already have removed this server
   * from the Raft configuration.
   */
  async replaceDamagedLog(identity: ClusterIdentity): Promise<void> {
    const consensus = this.consensus;
    if (!consensus?.isDamaged || identity.clusterId !== consensus.identity.clusterId) {
      throw new ExpectedError('BAD_REQUEST', 'the Raft log of this server is not damaged');
    }
    this.#ports.logger.warn('deleted the corrupt Raft log; copying it again from the leader');
    this.consensus = null;
    this.guard = null;
    await this.#stopTasks();
    await consensus.stop();
    await Consensus.wipe(this.#ports.disk, this.#folders());
    await this.enter(identity);
  }

  /** All other servers, the leader first. */
  others(): ServerId[] {
    const { fsm, raftNode } = this.consensus ?? {};
    const leader = raftNode?.softState.leader ?? null;
    const others = [...(fsm?.state.servers.keys() ?? [])].filter((id) => id !== this.#id).sort();
    return others.sort((a, b) => Number(b === leader) - Number(a === leader));
  }

  receive(messages: readonly RaftMessage[]): void {
    if (this.consensus === null) return;
    const { fsm, publishedOffset, raftNode } = this.consensus;
    const position = { index: fsm.state.index, offset: publishedOffset };
    const onFault = (error: unknown) => this.halt(error);
    raftNode.receive(
      this.guard!.admit(messages).filter((each) =>
        this.#skipped.admit(each, position, this.#ports.logger, onFault),
      ),
    );
  }

  #onSoftState(softState: SoftState): void {
    const { logger } = this.#ports;
    this.followAddresses();
    this.leaderTasks?.onSoftState(softState);
    if (softState.role === 'leader') logger.info(`this server is now leader (term ${softState.term})`);
    else if (softState.leader !== null) {
      logger.info(`server ${softState.leader} is now leader (term ${softState.term})`);
    }
  }

  followAddresses(): void {
    const { gossip, config } = this.#ports;
    const links = this.#server.transport().peerConnections;
    this.#peerAddresses ??= new PeerAddresses({
      id: this.#id,
      gossip,
      links,
      isEnrolled: Boolean(config.enrollment),
    });
    this.#peerAddresses.update(this.consensus?.raftNode.status().membership, this.consensus?.fsm.state);
  }

  async giveUpLeadership({ raftNode }: Consensus): Promise<void> {
    // The other servers may be stopping too, and then there is no next leader.
    await this.leaderTasks?.responseTimes.save();
    try {
      await transferLeadership(raftNode, this.#ports.clock);
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#ports.logger.info(`cannot hand the leadership over to another server: ${messageOf(error)}`);
    }
  }

  halt(error: unknown): void {
    this.leaderTasks?.stop();
    this.#ports.logger.error(`stopping server ${formatAddress(this.#server.address())}: ${messageOf(error)}`);
    if (error instanceof EntryFailure) void this.#report(error).finally(() => this.#ports.onHalt(error));
    else this.#ports.onHalt(error instanceof Error ? error : new Error(messageOf(error)));
  }

  /**
   * Logs and notifies that a Raft entry could not be applied. This must happen before the process ends,
   * because the other servers will probably stop at the same entry.
   */
  async #report(failure: EntryFailure): Promise<void> {
    const { logger, folder } = this.#ports;
    const { entry, body, cause } = failure;
    this.#hasFailedEntry = true;
    const noted = this.#skipped.noteFailure(failure, this.consensus?.publishedOffset ?? 0);
    const advice = repairAdvice(this.#skipped.failed!, dirname(folder.part('raft')));
    logger.error(`${failure.message}. ${advice}`, {
      index: entry.index,
      command: outlineOf(body),
      stack: cause instanceof Error ? cause.stack : messageOf(cause),
    });
    await Promise.all([
      noted.catch((error: unknown) =>
        logger.error(`cannot save which Raft log entry this server failed to apply: ${messageOf(error)}`),
      ),
      this.monitor?.alarm.reportFailedEntry(`${failure.message}. ${advice}`),
    ]);
  }

  /**
   * Saves the cluster's command level in `meta.json` after it has risen, so that an older version refuses
   * this data directory before it changes anything. If the server crashes before that, the older version
   * stops when it finds the level in the Raft log or in a snapshot.
   */
  #noteLevel(level: number): void {
    if (level <= this.#notedLevel) return;
    this.#notedLevel = level;
    const finalized = { level, version: programVersion };
    this.#ports.folder.update({ finalized }).catch((error: unknown) => this.halt(error));
  }
}
