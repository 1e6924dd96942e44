/**
 * The part of the replicated state that every table can use: the position in the Raft log, the event offsets
 * and the catalog.
 */

import type { ServerId } from '../../../proto/raft/raft.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import type { ByNode } from '../catalog/by-node.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { RuledState } from './former-rules.ts';
import type { Gap } from './offset-gaps.ts';

/** Offsets of the event log. The events themselves are in `server/events/event-log.ts`. */
export interface EventCount {
  /** Identifies the event log to which the offsets belong. */
  logId: string;
  /** Offset of the oldest event that retention has not removed. */
  first: number;
  /** Offset of the newest event; 0 before the first event. */
  last: number;
  /**
   * The ranges of skipped offsets, in ascending order. The array is replaced as a whole, never changed in
   * place.
   */
  gaps: readonly Gap[];
  /** Time of the newest command, Unix milliseconds. */
  wallMs: number;
  /**
   * The offset and time of the first event in each hour, oldest first. Retention uses this list to find
   * events by age. The array is replaced as a whole, never changed in place.
   */
  hours: readonly HourMark[];
}

/** Records that the event at `offset` was written at the cluster time `clusterMs`. */
export interface HourMark {
  readonly offset: number;
  readonly clusterMs: number;
}

export const hourMs = 60 * 60 * 1000;

/** A server of the committed Raft configuration. */
export interface KnownServer {
  /** The server's RPC address as `host:port`. */
  readonly address: string;
  readonly voter: boolean;
}

/** The part of the state that belongs to no table. It is saved in the first record of a snapshot. */
export interface StateHead {
  /** Index of the last applied entry. */
  index: number;
  term: number;
  /**
   * The cluster's command level, a version number that determines which Raft commands may be used. It never
   * decreases.
   */
  level: number;
  /** Cluster time of the newest command, in milliseconds; it never decreases. */
  clusterMs: number;
  readonly events: EventCount;
}

export interface CatalogState {
  catalog: Catalog;
  readonly servers: Map<ServerId, KnownServer>;
}

/** What subscribers were told of nodes, as far as the catalog does not have it; see `catalog/listed-nodes.ts`. */
export interface ListedNodesState {
  /** The site of each node that has one. */
  readonly listedSites: Map<string, string>;
  /** The maintenance checks of hosts that have left, by check id. Their maintenance goes on. */
  readonly keptMaintenance: ByNode<CheckRow>;
}

export type CoreState = StateHead & CatalogState & ListedNodesState & RuledState;

/** One record of a snapshot. Every kind of record except `head` belongs to one table. */
export type StateRecord = readonly [kind: string, row: unknown];
