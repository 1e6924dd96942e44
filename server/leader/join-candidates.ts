/**
 * Finds servers that gossip reports and the Raft configuration does not contain, and asks them whether they
 * can join.
 */

import { type ErrorCode, ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Membership, ServerId } from '../../proto/raft/raft.ts';
import type { BootstrapStatus, ClusterIdentity } from '../../proto/rpc/rpc.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { programVersion } from '../../proto/version.ts';
import type { GossipMember } from '../gossip-view.ts';
import type { LeaderContext } from './context.ts';

export interface JoinCandidatesPorts extends Pick<LeaderContext, 'enrollment' | 'gossip' | 'logger' | 'rpc'> {
  isConnected(server: ServerId): boolean;
  readonly identity: ClusterIdentity;
  /** Servers that an operator removed; they are not added again. */
  bannedServers(): ReadonlySet<ServerId>;
  /**
   * Returns the cluster's command level (the version of its set of Raft commands), which a joining server
   * must support.
   */
  commandLevel(): number;
}

const callTimeoutMs = 2_000;
/**
 * The errors that are logged when a server cannot join, because an operator has to act on them. Each server
 * is logged only once.
 */
const loggedCodes: readonly ErrorCode[] = ['FOREIGN_CLUSTER', 'PROTOCOL', 'VERSION_TOO_OLD'];
/** Timeout of `server.refill`. It is longer because a server deletes its corrupt log before it answers. */
const refillTimeoutMs = 10_000;

export class JoinCandidates {
  readonly #ports: JoinCandidatesPorts;
  /** The servers for which a reason why they cannot join has already been logged. */
  readonly #logged = new Set<ServerId>();

  constructor(ports: JoinCandidatesPorts) {
    this.#ports = ports;
  }

  /**
   * Returns a server that is ready to join, or null. It must have this cluster's identity, and its Raft log
   * must be empty or intact.
   */
  async find(membership: Membership): Promise<GossipMember | null> {
    const known = new Set([...membership.voters, ...membership.learners, ...this.#ports.bannedServers()]);
    for (const member of this.#ports.gossip.members()) {
      if (member.server === null || member.id === '' || !isReachable(member) || known.has(member.id))
        continue;
      // Waiting for invented servers would hold up autopilot.
      if (this.#ports.enrollment && !this.#ports.isConnected(member.id)) continue;
      try {
        if (await this.#canJoin(member.id)) return member;
      } catch (error) {
        if (!isExpected(error)) throw error;
        this.#logOnce(member, error);
      }
    }
    return null;
  }

  /** Whether the server reports a corrupt log; false when it does not answer. */
  async isDamaged(id: ServerId): Promise<boolean> {
    return (await this.#memberStatus(id))?.damaged === true;
  }

  /** Whether the server answers right now, belongs to this cluster, and has an intact Raft log. */
  async isResponding(id: ServerId): Promise<boolean> {
    return (await this.#memberStatus(id))?.damaged === false;
  }

  /** Asks a server for its name and RPC address; null when it does not answer. */
  async identityOf(id: ServerId): Promise<Pick<BootstrapStatus, 'name' | 'address'> | null> {
    return this.#ports.isConnected(id) ? await this.#memberStatus(id) : null;
  }

  /** Asks a server for its status. Returns null if it does not answer or belongs to another cluster. */
  async #memberStatus(id: ServerId): Promise<BootstrapStatus | null> {
    try {
      const status = await this.#ask(id);
      return status.clusterId === this.#ports.identity.clusterId ? status : null;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return null;
    }
  }

  /**
   * Prepares a server for joining and returns true, or returns false if it does not want to join. Rejects
   * with FOREIGN_CLUSTER or VERSION_TOO_OLD, or if the server does not answer.
   */
  async #canJoin(id: ServerId): Promise<boolean> {
    const { identity, rpc, commandLevel } = this.#ports;
    const status = await this.#ask(id);
    if (!status.joins) return false;
    let { clusterId } = status;
    if (status.level < commandLevel() && ['', identity.clusterId].includes(clusterId)) {
      // Tell the server too, because the operator who has started it reads its log and not that of the
      // leader.
      await rpc(id).call('bootstrap.refuse', { version: programVersion }, { timeoutMs: callTimeoutMs });
      const text = `it runs rollcall ${status.version}, which is too old for this cluster: install ${programVersion} on it`;
      throw new ExpectedError('VERSION_TOO_OLD', text);
    }
    if (clusterId === '') {
      ({ clusterId } = await rpc(id).call('bootstrap.take', identity, { timeoutMs: callTimeoutMs }));
    } else if (status.damaged && clusterId === identity.clusterId) {
      await rpc(id).call('server.refill', identity, { timeoutMs: refillTimeoutMs });
    }
    if (clusterId !== identity.clusterId)
      throw new ExpectedError('FOREIGN_CLUSTER', `it belongs to cluster ${clusterId}`);
    return true;
  }

  #ask(id: ServerId): Promise<BootstrapStatus> {
    return this.#ports.rpc(id).call('bootstrap.status', {}, { timeoutMs: callTimeoutMs });
  }

  #logOnce(member: GossipMember, error: ExpectedError): void {
    if (!loggedCodes.includes(error.code) || this.#logged.has(member.id)) return;
    this.#logged.add(member.id);
    this.#ports.logger.warn(`server ${member.name} cannot join: ${error.message}`);
  }
}
