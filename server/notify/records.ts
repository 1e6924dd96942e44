/**
 * What Raft keeps about notifications. The leader's core decides about these records, the state machine only stores them by key, and
 * the next leader continues from them.
 *
 * | key | value |
 * | --- | --- |
 * | `position` | `Position` |
 * | `incident/RECEIVER/ID` | `SavedIncident` that has at least one notice |
 * | `problem/NODE/CHECK` | `Problem` that has not ended |
 * | `flap/NODE/CHECK` | `Flap`: recent changes of status |
 * | `notice/SEQUENCE` | `Notice` that was not delivered yet |
 * | `failed/SEQUENCE` | `FailedNotice`, until it is sent again |
 * | `recent/0` … `recent/99` | `RecentNotification`, the newest in place of the oldest |
 * | `receiver/NAME` | `ReceiverCounts` |
 */

import type { NotificationResult, ReceiverStatus } from '../../proto/rpc.ts';
import type { LaneKind } from './incidents/lane.ts';
import type { Alert, NotificationKind } from './notification.ts';

export interface Position {
  /** All events up to this offset were taken into account. */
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
  /** Unix milliseconds. */
  readonly createdMs: number;
}

export interface SavedMember {
  readonly alert: Alert;
  /** The worst severity that was notified. */
  readonly severity: 'critical' | 'warning';
}

export interface SavedIncident {
  readonly id: string;
  readonly receiver: string;
  readonly lane: string;
  /** See `Lane`. Records of earlier versions lack the optional keys. */
  readonly kind?: LaneKind | undefined;
  readonly scope?: string | undefined;
  readonly hasEnded?: boolean | undefined;
  /** Number of the newest notification. */
  readonly number: number;
  /** Time of the cluster when that was made, in milliseconds. */
  readonly notifiedMs: number;
  readonly members: readonly SavedMember[];
}

export interface FailedNotice {
  readonly notice: Notice;
  readonly result: RecentNotification;
}

export interface RecentNotification extends NotificationResult {
  readonly sequence: number;
}

export type ReceiverCounts = Pick<ReceiverStatus, 'delivered' | 'failed'>;

/** The body of one Raft command. */
export interface RecordBatch {
  readonly put: Array<[string, unknown]>;
  readonly remove: string[];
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
    this.#units.set(unit, (this.#units.get(unit) ?? new Map()).set(key, value));
  }

  remove(key: string, unit = key): void {
    this.put(key, undefined, unit);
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

export type SavedRecords = ReadonlyMap<string, unknown>;

/** The values whose key starts with `prefix/`. */
export function recordsOf<T>(records: SavedRecords, prefix: string): T[] {
  return entriesOf<T>(records, prefix).map(([, value]) => value);
}

/** As `recordsOf`, with the rest of each key. */
export function entriesOf<T>(records: SavedRecords, prefix: string): Array<[string, T]> {
  const start = `${prefix}/`;
  return [...records]
    .filter(([key]) => key.startsWith(start))
    .map(([key, value]) => [key.slice(start.length), value as T]);
}

export function incidentKey({ receiver, id }: Pick<SavedIncident, 'receiver' | 'id'>): string {
  return `incident/${receiver}/${id}`;
}

/**
 * The records after a restore. Those of the running cluster are newer than those of its snapshot. A new cluster takes over only the
 * incidents whose first notification was delivered: they are not notified twice, and the other problems are notified as new ones.
 */
export function mergeRecords(
  present: SavedRecords,
  restored: SavedRecords,
  isSameLog: boolean,
): Map<string, unknown> {
  if (isSameLog && present.size > 0) return new Map(present);
  // A restore validates incidents only.
  const undelivered = recordsOf<Partial<Notice> | null>(restored, 'notice').flatMap((notice) =>
    notice?.number === 1 && typeof notice.receiver === 'string' && typeof notice.incident === 'string'
      ? incidentKey({ receiver: notice.receiver, id: notice.incident })
      : [],
  );
  const merged = new Map<string, unknown>();
  for (const saved of recordsOf<SavedIncident>(restored, 'incident')) {
    // An acknowledgement applies to the problems before its offset, which is an offset of the new log.
    const members = saved.members.map((member) => ({ ...member, alert: { ...member.alert, offset: 0 } }));
    merged.set(incidentKey(saved), { ...saved, members });
  }
  for (const key of undelivered) merged.delete(key);
  return new Map([...merged, ...present]);
}
