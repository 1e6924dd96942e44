/**
 * The notification state that is saved in Raft, as key-value pairs called records. The leader decides what
 * the records contain, and the state machine only stores them by key. The next leader loads them and
 * continues from there.
 *
 * | key | value |
 * | --- | --- |
 * | `position` | `Position` |
 * | `incident/RECEIVER/ID` | `Incident` |
 * | `progress/PROBLEM` | `ProblemRecord` |
 * | `flap/NAME` | `Flap`; see `flapName` and `untoldName` |
 * | `notice/SEQUENCE` | `QueuedNotification` that was not delivered yet |
 * | `failed/SEQUENCE` | `FailedNotification`, until it is sent again |
 * | `recent/0` … `recent/99` | `RecentNotification`, the newest in place of the oldest |
 * | `receiver/NAME` | `ReceiverRecord` |
 *
 * Some stored names differ from the words of the code. `progress/ID` is the record of a problem, and its
 * `due` says when its alerts became due. The `members` of an incident are its alerts. `notice/` is a queued
 * notification. `announcements` are updates for subscribers, and `announced` is what those know.
 */

import type { NotificationResult, ReceiverStatus } from '../../../proto/rpc/rpc.ts';
import { estimateBytes } from '../../../proto/runtime/slices/size.ts';
import type { SubscriberUpdate } from '../../state/fsm/notify/subscriber-updates.ts';
import type { RecordBatch } from '../../state/fsm/notify/table.ts';
import type { Alert, NotificationKind } from '../notification.ts';

export interface Position {
  /** Offset of the newest event that the leader has taken into account in deciding what to notify. */
  readonly offset: number;
  /** Sequence number of the newest notification, across all receivers. */
  readonly sequence: number;
  /** The offset of the last loss of history of which the receivers were told. */
  readonly lossOffset?: number;
}

/**
 * The stored form of a notification: its content, without the title and text that the templates generate from
 * it.
 */
export interface QueuedNotification {
  readonly sequence: number;
  readonly receiver: string;
  readonly incident: string;
  /**
   * Name of the sub-queue in which this notification waits. There is one sub-queue for each check or group,
   * and its notifications are sent strictly in order.
   */
  readonly lane: string;
  readonly number: number;
  /** Becomes a part of the key of the notification, unless it is 0. See `epochOf`. */
  readonly epoch?: number;
  readonly kind: NotificationKind;
  readonly severity: 'critical' | 'warning' | 'info';
  readonly alerts: readonly Alert[];
  readonly total: number;
  /** `note`, `context` and `open` mean the same as in `Notification`. */
  readonly note?: string;
  readonly context?: string;
  readonly open?: Pick<QueuedNotification, 'severity' | 'alerts' | 'total'>;
  /** True if the receiver must not get the link that acknowledges. */
  readonly hasNoAckLink?: boolean;
  /** Creation time of the notification, in Unix milliseconds. A summary has that of the oldest one in it. */
  readonly createdWallMs: number;
}

export type NewNotification = Omit<QueuedNotification, 'sequence'>;

/** The lane of the incidents that combine the problems of a mass failure. */
export const combinedLane = '*';
export const summaryLane = '(summary)';

/** Whether the notification reports a new critical problem. */
export function isUrgent({ kind, severity }: QueuedNotification): boolean {
  return severity === 'critical' && (kind === 'firing' || kind === 'outage' || kind === 'flapping');
}

export interface FailedNotification {
  /** The notification. The stored name has nothing to do with the notices of the status page. */
  readonly notice: QueuedNotification;
  readonly result: RecentNotification;
  /** Set if the notification is a mail that has reached some of its recipients. */
  readonly isPartlyAccepted?: true;
}

export interface RecentNotification extends NotificationResult {
  readonly sequence: number;
}

export interface ReceiverRecord extends Pick<ReceiverStatus, 'delivered' | 'failed'> {
  /** Hash of the receiver's destination, used to recognize a receiver that was renamed. */
  readonly destination: string;
  /** Set while the configuration lacks the receiver. */
  readonly isRemoved?: boolean | undefined;
  /** See `limited-receivers.ts`. */
  readonly getsDefaults?: boolean | undefined;
}

/**
 * Maximum estimated size of the changes to the notification state that go into one Raft command. It is well
 * below the size limit of a command, because a server decodes and validates a command in one step.
 */
const batchBytesMax = 512 * 1024;

/** The key of a record, or an update, which has no value. */
type Key = string | SubscriberUpdate;

/**
 * Collects changes to the notification state that have not been written to Raft yet. The caller can give
 * several changes the same `unit` name to have them written atomically, in one command.
 */
export class RecordChanges {
  /**
   * The pending changes, by unit (a set of changes that must be written atomically) and then by key. The
   * value undefined means that the key is removed.
   */
  #units = new Map<string, Map<Key, unknown>>();

  get isEmpty(): boolean {
    return this.#units.size === 0;
  }

  put(key: string, value: unknown, unit = key): void {
    // Drop an earlier change of the same key that was added without a `unit`. Changes are written unit by
    // unit, so the earlier change could otherwise be written last and overwrite this change.
    this.#units.get(key)?.delete(key);
    this.#units.getOrInsertComputed(unit, () => new Map()).set(key, value);
  }

  /**
   * Adds an update to the command that writes the record `unit`, which says that the update was
   * made.
   */
  addUpdate(update: SubscriberUpdate, unit: string): void {
    this.#units.getOrInsertComputed(unit, () => new Map()).set(update, null);
  }

  remove(key: string, unit = key): void {
    this.put(key, undefined, unit);
  }

  /**
   * Returns the pending changes in order and clears them. The changes are split into batches that each fit
   * into one Raft command. There are several batches only when hundreds of keys have changed. Each batch is
   * built when the caller asks for it, so that Raft can run in between.
   */
  take(): Iterable<RecordBatch> {
    const units = this.#units;
    this.#units = new Map();
    return inBatches(units.values());
  }
}

function* inBatches(units: Iterable<ReadonlyMap<Key, unknown>>): Generator<RecordBatch> {
  // If two units of a batch change the same key, the later change replaces the earlier one.
  let batch = new Map<Key, unknown>();
  let bytes = 0;
  for (const changes of units) {
    const size = estimateBytes([...changes], batchBytesMax);
    if (bytes > 0 && bytes + size > batchBytesMax) {
      yield batchOf(batch);
      batch = new Map();
      bytes = 0;
    }
    bytes += size;
    for (const [key, value] of changes) batch.set(key, value);
  }
  if (bytes > 0) yield batchOf(batch);
}

function batchOf(changes: ReadonlyMap<Key, unknown>): RecordBatch {
  const batch: RecordBatch = { put: [], remove: [], announcements: [] };
  for (const [key, value] of changes) {
    if (typeof key !== 'string') batch.announcements.push(key);
    else if (value === undefined) batch.remove.push(key);
    else batch.put.push([key, value]);
  }
  // Subscribers hear of a whole service after the checks and nodes that are its causes, and of an alert after
  // its problem.
  const rank = ({ name, subject }: SubscriberUpdate) =>
    name.startsWith('alert ') ? 2 : Number(subject?.Node === '');
  batch.announcements.sort((a, b) => rank(a) - rank(b));
  return batch;
}
