/**
 * Creates a new cluster from servers that belong to none (Consul's `bootstrap_expect`). When the expected
 * number of servers is visible in gossip and they all see each other, the server with the lowest node id
 * creates the cluster identity (cluster id, log id, first voters) and sends it to the others.
 *
 *     no cluster ──▶ N servers visible? ──▶ lowest node id? ──▶ all N see the same N, none has a cluster ──▶ create identity
 *          ▲                                                                                                   │
 *          └───────────── the others store the first identity that they receive ◀──────────────────────────────┘
 *
 * After a crash at any point, each server that has stored the identity continues to send it.
 */

import { ExpectedError, isExpected, messageOf } from '../../proto/errors.ts';
import { formatAddress } from '../../proto/parse/address.ts';
import { makeUuid } from '../../proto/parse/uuid.ts';
import type { ServerId } from '../../proto/raft/raft.ts';
import type { BootstrapStatus, ClusterIdentity, Rpc } from '../../proto/rpc/rpc.ts';
import type { Clock, Endpoint, Random } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { programVersion } from '../../proto/version.ts';
import type { GossipMember, GossipView } from '../gossip-view.ts';

export interface BootstrapIdentity {
  readonly nodeId: ServerId;
  readonly name: string;
  readonly datacenter: string;
  /**
   * The `bootstrap_expect` setting. With 0, this server never creates a cluster, and waits until an existing
   * cluster adds it.
   */
  readonly expect: number;
  /** The highest command level that this server supports. */
  readonly level: number;
}

export interface BootstrapPorts {
  readonly identity: BootstrapIdentity;
  readonly gossip: GossipView;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** RPC address of this server. */
  address(): Endpoint;
  /**
   * Whether the agent's first attempt to join the gossip pool has finished. Before that, this server may not
   * yet see an existing cluster.
   */
  hasTriedToJoin(): boolean;
  /**
   * Returns the stored cluster identity (cluster ID, event log ID and first voters), or null while this
   * server is in no cluster.
   */
  clusterIdentity(): ClusterIdentity | null;
  /**
   * Stores the cluster identity durably, which makes this server a part of the cluster. It is called only
   * once.
   */
  store(identity: ClusterIdentity): Promise<void>;
  rpc(server: ServerId): Rpc;
}

/** Milliseconds between two attempts to create a cluster. */
const lookMs = 200;
/**
 * Milliseconds between two attempts to send the identity of the new cluster to a server that does not
 * respond.
 */
const offerMs = 500;
const callTimeoutMs = 2_000;
/** Minimum time between two log lines with the same reason for waiting. */
const sayMs = 10_000;

export class Bootstrap {
  readonly #ports: BootstrapPorts;
  readonly #stopping = new AbortController();
  #storing: Promise<void> | null = null;
  #logged = { reason: '', atMs: Number.NEGATIVE_INFINITY };

  constructor(ports: BootstrapPorts) {
    this.#ports = ports;
  }

  start(): void {
    void this.#run(this.#stopping.signal);
  }

