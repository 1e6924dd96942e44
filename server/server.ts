/**
 * A server: starts and stops RPC, Raft with its storage, and the tasks of the leader.
 *
 *     listen for RPC ──▶ is there a cluster identity on disk? ── no ──▶ bootstrap ──▶ consensus ──▶ leader tasks
 *                                          └─────────────────── yes ────────────────────┘
 */

import { setMaxListeners } from 'node:events';
import { dirname } from 'node:path';
import { ExpectedError, isExpected, messageOf } from '../proto/errors.ts';
import type { Entry, RaftMessage, ServerId } from '../proto/raft/raft.ts';
import type { ClusterIdentity, Rpc, RpcHandlers, RpcPeer, ServerLoad } from '../proto/rpc/rpc.ts';
import type { Clock, Disk, Endpoint, Random, RuntimeFolder } from '../proto/runtime/host.ts';
import type { Logger } from '../proto/runtime/logger.ts';
import { KeyWrites, serverWaitMs } from '../proto/runtime/slices/key-writes.ts';
import { startTask } from '../proto/runtime/tasks/tasks.ts';
import { isReachable } from '../proto/schema/member-report.ts';
import type { PortTester } from '../proto/schema/rpc/liveness.ts';
import { formatAddress } from '../proto/text/address.ts';
import { commandLevels, programVersion } from '../proto/version.ts';
import { JwtVerifier } from './api/acl/jwt-verifier.ts';
import { aclResetFile } from './api/acl/reset-file.ts';
import type { HttpRequester } from './api/acl/signing-keys.ts';
import { ProviderAccess } from './api/acl/sso/provider-access.ts';
import { TokenAccess } from './api/acl/token-access.ts';
import { RemoteUrls } from './api/enrollment/remote-urls.ts';
import { drain } from './api/moves/drain.ts';
import type { MovePorts } from './api/moves/moves.ts';
import { rebalance } from './api/moves/rebalance.ts';
import { CallGroups } from './api/rpc/call-groups.ts';
import { makeHandlers } from './api/rpc/dispatch.ts';
import { localRpc } from './api/rpc/in-process.ts';
import { PeerAddresses } from './api/rpc/peer-addresses.ts';
import type { Authority } from './authority.ts';
import { backfillEvents } from './events/backfill.ts';
import { type GossipView, withShiftedTimes } from './gossip-view.ts';
import { requireCluster, type ServerFolder, type ServerTransport, type TransportHost } from './host.ts';
import { LeaderTasks, type LeaderTasksLimits } from './leader/leader-tasks.ts';
import { ServerMonitor } from './leader/self-monitoring/server-monitor.ts';
import type { NotifyPorts } from './notify/notify-task.ts';
import { type AppliedNotifyPorts, NotifyRules } from './notify/rules.ts';
import { Bootstrap } from './raft/bootstrap.ts';
import { Consensus, type ConsensusFolders, type ConsensusLimits } from './raft/consensus/consensus.ts';
import { ForwardToLeader } from './raft/consensus/forward-to-leader.ts';
import { HistoryGuard } from './raft/consensus/history-guard.ts';
import { outdatedKey } from './raft/consensus/history-rules.ts';
import { isRecovering } from './raft/consensus/recover-quorum.ts';
import { restoringKey } from './raft/consensus/restore-cluster.ts';
import { repairAdvice, SkippedEntries } from './raft/consensus/skipped-entries.ts';
import { transferLeadership } from './raft/consensus/transfer-leadership.ts';
import { withWallClock } from './raft/consensus/wall-clock.ts';
import type { SoftState } from './raft/core/ready.ts';
import { findServers } from './raft/find-servers.ts';
import { Readiness } from './readiness.ts';
import type { AllowedLabels } from './state/catalog/remote-labels.ts';
import { EntryFailure, outlineOf } from './state/fsm/entry-failure.ts';
import type { Applied, Fsm } from './state/fsm/fsm.ts';
import { catalogReadWith } from './state/reads/catalog.ts';

