/**
 * RPC methods for subscribing to the event log, searching it, and reading the status history of a node or
 * check.
 */
import * as z from 'zod';
import type { EventPage } from '../../rpc/event-page.ts';
import { cursorName } from '../command.ts';
import type { HealthEvent, StreamRecord } from '../event.ts';
import { call, type Nothing, stream } from './wire.ts';

const names = z.array(z.string().max(1_000)).max(1_000).readonly();
export const eventFilter = z.object({
  kinds: names,
  nodes: names,
  sites: names.exactOptional(),
  services: names,
  checks: names,
  statuses: names,
  tags: names,
  /** Labels that the event's check must have, each as `NAME=VALUE`. */
  labels: names,
  /** Expression in Consul's filter language. */
  expression: z.string(),
  /** Leaves the values out of `definitions.applied`, whatever the token may read. */
  hidesDefinitions: z.boolean().exactOptional(),
});
/** Selects events. Empty lists and '' select all. */
export type EventFilter = Readonly<z.infer<typeof eventFilter>>;

const readParams = z.object({
  /**
   * The offset after which the stream starts, or null to start with the next new event. Records are sent in
   * order. A server whose log has not reached this offset yet waits for it.
   */
  after: z.int().nonnegative().nullable(),
  logId: z.string().max(128),
  filter: eventFilter,
  /**
   * Name of a cursor. If `after` is null, the stream starts after the cursor's acknowledged offset, or at the
   * end of the log for a new cursor. Only one subscriber at a time can read with a cursor. A second
   * subscriber waits until the first has disconnected or has read nothing for 10 s.
   */
  cursor: cursorName.optional(),
  /**
   * Whether to send a `Position` message, which tells the subscriber the offset that the stream has reached,
   * every time the filter has skipped the newest event. By default, that message is sent only now and then.
   */
  positions: z.boolean().optional(),
  /** Whether to send the events in pages. Version 2.0 neither asks for pages nor sends them. */
  pages: z.boolean().optional(),
  /**
   * True if the subscriber acknowledges its events. If such a subscriber leaves received events
   * unacknowledged for 10 s, another subscriber that waits for the same named cursor may take the cursor
   * over.
   */
  confirms: z.boolean().optional(),
  /**
   * True if the subscriber begins with the open problems. The cursor then stays new until the subscriber has
   * acknowledged them.
   */
  opens: z.boolean().optional(),
  /**
   * Sets how long an event may wait for the cursor before the leader warns; null for never. By default, the
   * cursor keeps its setting.
   */
  warnAfterMs: z.number().positive().nullable().optional(),
});

const eventSearch = z.object({
  filter: eventFilter,
  /** Search words, each of which must occur in the event's names, kind or output. */
  text: z.string().max(1_000),
  /**
   * The search covers only offsets between `after` and `before`. If `before` is null, it extends to the end
   * of the log.
   */
  after: z.int().nonnegative(),
  before: z.int().positive().nullable(),
  /** Only events whose `Time` is not earlier, in Unix milliseconds. Default: all. */
  sinceWallMs: z.number().optional(),
  /**
   * Sorts and selects by the time of observation, and begins at this end. `before` is then the event after which
   * the search continues, and a service has the events of its hosts too.
   */
  timeline: z.enum(['newest', 'oldest']).optional(),
  /** With `timeline`: only events before this time. */
  untilWallMs: z.number().optional(),
  limit: z.int().min(1).max(1_000),
});
export type EventSearch = Readonly<z.infer<typeof eventSearch>>;

