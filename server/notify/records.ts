/**
 * What Raft keeps about notifications. The leader's core decides about these records, the state machine only stores them by key, and
 * the next leader continues from them.
 *
 * | key | value |
 * | --- | --- |
 * | `position` | `Position` |
 * | `incident/RECEIVER/ID` | `Incident` |
 * | `progress/PROBLEM` | `Progress` |
 * | `flap/RECEIVER/KEY` | `Flap` |
 * | `notice/SEQUENCE` | `Notice` that was not delivered yet |
 * | `failed/SEQUENCE` | `FailedNotice`, until it is sent again |
 * | `recent/0` … `recent/99` | `RecentNotification`, the newest in place of the oldest |
 * | `receiver/NAME` | `ReceiverRecord` |
 */

import type { NotificationResult, ReceiverStatus } from '../../proto/rpc.ts';
import type { RecordBatch } from '../fsm/tables/notify.ts';
import type { Alert, NotificationKind } from './notification.ts';

export interface Position {
  /** The problems were reconciled at this offset of the event log. */
  readonly offset: number;
  /** Number of the newest notice of any receiver. */
  readonly sequence: number;
}

/** What a notification says, without the text that the templates make from it. */
export interface Notice {
  readonly sequence: number;
  readonly receiver: string;
  readonly incident: string;
  /** Notices with the same lane are sent one after the other: those about one check, or about one group. */
  readonly lane: string;
  readonly number: number;
  readonly kind: NotificationKind;
  readonly severity: 'critical' | 'warning' | 'info';
  readonly alerts: readonly Alert[];
  readonly total: number;
  /** See `Notification`. */
  readonly note?: string;
  readonly context?: string;
  readonly open?: Pick<Notice, 'severity' | 'alerts' | 'total'>;
  /** Unix milliseconds. */
  readonly createdWallMs: number;
}

export interface FailedNotice {
  readonly notice: Notice;
  readonly result: RecentNotification;
}

export interface RecentNotification extends NotificationResult {
  readonly sequence: number;
}

export interface ReceiverRecord extends Pick<ReceiverStatus, 'delivered' | 'failed'> {
  /** See `ReceiverTraits`. */
  readonly destination: string;
}

/** Well below the limit of a Raft command. */
const batchBytesMax = 2 * 1024 * 1024;

/** Changes of the records that are not written yet. Changes with the same `unit` are written atomically. */
export class RecordChanges {
  /** Values by unit and key; undefined removes the record. */
  readonly #units = new Map<string, Map<string, unknown>>();

  get isEmpty(): boolean {
    return this.#units.size === 0;
  }

  put(key: string, value: unknown, unit = key): void {
    // Only the newest change of a record counts, whatever its unit was.
    this.#units.get(key)?.delete(key);
    this.#units.set(unit, (this.#units.get(unit) ?? new Map()).set(key, value));
  }

  remove(key: string, unit = key): void {
    this.put(key, undefined, unit);
  }

  /** Changes the records below `prefix/` from `before` to `after`. */
  putDifference<T>(
    prefix: string,
    before: ReadonlyMap<string, T>,
    after: ReadonlyMap<string, T>,
    isSame: (a: T, b: T) => boolean,
  ): void {
    for (const key of before.keys()) if (!after.has(key)) this.remove(`${prefix}/${key}`);
    for (const [key, value] of after) {
      if (!before.has(key) || !isSame(before.get(key)!, value)) this.put(`${prefix}/${key}`, value);
    }
  }

  /** The changes since the last call, in order. There are several batches only when thousands of records have changed. */
  take(): RecordBatch[] {
    const batches: RecordBatch[] = [];
    let bytes = Number.POSITIVE_INFINITY;
    for (const changes of this.#units.values()) {
      const size = Buffer.byteLength(JSON.stringify([...changes]));
      bytes += size;
      if (bytes > batchBytesMax) {
        batches.push({ put: [], remove: [] });
        bytes = size;
      }
      const { put, remove } = batches.at(-1)!;
      for (const [key, value] of changes) {
        if (value === undefined) remove.push(key);
        else put.push([key, value]);
      }
    }
    this.#units.clear();
    return batches;
  }
}