export type { ServerFolder, ServerLinks, ServerTransport, TransportHost } from './host.ts';

export interface ServerConfig extends LeaderTasksLimits {
  readonly name: string;
  readonly datacenter: string;
  /** The `bootstrap_expect` setting. With 0, this server never creates a cluster. */
  readonly expect: number;
  /** RPC address to advertise to other servers. Default: the address on which this server listens. */
  readonly advertise?: Endpoint;
  readonly consensus?: Partial<ConsensusLimits>;
  /**
   * The command level (version of the set of Raft commands) that this server announces to the others.
   * Default: the highest that it supports.
   */
  readonly commandLevel?: number;
  /** The URL at which remote agents reach this server (`remote.advertise_url`). Default: none. */
  readonly remoteUrl?: string | null;
  /** The tags and metadata of remote hosts that service discovery shows. Default: none. */
  readonly allowedRemoteLabels?: AllowedLabels;
  /** How long a request waits for a leader, in milliseconds. Default 7,000. */
  readonly holdMs?: number;
  /**
   * For how long the only voter waits after a restart before it elects itself, in milliseconds. If its disk
   * is from a time when it was alone, the other servers connect in this time, and it catches up. Default 0.
   */
  readonly singleVoterWaitMs?: number;
}

export interface ServerPorts {
  readonly config: ServerConfig;
  readonly disk: Disk;
  readonly folder: ServerFolder;
  readonly clock: Clock;
  /** Changes with each boot of the host. Default: unknown. */
  readonly bootId?: string | null | undefined;
  /** Lets a single server write to its disk less often. Default: none. */
  readonly runtimeFolder?: RuntimeFolder | undefined;
  readonly random: Random;
  readonly gossip: GossipView;
  /**
   * Whether the agent's first attempt to join the gossip pool has finished. Default: always true, as if there
   * were nobody to join.
   */
  readonly hasTriedToJoin?: () => boolean;
  /**
   * Waits until it is confirmed that no other running server has this node ID; see
   * `agent/link/servers/embedded-server.ts`. By default, no confirmation is needed.
   */
  readonly confirmId?: (others: number) => Promise<void>;
  readonly logger: Logger;
  readonly transport: (host: TransportHost) => ServerTransport;
  /** The configuration and receivers for notifications. By default, the server sends no notifications. */
  readonly notify?: NotifyPorts;
  /** The same for the rules of `rollcall apply`. By default, the server can use no applied receiver. */
  readonly appliedNotify?: AppliedNotifyPorts;
  /** HTTP client for fetching the `JWKSURL` of auth methods. By default, every request fails. */
  readonly request?: HttpRequester;
  /** The certificate authority for enrolling hosts. Without it, this server enrolls no hosts. */
  readonly authority?: Authority | undefined;
  /** Implements the RPC method `node.testPorts`. By default, that method fails. */
  readonly testPorts?: PortTester;
  /** Runs the function at the end of this turn of the event loop, like `setImmediate`. */
  defer(run: () => void): void;
  /** Called when the server cannot continue: the agent should log the error and stop. */
  onHalt(error: Error): void;
  /**
   * Called with the RPC address of an enrolled server of this cluster that begins a handshake with this
   * server.
   */
  onServerSeen?(address: string): void;
  /** Called after each applied Raft entry. Metrics and tests use it. */
  onApplied?(entry: Entry, applied: Applied, fsm: Fsm): void;
}

/**
 * How long a server that has left the cluster is kept from being added again. It should stop within this
 * time. If it is still running afterwards, it rejoins.
 */
const leaveMs = 60_000;

const noNotifications: NotifyPorts & AppliedNotifyPorts = {
  files: () => [],
  admit: async () => ({ reason: 'the server sends no notifications' }),
  config: () => null,
  makeReceiver: () => Promise.reject(new Error('there are no receivers')),
  ping: () => Promise.reject(new Error('there is no heartbeat')),
};