export interface FoundEvents {
  /** The matching events, newest first. `checkName` is the current name of the event's check, or ''. */
  readonly events: ReadonlyArray<{
    readonly event: HealthEvent;
    readonly checkName: string;
    /** The present titles of the targets and cron jobs that the event names. */
    readonly titles?: Readonly<Record<string, string>>;
    /** In a timeline: the services that the event of a host has affected. */
    readonly services?: readonly string[];
  }>;
  /** Set for a `timeline`. Agents of the previous release refuse the answer without it. */
  readonly isTimeline?: boolean;
  /** The value to pass as `before` in order to continue with older events, or 0 if there are none. */
  readonly before: number;
  /**
   * How far back the search reached, as an RFC 3339 time. It is '' if the search covered the whole log and no
   * events have been trimmed.
   */
  readonly since: string;
  /**
   * All ranges of offsets whose events are missing from the log, because they were trimmed or skipped by a
   * restored snapshot.
   */
  readonly gaps: ReadonlyArray<{
    readonly from: number;
    readonly to: number;
    readonly reason: string;
    readonly time?: string;
  }>;
  /** Offset of the last event in the log. */
  readonly offset: number;
  readonly logId: string;
}

const historyQuery = z.object({
  node: z.string().min(1),
  check: z.string(),
  /** Start of the requested period, in Unix milliseconds. The event log may not reach back that far. */
  sinceWallMs: z.number().nonnegative(),
});
/** Query for the history of a check, or of the node if `check` is ''. */
export type HistoryQuery = Readonly<z.infer<typeof historyQuery>>;

/**
 * A period in which a check had one status, or a node had one state. The latest period has no end (`toWallMs`
 * is null).
 */
export interface HistorySpan {
  readonly status: string;
  readonly fromWallMs: number;
  /** Set if `fromWallMs` is an estimate, because nobody saw the host go down. */
  readonly isEstimated?: boolean;
  readonly toWallMs: number | null;
  /** Offset of the event that started this span, or 0 if it is unknown. */
  readonly offset: number;
  /** Output of the event that started this span. In a long response, it is '' for the older spans. */
  readonly output: string;
}

/**
 * A period in which the cluster had no leader, in Unix milliseconds. If all servers were restarted,
 * `fromWallMs` may be earlier than the real start of the period.
 */
export interface LeaderLossTime {
  readonly fromWallMs: number;
  readonly toWallMs: number;
}

export interface HistoryAnswer {
  /** The periods with one status each, oldest first. */
  readonly spans: readonly HistorySpan[];
  /** Number of changes since `sinceWallMs`, including those whose periods were omitted. */
  readonly changes: number;
  /**
   * How long the check or node was healthy (`upMs`), and how long its status was known (`knownMs`), up to
   * `untilWallMs`. For a node, `upMs` is its recorded up time, and `knownMs` is its up time plus its down
   * time.
   */
  readonly upMs: number;
  readonly knownMs: number;
  readonly untilWallMs: number;
  /** Start of the current status, even if before `sinceWallMs`; null if unknown. */
  readonly statusSinceWallMs: number | null;
  /**
   * True if the history is incomplete: the event log starts after `sinceWallMs`, or there were too many
   * changes and the oldest were omitted.
   */
  readonly truncated: boolean;
  /**
   * The periods in which the cluster had no leader, oldest first. Only the history of a node lists them. A
   * node failure during such a period is recorded only if an agent that detected the failure was still
   * running afterwards.
   */
  readonly leaderless: readonly LeaderLossTime[];
  readonly offset: number;
  readonly logId: string;
}

export const eventRpc = {
  'events.read': stream(readParams).yields<EventPage | StreamRecord>(),
  /**
   * Returns the offset of the leader's last event, for a subscriber that wants to continue after the offset
   * `after`. If that offset shows that the servers have lost events, the leader first writes a gap that
   * includes it, but only for a subscriber with `operator:write`. Any other subscriber must go back to the
   * offset `rewindTo`, which is otherwise null.
   */
  'events.last': call(z.object({ after: z.int().nonnegative(), isOperator: z.boolean() })).returns<{
    last: number;
    rewindTo: number | null;
  }>(),
  /**
   * Tells the leader that a server has applied entries up to `index` that the cluster does not have. The
   * leader writes a gap, unless it has already written one for that index.
   */
  'events.lost': call(z.object({ index: z.int().nonnegative() })).returns<Nothing>(),
  'events.search': call(eventSearch).returns<FoundEvents>(),
  'events.history': call(historyQuery).returns<HistoryAnswer>(),
};
