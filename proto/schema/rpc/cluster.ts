/** Status of a server, and what servers ask of each other. */
import { z } from 'zod';
import type { RaftMessage, SnapshotMeta } from '../../raft.ts';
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
   * Ranges of offsets without an event, inclusive, oldest first: trimmed events and gaps. Missing if the
   * server has no event log.
   */
  readonly gaps?: ReadonlyArray<{ readonly from: number; readonly to: number }>;
}

/** Exchanged by servers before they have a leader, to bootstrap a cluster. */
export interface BootstrapStatus {
  readonly nodeId: string;
  readonly name: string;
  readonly address: string;
  readonly datacenter: string;
  readonly expect: number;
  /** '' while the data directory is empty. */
  readonly clusterId: string;
  /**
   * Sorted node ids of the living servers with the same datacenter and `bootstrap_expect`, including this
   * one.
   */
  readonly sees: readonly string[];
  /**
   * False for a minute after it has left the Raft configuration: it is about to stop and must not be added
   * again.
   */
  readonly joins: boolean;
  /** Highest command level that it supports (`commandLevel`). */
  readonly level: number;
  /** Its Raft log is corrupt: it neither votes nor acknowledges entries until the leader has restored it. */
  readonly damaged: boolean;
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
  /** Ids that the cluster had before each recovery from a lost quorum. Agents may still use them. */
  formerly: z.array(z.uuid()).max(100).readonly().optional(),
});
export type ClusterIdentity = Readonly<z.infer<typeof clusterIdentity>>;

const snapshotPosition = z.object({ index: z.int(), term: z.int() });
const snapshotMeta = z.custom<SnapshotMeta>((meta) => snapshotPosition.safeParse(meta).success);

/** The messages are not validated: only servers may send them, and every write passes through here. */
const raftMessages = z.object({ messages: z.custom<readonly RaftMessage[]>(Array.isArray) });

export const clusterRpc = {
  status: call(noParams).returns<ServerStatus>(),
  'bootstrap.status': call(noParams).returns<BootstrapStatus>(),
  /** Bootstraps a server with an empty data directory. Returns its cluster id. */
  'bootstrap.take': call(clusterIdentity).returns<{ clusterId: string }>(),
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
  /** This server leaves the Raft configuration (`rollcall leave`). Rejects with QUORUM. */
  'server.leave': call(z.object({ nodeId: z.string().min(1) })).returns<Nothing>(),
  /** The leader's wall clock in Unix milliseconds. */
  'leader.time': call(noParams).returns<{ wallMs: number }>(),
  'raft.messages': message(raftMessages),
};