const noRequests: HttpRequester = () => Promise.reject(new Error('there is no HTTP client'));

const noPortTests: PortTester = () =>
  Promise.reject(new ExpectedError('BAD_REQUEST', 'this server cannot test ports'));

/** Key of the cluster identity in `meta.json`. */
const identityKey = 'clusterIdentity';

export class Server {
  readonly notifyRules: NotifyRules;
  readonly #ports: ServerPorts;
  readonly #hostClock: Clock;
  readonly #transport: ServerTransport;
  readonly #peerAddresses: PeerAddresses;
  readonly #bootstrap: Bootstrap;
  readonly #handlers: RpcHandlers;
  readonly #skipped: SkippedEntries;
  readonly #stopping = new AbortController();
  /** Aborts when the server begins to stop, which can be long before `#stopping`. */
  readonly #draining = new AbortController();
  readonly #readiness: Readiness;
  readonly #onCluster = new Set<(consensus: Consensus) => void>();
  #address: Endpoint | null = null;
  #isOpening = false;
  /** The commit index that this server had stored before its start. */
  #storedCommit = 0;
  #consensus: Consensus | null = null;
  #leaderTasks: LeaderTasks | null = null;
  #stopTasks = async (): Promise<void> => {};
  #monitor: ServerMonitor | null = null;
  /** Exists as soon as the Raft log is open, also while `#consensus` is still null. */
  #guard: HistoryGuard | null = null;
  #isOutdated = false;
  /**
   * True after applying a Raft entry has thrown. The state may then be half changed, so new requests must not
   * read it.
   */
  #hasFailedEntry = false;
  #leftMs = Number.NEGATIVE_INFINITY;
  /** The command level that is saved in `meta.json`, or is being saved. */
  #notedLevel: number;
  #stopGossip: () => void = () => {};