  /**
   * Stops bootstrapping, and waits until a pending write of the cluster identity has finished. An error of
   * that write is ignored here, because it has already been logged.
   */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#storing?.catch(() => {});
  }

  /** Returns this server's answer to `bootstrap.status`, except the fields that `Server` adds. */
  status(): Omit<BootstrapStatus, 'damaged' | 'joins'> {
    const { nodeId, name, datacenter, expect, level } = this.#ports.identity;
    return {
      level,
      version: programVersion,
      nodeId,
      name,
      datacenter,
      expect,
      address: formatAddress(this.#ports.address()),
      clusterId: this.#ports.clusterIdentity()?.clusterId ?? '',
      sees: this.#matchingServers(),
    };
  }

  /**
   * Handles `bootstrap.take`, with which another server offers the identity of a new cluster. Stores that
   * identity unless this server already has one, and returns this server's cluster ID.
   */
  async acceptIdentity(identity: ClusterIdentity): Promise<{ clusterId: string }> {
    if (this.#stopping.signal.aborted) throw new ExpectedError('STOPPING');
    if (this.#ports.clusterIdentity() === null) await (this.#storing ?? this.#store(identity));
    return { clusterId: this.#ports.clusterIdentity()?.clusterId ?? '' };
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, clusterIdentity } = this.#ports;
    await sleep(clock, 0, signal);
    while (!signal.aborted) {
      if (clusterIdentity() === null) await this.#tryBootstrap();
      const identity = clusterIdentity();
      if (identity !== null && (await this.#distribute(identity))) return;
      await sleep(clock, identity === null ? lookMs : offerMs, signal);
    }
  }

  /** Creates a cluster if all conditions are met. */
  async #tryBootstrap(): Promise<void> {
    const { nodeId, expect } = this.#ports.identity;
    if (expect === 0)
      return this.#logReason('bootstrap_expect is not set: waiting for a cluster to add this server');
    const first = this.#matchingServers().slice(0, expect);
    if (first.length < expect)
      return this.#logReason(
        [`waiting for servers: found ${first.length} of ${expect}`, ...this.#incompatibleServers()].join(
          '; ',
        ),
      );
    if (first[0] !== nodeId) return;
    if (!this.#ports.hasTriedToJoin())
      return this.#logReason('waiting for the first attempt to join: there may already be a cluster');
    const statuses = await this.#askAll();
    const reason =
      statuses === null ? 'not all visible servers respond' : this.#reasonToWait(statuses, first);
    if (reason !== null) return this.#logReason(`not bootstrapping yet: ${reason}`);
    // While this server waited for the answers, another server may have sent it a cluster identity. Do not
    // create a second cluster then.
    if (this.#ports.clusterIdentity() !== null || this.#storing !== null || this.#stopping.signal.aborted)
      return;
    await this.#store({
      clusterId: makeUuid(this.#ports.random),
      logId: makeUuid(this.#ports.random),
      voters: first.map((id) => ({ id, address: this.#addressOf(id, statuses!) })),
      level: Math.min(...first.map((id) => (statuses!.get(id) ?? this.#ports.identity).level)),
    });
  }

  /**
   * Asks all other visible servers for their bootstrap status. Returns null if any of them does not respond,
   * because that server may already belong to a cluster.
   */
  async #askAll(): Promise<Map<ServerId, BootstrapStatus> | null> {
    const others = this.#servers().filter((member) => member.id !== this.#ports.identity.nodeId);
    try {
      const answers = await Promise.all(
        others.map(({ id }) =>
          this.#ports.rpc(id).call('bootstrap.status', {}, { timeoutMs: callTimeoutMs }),
        ),
      );
      return new Map(answers.map((answer) => [answer.nodeId, answer]));
    } catch (error) {
      if (!isExpected(error)) throw error;
      return null;
    }
  }

  #reasonToWait(statuses: ReadonlyMap<ServerId, BootstrapStatus>, first: readonly ServerId[]): string | null {
    const { nodeId, expect, datacenter } = this.#ports.identity;
    for (const status of statuses.values()) {
      if (status.clusterId !== '')
        return `${status.name} belongs to cluster ${status.clusterId}, which will add this server`;
    }
    for (const id of first) {
      const status = statuses.get(id);
      if (id === nodeId) continue;
      if (status === undefined) return `server ${id} responds with a different node id`;
      if (status.expect !== expect) return `${status.name} expects ${status.expect} servers, not ${expect}`;
      if (status.datacenter !== datacenter) return `${status.name} is in datacenter ${status.datacenter}`;
      if (first.some((each, i) => each !== status.sees[i]))
        return `${status.name} does not see the same servers`;
    }
    return null;
  }

  /**
   * Sends the cluster identity to the other initial voters. Returns true once each of them has stored it or
   * turns out to belong to another cluster.
   */
  async #distribute(identity: ClusterIdentity): Promise<boolean> {
    const { nodeId } = this.#ports.identity;
    const others = identity.voters.filter(({ id }) => id !== nodeId);
    const results = await Promise.all(others.map(({ id }) => this.#offer(id, identity)));
    return results.every((isSettled) => isSettled);
  }

  async #offer(id: ServerId, identity: ClusterIdentity): Promise<boolean> {
    // The server is not visible in gossip yet, so try again later.
    if (!this.#servers().some((member) => member.id === id)) return false;
    try {
      const { clusterId } = await this.#ports
        .rpc(id)
        .call('bootstrap.take', identity, { timeoutMs: callTimeoutMs });
      if (clusterId !== identity.clusterId) {
        this.#ports.logger.error(
          `server ${id} was expected in cluster ${identity.clusterId} but belongs to ${clusterId}`,
        );
      }
      return true;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return isExpected(error, 'FOREIGN_CLUSTER');
    }
  }

  async #store(identity: ClusterIdentity): Promise<void> {
    this.#storing = this.#ports.store(identity);
    try {
      await this.#storing;
      this.#ports.logger.info(
        `joined cluster ${identity.clusterId} (bootstrapped with ${identity.voters.length} voters)`,
      );
    } catch (error) {
      this.#ports.logger.error(`cannot store the cluster id: ${messageOf(error)}`);
    } finally {
      this.#storing = null;
    }
  }

  /** Reachable servers according to gossip, including this one, sorted by node id. */
  #servers(): readonly GossipMember[] {
    return this.#ports.gossip
      .members()
      .filter((member) => member.server !== null && member.id !== '' && isReachable(member))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Node ids of the servers with the same datacenter and `bootstrap_expect`, including this one. */
  #matchingServers(): ServerId[] {
    const { nodeId, expect, datacenter } = this.#ports.identity;
    const others = this.#servers().filter(
      (member) =>
        member.id !== nodeId && member.server?.expect === expect && member.datacenter === datacenter,
    );
    return [...others.map((member) => member.id), nodeId].sort();
  }

  /**
   * Returns a message for each visible server that does not count toward `bootstrap_expect`, because it has
   * another datacenter or expects another number of servers.
   */
  #incompatibleServers(): string[] {
    const { expect, datacenter } = this.#ports.identity;
    return this.#servers().flatMap((member) => {
      if (member.datacenter !== datacenter) return [`${member.name} is in datacenter ${member.datacenter}`];
      const theirs = member.server?.expect ?? 0;
      // Do not report servers without `bootstrap_expect` (0). They are meant to wait until a cluster adds
      // them.
      return theirs === expect || theirs === 0 ? [] : [`${member.name} expects ${theirs} servers`];
    });
  }

  #addressOf(id: ServerId, statuses: ReadonlyMap<ServerId, BootstrapStatus>): string {
    return statuses.get(id)?.address ?? formatAddress(this.#ports.address());
  }

  #logReason(reason: string): void {
    const nowMs = this.#ports.clock.nowMs();
    if (reason === this.#logged.reason && nowMs - this.#logged.atMs < sayMs) return;
    this.#logged = { reason, atMs: nowMs };
    this.#ports.logger.info(reason);
  }
}
