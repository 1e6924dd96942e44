/** The part of the replicated state that every table can use: the position in the Raft log, the event offsets and the catalog. */
import type { ServerId } from '../../proto/raft.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { Gap } from './offset-gaps.ts';

/** Offsets of the event log. The events themselves are in `server/events/event-log.ts`. */
export interface EventCount {
  /** Identifies the event log to which the offsets belong. */
  logId: string;
  /** First offset that retention keeps. */
  first: number;
  /** 0 before the first event. */
  last: number;
  /** Ascending. Replaced as a whole, never changed in place. */
  gaps: readonly Gap[];
  /** Time of the newest command, Unix milliseconds. */
  wallMs: number;
  /** One event per hour, oldest first, to find events by age. Replaced as a whole, never changed in place. */
  hours: readonly HourMark[];
}

/** The event at `offset` was written at this time of the cluster. */
export interface HourMark {
  readonly offset: number;
  readonly clusterMs: number;
}

export const hourMs = 60 * 60 * 1000;

/** A server of the committed Raft configuration. */
export interface KnownServer {
  /** `host:port` of its RPC. */
  readonly address: string;
  readonly voter: boolean;
}

/** Saved in the first record of a snapshot. */
export interface StateHead {
  /** Index of the last applied entry. */
  index: number;
  term: number;
  /** Command level of the cluster; it never falls. */
  level: number;
  /** Time of the cluster at the newest command, in milliseconds; it never falls. */
  clusterMs: number;
  readonly events: EventCount;
}

export interface CatalogState {
  catalog: Catalog;
  readonly servers: Map<ServerId, KnownServer>;
}

export type CoreState = StateHead & CatalogState;

/** One record of a snapshot. Each kind but `head` belongs to one table. */
export type StateRecord = readonly [kind: string, row: unknown];
