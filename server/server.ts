/**
 * A server: connects RPC with the parts in `replica.ts`, and starts and stops them.
 *
 *     listen for RPC ──▶ is there a cluster identity on disk? ── no ──▶ bootstrap ──▶ consensus ──▶ leader tasks
 *                                          └─────────────────── yes ────────────────────┘
 */

import { setMaxListeners } from 'node:events';
import { dirname } from 'node:path';
import { ExpectedError, isExpected } from '../proto/errors.ts';
import type { ServerId } from '../proto/raft/raft.ts';
import type { ClusterIdentity, Rpc, RpcHandlers, RpcPeer, ServerLoad } from '../proto/rpc/rpc.ts';
import type { Endpoint } from '../proto/runtime/host.ts';
import { KeyWrites, serverWaitMs } from '../proto/runtime/slices/key-writes.ts';
import type { PortTester } from '../proto/schema/rpc/liveness.ts';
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
import { withShiftedTimes } from './gossip-view.ts';
import { requireCluster, type ServerTransport } from './host.ts';
import type { AppliedNotifyPorts } from './notify/applied/destinations.ts';
import type { NotifyPorts } from './notify/notification.ts';
import { NotifyRules } from './notify/rules.ts';
import type { ServerPorts } from './options.ts';
import { Bootstrap } from './raft/bootstrap.ts';
import type { Consensus } from './raft/consensus/consensus.ts';
import { ForwardToLeader } from './raft/consensus/forward-to-leader.ts';
import { isRecovering } from './raft/consensus/recover-quorum.ts';
import { restoringKey } from './raft/consensus/restore-cluster.ts';
import { withWallClock } from './raft/consensus/wall-clock.ts';
import { Readiness } from './readiness.ts';
import { Replica } from './replica.ts';
import { catalogReadWith } from './state/reads/catalog.ts';

