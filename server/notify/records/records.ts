/** Collects the leader's changes to the notifier's tables, which `server/state/fsm/notify/rows.ts` lists. */

import { estimateBytes } from '../../../proto/runtime/slices/size.ts';
import type { QueuedNotification } from '../../state/fsm/notify/notifications.ts';
import type { ReceiptChange } from '../../state/fsm/notify/receipts.ts';
import type { NotifyBatch, RowChange, Rows } from '../../state/fsm/notify/rows.ts';
import type { SubscriberUpdate } from '../../state/fsm/notify/subscriber-updates.ts';

/** The lane of the incidents that combine the problems of a mass failure. */
export const combinedLane = '*';
export const summaryLane = '(summary)';

/** Whether the notification reports a new critical problem. */
export function isUrgent({ kind, severity }: QueuedNotification): boolean {
  return severity === 'critical' && (kind === 'firing' || kind === 'outage' || kind === 'flapping');
}

/**
 * Maximum estimated size of the changes to the notification state that go into one Raft command. It is well
 * below the size limit of a command, because a server decodes and validates a command in one step.
 */
const batchBytesMax = 512 * 1024;

type Answer = readonly [incident: string, ReceiptChange];

/** Changes by `TABLE/KEY`. An update or an answer replaces no other, so it is its own key. */
type Unit = Map<string | SubscriberUpdate | Answer, RowChange | null>;

/**
 * Holds the changes that have not been written to Raft yet. Changes with the same `unit` are written atomically, in
 * one command. By default, the unit of a row is `TABLE/KEY`.
 */
export class RecordChanges {
  #units = new Map<string, Unit>();

  get isEmpty(): boolean {
    return this.#units.size === 0;
  }

  /** The row null removes the key. */
  put<Table extends keyof Rows>(table: Table, key: string, row: Rows[Table] | null, unit?: string): void {
    const name = `${table}/${key}`;
    // Drop an earlier change of the same row that was added without a `unit`. Changes are written unit by
    // unit, so the earlier change could otherwise be written last and overwrite this change.
    this.#units.get(name)?.delete(name);
    this.#unit(unit ?? name).set(name, [table, key, row] as RowChange);
  }

  remove(table: keyof Rows, key: string, unit?: string): void {
    this.put(table, key, null, unit);
  }

  /** Adds an update to the command that writes the row `unit`, which says that the update was made. */
  addUpdate(update: SubscriberUpdate, unit: string): void {
    this.#unit(unit).set(update, null);
  }

  changeReceipt(incident: string, change: ReceiptChange, unit: string): void {
    this.#unit(unit).set([incident, change], null);
  }

  /**
   * Returns the pending changes in order and clears them. The changes are split into batches that each fit
   * into one Raft command. There are several batches only when hundreds of keys have changed. Each batch is
   * built when the caller asks for it, so that Raft can run in between.
   */
  take(): Iterable<NotifyBatch> {
    const units = this.#units;
    this.#units = new Map();
    return inBatches(units.values());
  }

  #unit(name: string): Unit {
    return this.#units.getOrInsertComputed(name, () => new Map());
  }
}

function* inBatches(units: Iterable<Unit>): Generator<NotifyBatch> {
  // If two units of a batch change the same key, the later change replaces the earlier one.
  let batch: Unit = new Map();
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

function batchOf(changes: Unit): NotifyBatch {
  const [rows, receipts, updates]: [RowChange[], Answer[], SubscriberUpdate[]] = [[], [], []];
  for (const [key, row] of changes) {
    if (typeof key === 'string') rows.push(row!);
    else if ('name' in key) updates.push(key);
    else receipts.push(key);
  }
  // Subscribers hear of a whole service after the checks and nodes that are its causes, and of an alert after
  // its problem.
  const rank = ({ name, subject }: SubscriberUpdate) =>
    name.startsWith('alert ') ? 2 : Number(subject?.Node === '');
  return { rows, receipts, updates: updates.sort((a, b) => rank(a) - rank(b)) };
}
