/**
 * The state machine's tables for what the leader has notified and still has to notify. The leader decides what the
 * rows contain, and the next leader continues from them. `rows.ts` lists the tables.
 */

import * as z from 'zod';
import { healthEvent } from '../../../../proto/schema/event.ts';
import type { Change } from '../change.ts';
import type { SkippedIndexesState } from '../events/skipped-indexes.ts';
import { ruleOf } from '../former-rules.ts';
import { type ApplyResult, reject } from '../outcome.ts';
import type { MemberState } from '../site-members.ts';
import { defineTable, type RecordDefinition, sortedEntries } from '../table.ts';
import { flap } from './flaps.ts';
import { type Incident, incident, nameOf, type WrittenIncident } from './incidents.ts';
import {
  type FailedNotification,
  failedNotification,
  incidentsOf,
  queuedNotification,
  recentNotification,
} from './notifications.ts';
import { problemRecord } from './problem-records.ts';
import { changedReceipt, noReceipt, type ReceiverRecord, receiverRecord } from './receipts.ts';
import {
  type NotifyBatch,
  type NotifyTables,
  notifyBatch,
  position,
  type Rows,
  tablesOf,
  withMovedRow,
} from './rows.ts';
import { applyUpdate, type LateProblems, type SubscriberUpdatesState } from './subscriber-updates.ts';

export interface NotifyState extends SubscriberUpdatesState {
  /** Whatever changes these rows without the leader replaces this object, which makes the leader load them again. */
  notify: NotifyTables;
}

function recordsOf<Table extends keyof Rows>(
  table: Table,
  row: z.ZodType<Rows[Table]>,
): RecordDefinition<NotifyState, [string, Rows[Table]]> {
  return {
    schema: z.tuple([z.string(), row]) as z.ZodType<[string, Rows[Table]]>,
    save: ({ notify }) => sortedEntries<Rows[Table]>(notify[table]),
    load: ({ notify }, [key, value]) => notify[table].set(key, value),
  };
}

export const notifyTable = defineTable({
  name: 'notify',
  empty: (): NotifyState => ({ notify: tablesOf(), announced: new Map() }),
  records: {
    // A backup needs all of them. A restore on a new host would otherwise notify what was held back as missed.
    incident: recordsOf('incidents', incident),
    problemRecord: recordsOf('problems', problemRecord),
    flap: recordsOf('flaps', flap),
    queuedNotification: recordsOf('queued', queuedNotification),
    failedNotification: recordsOf('failed', failedNotification),
    recentNotification: recordsOf('recent', recentNotification),
    receiverRecord: recordsOf('receivers', receiverRecord),
    notifierPosition: recordsOf('position', position),
    announced: {
      schema: z.tuple([z.string(), healthEvent]),
      save: ({ announced }) => announced,
      load: ({ announced }, row) => announced.set(...row),
    },
  },
  restore({ state }, saved, { isSameLog }) {
    const receivers = isSameLog ? [] : ruleOf(state, restoredReceivers)(saved.notify);
    state.notify = mergedTables(state.notify, saved.notify, isSameLog);
    for (const [name, record] of receivers) state.notify.receivers.set(name, record);
  },
  onClockStep(state, { stepOf }) {
    state.notify = tablesOf(state.notify);
    for (const [table, rows] of Object.entries(state.notify) as Array<[keyof Rows, Map<string, unknown>]>)
      for (const [key, row] of rows) rows.set(key, withMovedRow(table, row, stepOf));
  },
  commands: {
    'notify.store': { schema: notifyBatch, apply: applyStore },
  },
});

/** Whether incidents have receipts. If not, `withReceipts` infers them. */
export function storesReceipts(): boolean {
  return true;
}

/** Returns the tables in a form that `deliveryOf` can read. */
export function withReceipts(notify: NotifyTables): NotifyTables {
  return notify;
}

/** Whether a removed receiver keeps its row in the table `receivers`. */
export function keepsRemovedReceivers(): boolean {
  return false;
}