export type { ServerFolder, ServerLinks, ServerTransport, TransportHost } from './host.ts';
export type { ServerConfig, ServerPorts } from './options.ts';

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
  readonly #transport: ServerTransport;
  readonly #replica: Replica;
  readonly #bootstrap: Bootstrap;
  readonly #handlers: RpcHandlers;
  readonly #stopping = new AbortController();
  /** Aborts when the server begins to stop, which can be long before `#stopping`. */
  readonly #draining = new AbortController();
  readonly #readiness: Readiness;
  #address: Endpoint | null = null;
  #leftMs = Number.NEGATIVE_INFINITY;
  #stopGossip: () => void = () => {};

  constructor(given: ServerPorts) {
    // All parts of the server use the wall clock of the cluster. Only `Consensus` gets that of the host.
    const hostClock = given.clock;
    const clock = withWallClock(hostClock, () => this.consensus?.raftNode.wallClock.ms ?? hostClock.wallMs());
    const gossip = withShiftedTimes(given.gossip, () => {
      const shiftMs = clock.wallMs() - hostClock.wallMs();
      // The host's clock may have advanced between the two readings.
      return Math.abs(shiftMs) < 1_000 ? 0 : shiftMs;
    });
    const ports = { ...given, clock, gossip };
    this.#ports = ports;
    const { config } = ports;
    // Turn off the warning that Node.js prints for more than ten listeners, because each waiting call adds a
    // listener to this signal.
    setMaxListeners(0, this.#stopping.signal);
    const rpc = (id: ServerId): Rpc => this.#transport.peerConnections.rpc(id);
    const consensus = () => this.#replica.readable;
    this.notifyRules = new NotifyRules({
      name: config.name,
      timezone: config.timezone,
      clock,
      disk: ports.disk,
      dataDir: dirname(ports.folder.part('raft')),
      logger: ports.logger,
      own: ports.notify ?? noNotifications,
      applied: ports.appliedNotify ?? noNotifications,
      onChange: () => ports.defer(() => this.#replica.leaderTasks?.notify.reload()),
    });
    this.#replica = new Replica(ports, {
      hostClock,
      commandLevel: this.#commandLevel,
      notifyRules: this.notifyRules,
      stopping: this.#stopping.signal,
      transport: () => this.#transport,
      address: () => this.address,
      localRpc: () => this.localRpc(),
    });
    const replica = this.#replica;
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
        otherServers: () => replica.others(),
        rpc,
        onBug: (error) => replica.halt(error),
      }),
      testPorts: ports.testPorts ?? noPortTests,
      leader,
      keyWrites: new KeyWrites(clock, serverWaitMs),
      journalWrites: new CallGroups(clock),
      consensus,
      receive: (messages) => replica.receive(messages),
      leaderTasks: () => replica.leaderTasks,
      isReplaying: () => replica.isReplaying,
      isBehind: () => this.#readiness.isBehind,
      monitor: () => replica.monitor,
      notify: this.notifyRules,
      otherServers: () => replica.others(),
      rpc,
      isConnected: (id) => this.#transport.peerConnections.isConnected(id),
      agents: (nodeId) => this.#transport.agents(nodeId),
      contactAgoMs: (node, nodeId) => this.#transport.lastContacts?.agoMs(node, nodeId),
      load: () => this.#load(),
      bootstrapStatus: () => ({
        ...this.#bootstrap.status(),
        joins: this.#ports.clock.nowMs() - this.#leftMs >= leaveMs,
        damaged: replica.consensus?.isDamaged ?? false,
        ...(replica.guard && { history: replica.guard.summary() }),
      }),
      acceptIdentity: (identity) => this.#bootstrap.acceptIdentity(identity),
      stopAsTooOld: (version) => {
        const text = `this server cannot join: it runs rollcall ${programVersion}, which is too old for its cluster. Install ${version}, as on the leader, and start the agent again.`;
        // Answer the leader first.
        ports.defer(() => replica.halt(new ExpectedError('VERSION_TOO_OLD', text)));
      },
      refill: (identity) => replica.replaceDamagedLog(identity),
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
      summary: () => replica.guard?.serverSummary(),
      onServerHello: (hello) => {
        if (hello.clusterId === this.clusterId) ports.onServerSeen?.(hello.summary.address);
        replica.guard?.meet(hello);
      },
      onClosed: ({ node }) => {
        if (!this.#stopping.signal.aborted) ports.gossip.probe(node);
      },
    });
    this.#bootstrap = this.#makeBootstrap(rpc);
    this.#readiness = new Readiness({
      id: this.id,
      clock,
      consensus,
      isLoading: () => replica.isLoading,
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
    return this.#replica.consensus;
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
    if (identity !== null) await this.#replica.enter(identity);
    this.#stopGossip = this.#ports.gossip.onChange(({ member }) => {
      if (member.server !== null) this.#replica.followAddresses();
    });
    this.#replica.followAddresses();
    this.#bootstrap.start();
    void this.#readiness.run(this.#draining.signal);
    void rebalance(this.#movePorts(), this.#draining.signal);
  }

  /** See `Replica.isLoading`. */
  get isLoading(): boolean {
    return this.#replica.isLoading;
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
    this.#replica.onCluster(listener);
  }

  /** See `Replica.reportExit`. */
  reportExit(): Promise<void> {
    return this.#replica.reportExit();
  }

  /** Applies the notification settings after the agent's configuration has been reloaded. */
  reload(): void {
    this.notifyRules.reload();
    this.#replica.leaderTasks?.notify.reload();
  }

  /** Prepares for `stop` by moving the agents to other servers, which can take several minutes. */
  async drain(cutShort: AbortSignal): Promise<void> {
    this.#draining.abort();
    const consensus = this.#replica.consensus;
    if (consensus === null) return;
    const { raftNode } = consensus;
    const ports = {
      ...this.#movePorts(),
      leaderlessMs: () => (raftNode.softState.leader === null ? raftNode.lastContactMs : 0),
      giveUpLeadership: async () => {
        if (raftNode.isLeader) await this.#replica.giveUpLeadership(consensus);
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
    const consensus = this.#replica.consensus;
    if (consensus?.raftNode.isLeader) await this.#replica.giveUpLeadership(consensus);
    await this.#replica.leaderTasks?.responseTimes.save();
    this.#stopping.abort();
    await this.#replica.stop();
    await this.#transport.stop();
  }

  /** Leaves the Raft configuration. Rejects with QUORUM when too few servers would remain. */
  async leave(): Promise<void> {
    if (this.#replica.consensus === null) return;
    await this.#replica.leaderTasks?.responseTimes.save();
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
      connectedServers: () => this.#replica.others().filter((id) => peerConnections.isConnected(id)),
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
    const state = () => requireCluster(this.#replica.consensus).fsm.state;
    return new TokenAccess({ clock, datacenter, defaultPolicy: acl.defaultPolicy, state });
  }

  get #commandLevel(): number {
    return this.#ports.config.commandLevel ?? commandLevels.supported;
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
      await this.#replica.enter(identity, { isNew: true });
    } catch (error) {
      if (!isExpected(error, 'STOPPING')) this.#replica.halt(error);
    }
  }
}
