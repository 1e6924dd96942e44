/** The tables of the notifier, and the changes that the leader makes to them. */

import * as z from 'zod';
import type { StepOf } from '../change.ts';
import { withMovedTimes } from '../move-times.ts';
import { commandList } from '../table.ts';
import { number, text } from './fields.ts';
import { type Flap, flap } from './flaps.ts';
import { type Incident, type WrittenIncident, writtenIncident } from './incidents.ts';
import {
  type FailedNotification,
  failedNotification,
  type QueuedNotification,
  queuedNotification,
  type RecentNotification,
  recentNotification,
} from './notifications.ts';
import { type ProblemRecord, problemRecord } from './problem-records.ts';
import { type ReceiptChange, type ReceiverRecord, receiptChange, receiverRecord } from './receipts.ts';
import { type SubscriberUpdate, subscriberUpdate } from './subscriber-updates.ts';

export const position = z.object({
  /** Offset of the newest event that the leader has taken into account in deciding what to notify. */
  offset: number,
  /** Sequence number of the newest notification, across all receivers. */
  sequence: number,
  /** The offset of the last loss of history of which the receivers were notified. */
  lossOffset: number.optional(),
});
export type Position = Readonly<z.infer<typeof position>>;

/** The row of each table. */
export interface Rows {
  /** By `nameOf`. */
  incidents: Incident;
  /** By the id of the problem. */
  problems: ProblemRecord;
  /** By `flapName` or `untoldName`. */
  flaps: Flap;
  /** The notifications that wait, by their sequence number. */
  queued: QueuedNotification;
  /** Those that were given up, by their sequence number, until they are queued again. */
  failed: FailedNotification;
  /** The last results. Each takes the place of an older one. */
  recent: RecentNotification;
  /** By name. */
  receivers: ReceiverRecord;
  /** One row, whose key is ''. */
  position: Position;
}

export type NotifyTables = { readonly [Table in keyof Rows]: Map<string, Rows[Table]> };

/** Returns new maps with the given rows. */
export function tablesOf(given: Partial<NotifyTables> = {}): NotifyTables {
  return {
    incidents: new Map(given.incidents),
    problems: new Map(given.problems),
    flaps: new Map(given.flaps),
    queued: new Map(given.queued),
    failed: new Map(given.failed),
    recent: new Map(given.recent),
    receivers: new Map(given.receivers),
    position: new Map(given.position),
  };
}

type WrittenRows = Omit<Rows, 'incidents'> & { incidents: WrittenIncident };

/** The row null removes the key. */
export type RowChange = {
  [Table in keyof Rows]: readonly [table: Table, key: string, row: WrittenRows[Table] | null];
}[keyof Rows];

/** The changes that one Raft command makes. */
export interface NotifyBatch {
  readonly rows: readonly RowChange[];
  /**
   * The answers of receivers, by the key of the incident. Null if the command was encoded for a command level
   * that stores no receipts.
   */
  readonly receipts: ReadonlyArray<readonly [string, ReceiptChange]> | null;
  readonly updates: readonly SubscriberUpdate[];
}

const changeOf = <const Table extends keyof Rows, Row extends z.ZodType>(table: Table, row: Row) =>
  z.tuple([z.literal(table), text, row.nullable()]);

export const notifyBatch: z.ZodType<NotifyBatch> = z.object({
  // The most frequent rows come first, because the schemas are tried in this order.
  rows: commandList(
    z.union([
      changeOf('problems', problemRecord),
      changeOf('flaps', flap),
      changeOf('incidents', writtenIncident),
      changeOf('position', position),
      changeOf('queued', queuedNotification),
      changeOf('failed', failedNotification),
      changeOf('recent', recentNotification),
      changeOf('receivers', receiverRecord),
    ]),
  ),
  receipts: commandList(z.tuple([text, receiptChange])),
  updates: commandList(subscriberUpdate),
});

/**
 * Moves the times in a row by a step of the clock. A notification stays as it is, so that each attempt sends the
 * same text.
 */
export function withMovedRow<Row>(table: keyof Rows, row: Row, stepOf: StepOf): Row {
  if (table === 'queued' || table === 'failed') return row;
  return withMovedTimes(row as Rows[typeof table], stepOf, {
    sinceWallMs: true,
    resolvedWallMs: true,
    criticalSinceWallMs: true,
    reopenedWallMs: true,
    startPeriodUntilWallMs: true,
    atWallMs: true,
  }) as Row;
}

export function withMovedRows(rows: NotifyBatch['rows'], stepOf: StepOf): NotifyBatch['rows'] {
  return rows.map(([table, key, row]) => [table, key, withMovedRow(table, row, stepOf)] as RowChange);
}