function applyStore(
  change: Change<NotifyState & SkippedIndexesState & LateProblems & MemberState>,
  { rows, receipts, updates }: NotifyBatch,
): ApplyResult {
  const { notify } = change.state;
  // Without its receipts, the command would leave delivered alerts waiting forever. The leader writes it again.
  if (receipts === null && rows.length > 0 && ruleOf(change.state, storesReceipts)())
    return reject('BUSY', 'the upgrade was finalized during this write: try again');
  for (const update of updates) applyUpdate(change, update);
  const changed = changedRejections(notify, rows);
  for (const [table, key, row] of rows) {
    if (row === null) notify[table].delete(key);
    else if (table === 'incidents') notify.incidents.set(key, completed(row, notify.incidents.get(key)));
    else (notify[table] as Map<string, unknown>).set(key, row);
  }
  for (const [name, answer] of receipts ?? []) {
    const stored = notify.incidents.get(name);
    if (stored)
      notify.incidents.set(name, { ...stored, receipt: changedReceipt(stored.receipt ?? noReceipt, answer) });
  }
  if (changed.size > 0 && ruleOf(change.state, storesReceipts)()) noteRejections(notify, changed);
  return {};
}

/** Returns the keys of the incidents whose failed notifications these rows may change. */
function changedRejections({ incidents, failed }: NotifyTables, rows: NotifyBatch['rows']): Set<string> {
  const namesIn = (row: FailedNotification | null | undefined) =>
    row
      ? incidentsOf(row.notification).map(([id]) => nameOf({ receiver: row.notification.receiver, id }))
      : [];
  const names = rows.flatMap(([table, key, row]) => {
    if (table === 'failed') return [...namesIn(failed.get(key)), ...namesIn(row)];
    // The incident of a renamed receiver brings its receipt along.
    return table === 'incidents' && row?.receipt && !incidents.has(key) ? key : [];
  });
  return new Set(names);
}

/**
 * Brings the receipts of these incidents into line with the failed notifications. The leader does not write this
 * itself, so that a problem cannot be shown as rejected while `rollcall notify failed` lacks its notification.
 */
function noteRejections({ incidents, failed }: NotifyTables, names: ReadonlySet<string>): void {
  const numbers = new Map(names.values().map((name) => [name, 0]));
  for (const { notification } of failed.values())
    for (const [id, number] of incidentsOf(notification)) {
      const name = nameOf({ receiver: notification.receiver, id });
      if (number > (numbers.get(name) ?? Infinity)) numbers.set(name, number);
    }
  for (const [name, rejectedNumber] of numbers) {
    const stored = incidents.get(name);
    if (stored)
      incidents.set(name, { ...stored, receipt: { ...(stored.receipt ?? noReceipt), rejectedNumber } });
  }
}

/**
 * Adds to a written incident what the stored one has. A position lacks its alert only if an operator has skipped an
 * earlier Raft entry. That failure is then notified again.
 */
function completed(written: WrittenIncident, stored: Incident | undefined): Incident {
  const alerts = written.alerts.flatMap((each) =>
    typeof each === 'number' ? (stored?.alerts[each] ?? []) : each,
  );
  return { ...written, alerts, ...(stored?.receipt && { receipt: stored.receipt }) };
}

/** Returns the rows of receivers that a restore takes from another cluster. The leader makes its own. */
export function restoredReceivers(_: NotifyTables): Array<[string, ReceiverRecord]> {
  return [];
}

/** Returns what the row of a receiver says about the default routes. `receiverChoices` has that instead. */
export function noteOfDefaults(
  _saved: ReceiverRecord | undefined,
  _getsDefaults: boolean,
): Partial<ReceiverRecord> {
  return {};
}

/**
 * Returns the tables to use after a restore. A cluster that restores its own snapshot keeps its present rows, which
 * are newer. A new cluster takes from the snapshot only the incidents whose first notification was no longer
 * queued, so that their receivers hear of the end. All other problems are notified as new.
 */
function mergedTables(present: NotifyTables, restored: NotifyTables, isSameLog: boolean): NotifyTables {
  if (isSameLog && Object.values(present).some(({ size }) => size > 0)) return tablesOf(present);
  const incidents = new Map<string, Incident>();
  for (const saved of restored.incidents.values()) {
    // Offsets and cluster times from another event log are meaningless in this one.
    const alerts = saved.alerts.map((told) => ({
      ...told,
      notifiedOffset: 0,
      notifiedClusterMs: 0,
      changedClusterMs: 0,
    }));
    // The failed notifications are not restored.
    const receipt = saved.receipt && { receipt: { ...saved.receipt, rejectedNumber: 0 } };
    incidents.set(nameOf(saved), { ...saved, notifiedClusterMs: 0, alerts, ...receipt });
  }
  // The notifications of an old snapshot have not been validated.
  for (const { number, receiver, incident: id } of restored.queued.values())
    if (number === 1 && typeof receiver === 'string' && typeof id === 'string')
      incidents.delete(nameOf({ receiver, id }));
  return tablesOf({ ...present, incidents: new Map([...incidents, ...present.incidents]) });
}
