/**
 * State that a server has only while it is leader: progress of each peer, waiting reads, a leadership
 * transfer.
 */
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { RaftConfig } from './config.ts';
import { type IndexedMembership, memberIds } from './membership.ts';
import { LeaderReads } from './read-index.ts';
import { BatchSizes } from './tracker/batch-sizes.ts';
import { Progress } from './tracker/progress.ts';

/**
 * A leadership transfer in progress. The leader rejects proposals during the transfer, and gives it up after
 * an election timeout.
 */
export interface Transfer {
  readonly to: ServerId;
  readonly sinceTicks: number;
}

export interface LeaderStateOptions {
  readonly id: ServerId;
  readonly membership: IndexedMembership;
  readonly nextIndex: number;
  readonly nowTicks: number;
  readonly config: RaftConfig;
}

export class LeaderState {
  /**
   * The replication progress of all other servers. They are sorted by ID, so that messages are always sent in
   * the same order.
   */
  peers: readonly Progress[] = [];
  readonly reads: LeaderReads;
  /** Sizes of the entries that are still uncommitted, or not yet stored on the leader's own disk. */
  readonly uncommitted = new BatchSizes();
  transfer: Transfer | null = null;
  /**
   * True once this leader has told a peer to start an election (leadership transfer). From then on, the
   * leader must not rely on its lease to answer reads: voters ignore the lease in that election, and a
   * delayed message can start the election at any later time.
   */
  sentTimeoutNow = false;
  lastHeartbeatTicks: number;
  readonly #id: ServerId;
  readonly #config: RaftConfig;
  #byId = new Map<ServerId, Progress>();

  constructor({ id, membership, nextIndex, nowTicks, config }: LeaderStateOptions) {
    this.#id = id;
    this.#config = config;
    this.reads = new LeaderReads(config);
    this.lastHeartbeatTicks = nowTicks;
    this.updatePeers(membership, nextIndex, nowTicks);
  }

  peer(id: ServerId): Progress | undefined {
    return this.#byId.get(id);
  }

  /**
   * Starts tracking the servers that a new Raft configuration adds. Servers that it removes are kept for a
   * while, so that they still receive the entry that removes them.
   */
  updatePeers({ index, membership }: IndexedMembership, nextIndex: number, nowTicks: number): void {
    const members = new Set(memberIds(membership));
    members.delete(this.#id);
    for (const peer of this.peers) {
      if (!members.has(peer.id)) peer.removedTicks ??= nowTicks;
      else if (peer.removedTicks !== null) this.#byId.delete(peer.id);
    }
    for (const id of members) {
      if (this.#byId.has(id)) continue;
      this.#byId.set(
        id,
        new Progress({ id, session: index, next: nextIndex, nowTicks, config: this.#config }),
      );
    }
    this.#sortPeers();
  }

  /** Forgets the peers that were removed from the membership more than `ticksMax` ticks ago. */
  dropRemoved(nowTicks: number, ticksMax: number): void {
    const over = this.peers.filter(
      (peer) => peer.removedTicks !== null && nowTicks - peer.removedTicks > ticksMax,
    );
    if (over.length === 0) return;
    for (const peer of over) this.#byId.delete(peer.id);
    this.#sortPeers();
  }

  #sortPeers(): void {
    this.peers = [...this.#byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }
}