  constructor(given: ServerPorts) {
    // All parts of the server use the wall clock of the cluster. Only `Consensus` gets that of the host.
    const hostClock = given.clock;
    const clock = withWallClock(
      hostClock,
      () => this.#consensus?.raftNode.wallClock.ms ?? hostClock.wallMs(),
    );
    const gossip = withShiftedTimes(given.gossip, () => {
      const shiftMs = clock.wallMs() - hostClock.wallMs();
      // The host's clock may have advanced between the two readings.
      return Math.abs(shiftMs) < 1_000 ? 0 : shiftMs;
    });
    const ports = { ...given, clock, gossip };
    this.#ports = ports;
    this.#notedLevel = ports.folder.meta.finalized?.level ?? 1;
    this.#hostClock = hostClock;
    const { config } = ports;
    // Turn off the warning that Node.js prints for more than ten listeners, because each waiting call adds a
    // listener to this signal.
    setMaxListeners(0, this.#stopping.signal);
    const rpc = (id: ServerId): Rpc => this.#transport.peerConnections.rpc(id);
    const consensus = () => (this.#hasFailedEntry ? null : this.#consensus);
    this.#skipped = new SkippedEntries(ports.folder);
    this.notifyRules = new NotifyRules({
      name: config.name,
      clock,
      disk: ports.disk,
      dataDir: dirname(ports.folder.part('raft')),
      logger: ports.logger,
      own: ports.notify ?? noNotifications,
      applied: ports.appliedNotify ?? noNotifications,
      onChange: () => ports.defer(() => void this.#leaderTasks?.notify.reload()),
    });
    const leader = new ForwardToLeader({ id: this.id, clock, consensus }, config.holdMs);
    this.#handlers = makeHandlers({
      id: this.id,
      name: config.name,
      gossip: ports.gossip,
      datacenter: config.datacenter,
      clock,
      random: ports.random,
      logger: ports.logger,
      authority: ports.authority ?? null,
      catalogRead: catalogReadWith(config.allowedRemoteLabels),
      remoteUrls: new RemoteUrls({
        own: config.remoteUrl ?? null,
        clock,
        otherServers: () => this.#others(),
        rpc,
        onBug: (error) => this.#halt(error),
      }),
      testPorts: ports.testPorts ?? noPortTests,
      leader,
      keyWrites: new KeyWrites(clock, serverWaitMs),
      journalWrites: new CallGroups(clock),
      consensus,
      receive: (messages) => this.#receive(messages),
      leaderTasks: () => this.#leaderTasks,
      isBehind: () => this.#readiness.isBehind,
      monitor: () => this.#monitor,
      notify: this.notifyRules,
      otherServers: () => this.#others(),
      rpc,
      isConnected: (id) => this.#transport.peerConnections.isConnected(id),
      agents: (nodeId) => this.#transport.agents(nodeId),
      contactAgoMs: (node, nodeId) => this.#transport.lastContacts?.agoMs(node, nodeId),
      load: () => this.#load(),
      bootstrapStatus: () => ({
        ...this.#bootstrap.status(),
        joins: this.#ports.clock.nowMs() - this.#leftMs >= leaveMs,
        damaged: this.#consensus?.isDamaged ?? false,
        ...(this.#guard && { history: this.#guard.summary() }),
      }),
      acceptIdentity: (identity) => this.#bootstrap.acceptIdentity(identity),
      stopAsTooOld: (version) => {
        const text = `this server cannot join: it runs rollcall ${programVersion}, which is too old for its cluster. Install ${version}, as on the leader, and start the agent again.`;
        // Answer the leader first.
        ports.defer(() => this.#halt(new ExpectedError('VERSION_TOO_OLD', text)));
      },
      refill: (identity) => this.#replaceDamagedLog(identity),
      stopping: this.#stopping.signal,
      tokens: this.#makeTokenAccess(),
      jwts: new JwtVerifier({
        clock,
        logger: ports.logger,
        request: ports.request ?? noRequests,
        stopping: this.#stopping.signal,
      }),
      ssoProvider: new ProviderAccess({ clock, logger: ports.logger, request: ports.request ?? noRequests }),
      aclReset: aclResetFile(ports.disk, ports.folder),
    });
    this.#transport = ports.transport({
      handlers: this.#handlers,
      identity: () => this.#identity(),
      summary: () => this.#guard?.serverSummary(),
      onServerHello: (hello) => {
        if (hello.clusterId === this.clusterId) ports.onServerSeen?.(hello.summary.address);
        this.#guard?.meet(hello);
      },
      onClosed: ({ node }) => {
        if (!this.#stopping.signal.aborted) ports.gossip.probe(node);
      },
    });
    const links = this.#transport.peerConnections;
    this.#peerAddresses = new PeerAddresses({
      id: this.id,
      gossip,
      links,
      isEnrolled: Boolean(config.enrollment),
    });
    this.#bootstrap = this.#makeBootstrap(rpc);
    this.#readiness = new Readiness({
      id: this.id,
      clock,
      consensus,
      isLoading: () => this.isLoading,
      localRpc: () => this.localRpc(),
    });
  }

  get id(): ServerId {
    return this.#ports.folder.meta.nodeId;
  }

  /** ID of this server's cluster, or '' while it is in no cluster. */
  get clusterId(): string {
    return this.clusterIdentity()?.clusterId ?? '';
  }

  /** This server's Raft node with its storage and state machine, or null while it is in no cluster. */
  get consensus(): Consensus | null {
    return this.#consensus;
  }

  /** RPC address for other servers. */
  get address(): Endpoint {
    const address = this.#ports.config.advertise ?? this.#address;
    if (address === null) throw new ExpectedError('STOPPING', 'this server does not listen yet');
    return address;
  }

  /** RPC for the agent in the same process. */
  localRpc(): Rpc {
    return localRpc(
      this.#handlers,
      { ...this.#identity(), kind: 'agent', inProcess: true },
      this.#ports.clock,
    );
  }

  /**
   * Starts the server. Rejects if the port is in use, or if the data directory is unwritable, damaged or
   * belongs to another cluster.
   */
  async start(): Promise<void> {
    if (isRecovering(this.#ports.folder)) {
      throw new ExpectedError(
        'DISK_DAMAGED',
        'a recovery was interrupted: run `rollcall operator recover` again',
      );
    }
    if (this.#ports.folder.meta[restoringKey] === true)
      throw new ExpectedError('DISK_DAMAGED', 'a restore was interrupted: run `rollcall restore` again');
    this.#address = await this.#transport.start();
    const identity = this.clusterIdentity();
    if (identity !== null) await this.#enter(identity);
    this.#stopGossip = this.#ports.gossip.onChange(({ member }) => {
      if (member.server !== null) this.#followAddresses();
    });
    this.#followAddresses();
    this.#bootstrap.start();
    void this.#readiness.run(this.#draining.signal);
    void rebalance(this.#movePorts(), this.#draining.signal);
  }

  /**
   * Whether this server is reading its snapshot and its logs, or is applying the committed entries of its own
   * log again. That can take a minute in a large cluster, and needs no leader. It ends early when a leader
   * counts the silence of remote hosts, because a host may have no way to another server.
   */
  get isLoading(): boolean {
    const isReplaying = this.#consensus !== null && this.#consensus.fsm.state.index < this.#storedCommit;
    return this.#isOpening || (isReplaying && !this.#leaderTasks?.wasAskedForContacts);
  }

  /** Whether this server has a leader, and has caught up since its start. */
  get isServing(): boolean {
    return this.#readiness.isServing;
  }

  /**
   * Resolves when this server serves, or begins to stop. It does not wait if the server is in no cluster yet,
   * and only for a short time if the cluster has no quorum.
   */
  async ready(): Promise<void> {
    if (this.clusterIdentity() === null) return;
    const reason = await this.#readiness.wait(this.#draining.signal);
    if (reason !== null)
      this.#ports.logger.warn(`this server has started, but ${reason} yet: do not stop another server now`);
  }

  /** Calls `listener` once, as soon as this server belongs to a cluster. */
  onCluster(listener: (consensus: Consensus) => void): void {
    if (this.#consensus !== null) listener(this.#consensus);
    else this.#onCluster.add(listener);
  }

  /** Applies the notification settings after the agent's configuration has been reloaded. */
  async reload(): Promise<void> {
    this.notifyRules.reload();
    await this.#leaderTasks?.notify.reload();
  }

  /**
   * Sends the notification that the quorum is lost, if this server reaches no other voter. Called when the
   * agent exits because of an error, after the agent has announced its exit by gossip.
   */
  async reportExit(): Promise<void> {
    // An outdated server cannot know whether the real cluster has a quorum.
    if (!this.#isOutdated) await this.#monitor?.alarm.beforeExit();
  }

  /** Prepares for `stop` by moving the agents to other servers, which can take several minutes. */
  async drain(cutShort: AbortSignal): Promise<void> {
    this.#draining.abort();
    const consensus = this.#consensus;
    if (consensus === null) return;
    const { raftNode } = consensus;
    const ports = {
      ...this.#movePorts(),
      leaderlessMs: () => (raftNode.softState.leader === null ? raftNode.lastContactMs : 0),
      giveUpLeadership: async () => {
        if (raftNode.isLeader) await this.#giveUpLeadership(consensus);
      },
      closeRemotePort: () => this.#transport.closeRemotePort?.(),
    };
    await drain(ports, cutShort);
  }

  /** Transfers leadership and stops. The server stays a voter. */
  async stop(): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#draining.abort();
    await this.#bootstrap.stop();
    this.#stopGossip();
    const consensus = this.#consensus;
    if (consensus?.raftNode.isLeader) await this.#giveUpLeadership(consensus);
    await this.#leaderTasks?.responseTimes.save();
    this.#stopping.abort();
    this.#leaderTasks?.stop();
    this.#monitor?.alarm.stop();
    await this.#stopTasks();
    await consensus?.stop();
    await this.#transport.stop();
  }

  /** Leaves the Raft configuration. Rejects with QUORUM when too few servers would remain. */
  async leave(): Promise<void> {
    if (this.#consensus === null) return;
    await this.#leaderTasks?.responseTimes.save();
    this.#leftMs = this.#ports.clock.nowMs();
    try {
      await this.localRpc().call('server.leave', { nodeId: this.id });
    } catch (error) {
      this.#leftMs = Number.NEGATIVE_INFINITY;
      throw error;
    }
  }

  #movePorts(): MovePorts {
    const { peerConnections } = this.#transport;
    return {
      clock: this.#ports.clock,
      logger: this.#ports.logger,
      agents: () => this.#transport.movableAgents?.() ?? [],
      ownLoad: () => this.#load(),
      connectedServers: () => this.#others().filter((id) => peerConnections.isConnected(id)),
      rpc: (id) => peerConnections.rpc(id),
    };
  }

  #load(): ServerLoad {
    const agents = this.#transport.movableAgents?.() ?? [];
    const clientAgents = agents.filter(({ isRemote }) => !isRemote).length;
    return {
      name: this.#ports.config.name,
      state: this.#draining.signal.aborted ? 'stopping' : this.isServing ? 'serving' : 'behind',
      clientAgents,
      remoteAgents: this.#transport.hasRemotePort ? agents.length - clientAgents : null,
      remoteUrl: this.#ports.config.remoteUrl ?? null,
    };
  }

  #makeBootstrap(rpc: (id: ServerId) => Rpc): Bootstrap {
    const { config, gossip, clock, random, logger, hasTriedToJoin = () => true } = this.#ports;
    const { name, datacenter, expect } = config;
    return new Bootstrap({
      identity: { nodeId: this.id, name, datacenter, expect, level: this.#commandLevel },
      gossip,
      clock,
      random,
      logger,
      address: () => this.address,
      hasTriedToJoin,
      clusterIdentity: () => this.clusterIdentity(),
      store: (identity) => this.#store(identity),
      rpc,
    });
  }

  #makeTokenAccess(): TokenAccess | null {
    const { clock, config } = this.#ports;
    const { acl = null, datacenter } = config;
    if (acl === null) return null;
    const state = () => requireCluster(this.#consensus).fsm.state.acl;
    return new TokenAccess({ clock, datacenter, defaultPolicy: acl.defaultPolicy, state });
  }

  get #commandLevel(): number {
    return this.#ports.config.commandLevel ?? commandLevels.supported;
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
    this.#ports.folder.update({ finalized }).catch((error: unknown) => this.#halt(error));
  }

  #identity(): RpcPeer {
    const { name } = this.#ports.config;
    return {
      nodeId: this.id,
      node: name,
      kind: 'server',
      clusterId: this.clusterId,
      formerly: this.clusterIdentity()?.formerly ?? [],
    };
  }

  /** Returns the stored cluster identity, or null while this server is in no cluster. */
  clusterIdentity(): ClusterIdentity | null {
    return (this.#ports.folder.meta[identityKey] as ClusterIdentity | undefined) ?? null;
  }

  async #store(identity: ClusterIdentity): Promise<void> {
    await this.#ports.folder.update({ clusterId: identity.clusterId, [identityKey]: identity });
    try {
      await this.#enter(identity, { isNew: true });
    } catch (error) {
      if (!isExpected(error, 'STOPPING')) this.#halt(error);
    }
  }

  /** Opens the Raft log and starts Raft. `isNew` is true if this server has just got its cluster identity. */
  async #enter(identity: ClusterIdentity, { isNew = false } = {}): Promise<void> {
    const { disk, clock, random, logger, gossip, config, defer } = this.#ports;
    const { peerConnections } = this.#transport;
    const rpc = (id: ServerId) => peerConnections.rpc(id);
    const { name, datacenter } = config;
    this.#isOpening = true;
    const consensus: Consensus = await Consensus.open(
      identity,
      {
        id: this.id,
        disk,
        folders: this.#folders(),
        clock: this.#hostClock,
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
        onHalt: (error) => this.#halt(error),
        onApplied: (entry, applied, fsm) => {
          if (entry.index >= (this.#skipped.failed?.index ?? Number.POSITIVE_INFINITY))
            this.#skipped.forgetFailure().catch((error: unknown) => this.#halt(error));
          this.#noteLevel(fsm.state.level);
          this.notifyRules.update();
          this.#guard?.noteProgress();
          // Notify the leader's tasks of the restore later, because they may propose commands, and this
          // callback runs while Raft is applying an entry.
          if (applied.result?.kind === 'restore.finish') defer(() => this.#leaderTasks?.onRestored());
          this.#ports.onApplied?.(entry, applied, fsm);
        },
      },
      config.consensus,
    );
    this.#isOpening = false;
    this.#storedCommit = consensus.raftNode.status().commit;
    await this.notifyRules.open(identity.clusterId, () => consensus.fsm.state);
    const guard = this.#makeGuard(consensus, rpc, isNew ? 0 : (config.singleVoterWaitMs ?? 0));
    this.#guard = guard;
    // Start monitoring the quorum before confirming the node ID. After a power cut, a server that comes back
    // alone waits in `#confirmId` for the other servers, and must still report that there is no quorum.
    const monitor = this.#startMonitor(consensus, rpc);
    await this.#confirmId(consensus);
    this.#consensus = consensus;
    this.#leaderTasks = new LeaderTasks(
      {
        id: this.id,
        name,
        datacenter,
        consensus,
        gossip,
        clock,
        random,
        logger,
        notify: this.notifyRules,
        commandLevel: this.#commandLevel,
        initialEnrollment: this.#ports.authority?.initial ?? undefined,
        rpc,
        isConnected: (id) => peerConnections.isConnected(id),
        probeSelf: (params) => monitor.probe(params),
        localRpc: this.localRpc(),
        disk,
        folder: dirname(this.#folders().raft),
        mayHaveLostEntries: () => guard.mayHaveLostEntries(),
        pingAgent: (node) => this.localRpc().call('agent.output', { node, checks: [] }),
      },
      config,
    );
    void this.#leaderTasks.confirmedLeaves?.run(this.#stopping.signal);
    this.#transport.announceCluster(identity.clusterId);
    consensus.raftNode.onSoftState((softState) => this.#onSoftState(softState));
    consensus.raftNode.start();
    const { events } = consensus;
    const backfill = { events, clock, logger, otherServers: () => this.#others(), rpc };
    this.#stopTasks = startTask(async (signal) => {
      const { history, lastLeader, raftNode } = consensus;
      await Promise.all([
        backfillEvents(backfill, signal),
        history.index.follow(clock, events, signal),
        raftNode.wallClock.follow(rpc, signal),
        guard.run(signal),
        this.notifyRules.run(signal),
        findServers({ name, clock, gossip, state: () => consensus.fsm.state }, signal),
        lastLeader.follow(clock, raftNode, signal),
      ]);
    });
    this.#followAddresses();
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
      localRpc: () => this.localRpc(),
      singleVoterWaitMs,
      address: formatAddress(this.address),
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
    if (this.#isOutdated || this.#stopping.signal.aborted) return;
    const { folder, logger, onHalt } = this.#ports;
    this.#isOutdated = true;
    this.#monitor?.alarm.stop();
    consensus.raftNode.stop();
    void folder
      .update({ [outdatedKey]: error.message })
      .catch((failure: unknown) => logger.error(`cannot save why this server stops: ${messageOf(failure)}`))
      .then(() => reported)
      .then(() => onHalt(error));
  }

  #startMonitor(consensus: Consensus, rpc: (id: ServerId) => Rpc): ServerMonitor {
    const isWaiting = () => this.#consensus !== consensus;
    this.#monitor?.alarm.stop();
    const usages = () => this.#transport.usages?.() ?? null;
    const options = {
      ...this.#ports,
      id: this.id,
      skipped: this.#skipped,
      notify: this.notifyRules,
      consensus,
      rpc,
      isWaiting,
      usages,
    };
    this.#monitor = new ServerMonitor(options);
    this.#monitor.alarm.start();
    return this.#monitor;
  }

  /**
   * Waits until it is confirmed that no other running server has this server's node ID. The data directory
   * may be a copy of another server's, so this server must not vote or respond before that.
   */
  async #confirmId(consensus: Consensus): Promise<void> {
    const { voters } = consensus.raftNode.status().membership;
    // Smallest number of other voters that, together with this server, is a majority.
    const others = voters.includes(this.id) ? Math.floor(voters.length / 2) : 0;
    try {
      await this.#ports.confirmId?.(others);
    } catch (error) {
      this.#monitor?.alarm.stop();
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
  async #replaceDamagedLog(identity: ClusterIdentity): Promise<void> {
    const consensus = this.#consensus;
    if (!consensus?.isDamaged || identity.clusterId !== this.clusterId) {
      throw new ExpectedError('BAD_REQUEST', 'the Raft log of this server is not damaged');
    }
    this.#ports.logger.warn('deleted the corrupt Raft log; copying it again from the leader');
    this.#consensus = null;
    this.#guard = null;
    await this.#stopTasks();
    await consensus.stop();
    await Consensus.wipe(this.#ports.disk, this.#folders());
    await this.#enter(identity);
  }

  /** All other servers, the leader first. */
  #others(): ServerId[] {
    const { fsm, raftNode } = this.#consensus ?? {};
    const leader = raftNode?.softState.leader ?? null;
    const others = [...(fsm?.state.servers.keys() ?? [])].filter((id) => id !== this.id).sort();
    return others.sort((a, b) => Number(b === leader) - Number(a === leader));
  }

  #receive(messages: readonly RaftMessage[]): void {
    if (this.#consensus === null) return;
    const { fsm, events, raftNode } = this.#consensus;
    const position = { index: fsm.state.index, offset: events.last };
    const onFault = (error: unknown) => this.#halt(error);
    raftNode.receive(
      this.#guard!.admit(messages).filter((each) =>
        this.#skipped.admit(each, position, this.#ports.logger, onFault),
      ),
    );
  }

  #onSoftState(softState: SoftState): void {
    const { logger } = this.#ports;
    this.#followAddresses();
    this.#leaderTasks?.onSoftState(softState);
    if (softState.role === 'leader') logger.info(`this server is now leader (term ${softState.term})`);
    else if (softState.leader !== null) {
      logger.info(`server ${softState.leader} is now leader (term ${softState.term})`);
    }
  }

  #followAddresses(): void {
    this.#peerAddresses.update(this.#consensus?.raftNode.status().membership, this.#consensus?.fsm.state);
  }

  async #giveUpLeadership({ raftNode }: Consensus): Promise<void> {
    // The other servers may be stopping too, and then there is no next leader.
    await this.#leaderTasks?.responseTimes.save();
    try {
      await transferLeadership(raftNode, this.#ports.clock);
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#ports.logger.info(`cannot hand the leadership over to another server: ${messageOf(error)}`);
    }
  }

  #halt(error: unknown): void {
    this.#leaderTasks?.stop();
    this.#ports.logger.error(`stopping server ${formatAddress(this.address)}: ${messageOf(error)}`);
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
    const noted = this.#skipped.noteFailure(failure, this.#consensus?.events.last ?? 0);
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
      this.#monitor?.alarm.reportFailedEntry(`${failure.message}. ${advice}`),
    ]);
  }
}
