/** Subscriptions to the event log, and histories. */
import { z } from 'zod';
import { cursorName } from '../command.ts';
import type { HealthEvent, StreamRecord } from '../event.ts';
import { call, stream } from './wire.ts';

const names = z.array(z.string().max(1_000)).max(1_000).readonly();
const eventFilter = z.object({
  kinds: names,
  nodes: names,
  services: names,
  checks: names,
  statuses: names,
  tags: names,
  /** `NAME=VALUE`. */
  labels: names,
  /** Expression in Consul's filter language. */
  expression: z.string(),
});
/** Selects events. Empty lists and '' select all. */
export type EventFilter = Readonly<z.infer<typeof eventFilter>>;

const readParams = z.object({
  /** Null: from now. Items are stream records in order; a server that is behind waits. */
  after: z.int().nonnegative().nullable(),
  logId: z.string().max(128),
  filter: eventFilter,
  /**
   * Name of a cursor. With `after` null the stream starts after its acknowledged offset; a new cursor starts now. One subscriber at a
   * time reads with a cursor: a second one waits until the first has disconnected or has not read anything for 10 s.
   */
  cursor: cursorName.optional(),
  /** Send the position each time the stream has skipped the newest event. Default: only now and then. */
  positions: z.boolean().optional(),
  /** The subscriber acknowledges events. If it has not acknowledged what it got for 10 s, the next one may read. */
  confirms: z.boolean().optional(),
});

const eventSearch = z.object({
  filter: eventFilter,
  /** Words that must all be in the names, the kind or the output. */
  text: z.string().max(1_000),
  /** Only offsets between these two. Null: to the end of the log. */
  after: z.int().nonnegative(),
  before: z.int().positive().nullable(),
  limit: z.int().min(1).max(1_000),
});
export type EventSearch = Readonly<z.infer<typeof eventSearch>>;

export interface FoundEvents {
  /** Newest first, with the name that the check has now, or ''. */
  readonly events: ReadonlyArray<{ readonly event: HealthEvent; readonly checkName: string }>;
  /** The `before` of the search for older events; 0 if there are none. */
  readonly before: number;
  /** RFC 3339 time back to which the search reached; '' if the log still has its first event and all of it was searched. */
  readonly since: string;
  /** All gaps of the log. */
  readonly gaps: ReadonlyArray<{ readonly from: number; readonly to: number; readonly reason: string }>;
  /** Of the last event of the log. */
  readonly offset: number;
  readonly logId: string;
}

const historyQuery = z.object({
  node: z.string().min(1),
  check: z.string(),
  /** Unix milliseconds. The event log may start later. */
  sinceWallMs: z.number().nonnegative(),
});
/** Query for the history of a check, or of the node if `check` is ''. */
export type HistoryQuery = Readonly<z.infer<typeof historyQuery>>;

/** A period with one status or state. The latest one has no end. */
export interface HistorySpan {
  readonly status: string;
  readonly fromWallMs: number;
  readonly toWallMs: number | null;
  /** Offset of the event that started it; 0 if unknown. */
  readonly offset: number;
  /** Output of that event; '' in the older periods of a long response. */
  readonly output: string;
}

/**
 * A period without a leader, in Unix milliseconds. After a restart of all servers its start may be too early.
 */
export interface LeaderLossTime {
  readonly fromWallMs: number;
  readonly toWallMs: number;
}

export interface HistoryAnswer {
  /** Oldest first. */
  readonly spans: readonly HistorySpan[];
  /** Number of changes since `sinceWallMs`, including those whose periods were omitted. */
  readonly changes: number;
  /** Healthy time and known time, until `untilWallMs`. For a node, these are its recorded up time, and that plus its down time. */
  readonly upMs: number;
  readonly knownMs: number;
  readonly untilWallMs: number;
  /** Start of the current status, even if before `sinceWallMs`; null if unknown. */
  readonly statusSinceWallMs: number | null;
  /** The log starts after `sinceWallMs`, or there were too many changes and the oldest were omitted. */
  readonly truncated: boolean;
  /**
   * For a node: periods without a leader, oldest first. A failure in such a period is recorded only if an
   * agent that detected it is still running afterwards.
   */
  readonly leaderless: readonly LeaderLossTime[];
  readonly offset: number;
  readonly logId: string;
}

export const eventRpc = {
  'events.read': stream(readParams).yields<StreamRecord>(),
  'events.search': call(eventSearch).returns<FoundEvents>(),
  'events.history': call(historyQuery).returns<HistoryAnswer>(),
};
