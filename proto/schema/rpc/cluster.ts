/** Status of a server, and what servers ask of each other. */

import * as z from 'zod';
import type { PackedMessage } from '../../raft/encoding.ts';
import type { HistorySummary, SnapshotMeta } from '../../raft/raft.ts';
import type { Endpoint } from '../../runtime/host.ts';
import { call, message, type Nothing, noParams } from './wire.ts';

export interface ServerStatus {
  /** RPC address of the leader, or '' if unknown. */
  readonly leader: string;
  readonly leaderName: string;
  /** RPC addresses of the voters. */
  readonly peers: readonly string[];
  readonly clusterId: string;
  readonly logId: string;
  readonly term: number;
  readonly role: string;
  readonly commit: number;
  readonly applied: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  /**
   * Inclusive ranges of offsets for which the event log has no events, oldest first. The events were trimmed,
   * or skipped by a restored snapshot. Missing if the server has no event log.
   */
  readonly gaps?: ReadonlyArray<{ readonly from: number; readonly to: number }>;
  /**
   * The ranges of events that the disk of this server lacks, oldest first. Only servers get this field. It is
   * missing while the server examines a damaged file.
   */
  readonly lacking?: ReadonlyArray<{ readonly from: number; readonly to: number }>;
  /** The cluster's command level (see `proto/version.ts`). Missing while this server is in no cluster. */
  readonly level?: number;
  /** The time zone of the cluster. Missing while this server is in no cluster. */
  readonly timezone?: string;
  /** Milliseconds until an upgrade is finalized automatically. Missing unless all servers are upgraded. */
  readonly finalizesInMs?: number;
  /**
   * Set if this server has found no credentials of the caller. The term, indexes and offsets are then those
   * of an empty log.
   */
  readonly isRestricted?: true;
}

/** Exchanged by servers before they have a leader, to bootstrap a cluster. */
export interface BootstrapStatus {
  readonly nodeId: string;
  readonly name: string;
  readonly address: string;
  readonly datacenter: string;
  readonly expect: number;
  /** The server's cluster ID, or '' while its data directory is empty. */
  readonly clusterId: string;
  /**
   * Sorted node ids of the living servers with the same datacenter and `bootstrap_expect`, including this
   * one.
   */
  readonly sees: readonly string[];
  /**
   * Whether this server may be added to the cluster. It is false for a minute after the server has left the
   * Raft configuration, because it is about to stop.
   */
  readonly joins: boolean;
  /**
   * The highest command level that this server supports (`commandLevel`). The level rises with each release
   * that adds Raft commands.
   */
  readonly level: number;
  /** The version of rollcall that this server runs. */
  readonly version: string;
  /**
   * True if this server's Raft log is corrupt. It then neither votes nor acknowledges entries until the
   * leader has restored it.
   */
  readonly damaged: boolean;
  /** How far this server's history goes. Missing while the server has not opened a Raft log. */
  readonly history?: HistorySummary;
}

/** The clocks of one server, which the servers compare with each other. */
export interface ClockReport {
  /** The wall clock of the server's host, in Unix milliseconds. */
  readonly hostWallMs: number;
  readonly clusterMs: number;
  /**
   * The term of the leader whose cluster time this is. Null if the server has yet to learn that time, as
   * after a start.
   */
  readonly syncedTerm: number | null;
}

/** How many agents are connected to one server, and whether it can take more. */
export interface ServerLoad {
  readonly name: string;
  /** A server is `behind` while it has no leader, and until it has caught up after its start. */
  readonly state: 'behind' | 'serving' | 'stopping';
  readonly clientAgents: number;
  /** Null if the server has no remote port. */
  readonly remoteAgents: number | null;
  /** The server's `remote.advertise_url`, if it has one. */
  readonly remoteUrl: string | null;
}

const clusterIdentity = z.object({
  clusterId: z.uuid(),
  logId: z.uuid(),
  /** Node id and RPC address of each initial voter. */
  voters: z
    .array(z.object({ id: z.string().min(1), address: z.string() }))
    .min(1)
    .max(100)
    .readonly(),
  /**
   * The IDs that the cluster had earlier. Each recovery from a lost quorum gives the cluster a new ID, but
   * client agents may still connect with an earlier one.
   */
  formerly: z.array(z.uuid()).max(100).readonly().optional(),
  /** When `rollcall restore` made this cluster from a backup, in Unix milliseconds. */
  restoredWallMs: z.number().optional(),
  /**
   * The command level at which the cluster began: the highest that all initial voters supported. See `firstLevelOf`.
   */
  level: z.int().positive().optional(),
});
export type ClusterIdentity = Readonly<z.infer<typeof clusterIdentity>>;

const snapshotPosition = z.object({ index: z.int(), term: z.int() });
const snapshotMeta = z.custom<SnapshotMeta>((meta) => snapshotPosition.safeParse(meta).success);

/**
 * A batch of Raft messages. They are not validated, because only servers may send them and validation would
 * slow down every write.
 */
const raftMessages = z.object({ messages: z.custom<readonly PackedMessage[]>(Array.isArray) });

export const clusterRpc = {
  status: call(noParams).returns<ServerStatus>(),
  /**
   * Like `status`, but never restricted: it waits for a new token, and refuses a caller without credentials.
   */
  'status.full': call(noParams).returns<ServerStatus>(),
  'bootstrap.status': call(noParams).returns<BootstrapStatus>(),
  /** Bootstraps a server with an empty data directory. Returns its cluster id. */
  'bootstrap.take': call(clusterIdentity).returns<{ clusterId: string }>(),
  /**
   * Tells a server that wants to join that it is too old, because the cluster has finalized the upgrade to
   * `version`. The server then stops.
   */
  'bootstrap.refuse': call(z.object({ version: z.string().max(64) })).returns<Nothing>(),
  /**
   * Resets a server with a corrupt log after it was removed from the Raft configuration. It then joins like a
   * new server. Rejects with BAD_REQUEST if its log is intact.
   */
  'server.refill': call(clusterIdentity).returns<Nothing>(),
  /** Fetches a chunk of a snapshot; `bytes` is empty at the end. */
  'snapshot.read': call(z.object({ meta: snapshotMeta, position: z.int().nonnegative() })).returns<{
    bytes: Uint8Array;
    size: number;
  }>(),
  /**
   * Removes the server with this node ID from the Raft configuration, for `rollcall leave`. Rejects with
   * QUORUM if the cluster would lose its quorum.
   */
  'server.leave': call(z.object({ nodeId: z.string().min(1) })).returns<Nothing>(),
  /**
   * Tells an enrolled agent what it must not take from gossip: the servers of the Raft configuration, and the
   * number of nodes in the catalog. Rejects with NO_LEADER, because a server without a leader may be
   * outdated.
   */
  'cluster.directory': call(noParams).returns<{
    servers: ReadonlyArray<{ nodeId: string; name: string; address: Endpoint }>;
    nodeCount: number;
  }>(),
  'server.clock': call(noParams).returns<ClockReport>(),
  'server.load': call(noParams).returns<ServerLoad>(),
  /**
   * The wall clock on which the servers agree, in Unix milliseconds. `steps`: how often that clock has been
   * set. `bootedWallMs`: when the servers last started after all had booted, or 0. `isUnconfirmed`: that was
   * just now, and NTP may still set the clock.
   */
  'leader.time': call(noParams).returns<{
    wallMs: number;
    steps: number;
    bootedWallMs: number;
    isUnconfirmed?: boolean;
  }>(),
  'raft.messages': message(raftMessages),
};
