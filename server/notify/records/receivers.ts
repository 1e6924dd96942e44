/**
 * Brings the notifier's tables into line with the receivers of the rules.
 *
 * - A renamed receiver, which has a new name and the same destination, keeps its incidents and notifications.
 * - A receiver with another destination keeps them too. Its receipts show what the new destination lacks.
 * - A removed receiver loses all its rows, and a later receiver of its name gets nothing of them.
 */

import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { openWarnings } from '../../state/fsm/cluster/server-warnings.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import { untoldName } from '../../state/fsm/notify/flaps.ts';
import { isOnlyNamed, nameOf } from '../../state/fsm/notify/incidents.ts';
import { incidentsOf } from '../../state/fsm/notify/notifications.ts';
import type { ReceiverRecord } from '../../state/fsm/notify/receipts.ts';
import { type NotifyTables, type Rows, tablesOf } from '../../state/fsm/notify/rows.ts';
import { keepsRemovedReceivers, noteOfDefaults, withReceipts } from '../../state/fsm/notify/table.ts';
import { isSameData } from '../../state/fsm/plain-data.ts';
import type { State } from '../../state/fsm/state.ts';
import { eventLogReceiver, type ReceiverTraits } from '../notification.ts';
import type { Now } from '../now.ts';
import type { RecordChanges } from './records.ts';

/** Within this time, the leader has compared its rules with those of the other servers. */
const comparedMs = 30_000;

export interface Receivers {
  readonly receivers: readonly ReceiverTraits[];
  /** The names of those that get the default routes. */
  readonly defaults: readonly string[];
  /** The rows as this leader had them before the rules changed. The stored ones may lack their places. */
  readonly earlier?: ReadonlyMap<string, ReceiverRecord> | undefined;
}

/** Returns a copy of the tables for these receivers, and adds the differences to `changes`. */
export function tablesFor(
  state: Readonly<State>,
  { receivers, defaults, earlier }: Receivers,
  changes: RecordChanges,
  now: Now,
): NotifyTables {
  const edit = new Edit(tablesOf(ruleOf(state, withReceipts)(state.notify)), changes);
  const records = edit.tables.receivers;
  const names = new Set([
    ...records.keys(),
    ...[...state.notify.incidents.values()].map((each) => each.receiver),
  ]);
  for (const name of names.difference(new Set([eventLogReceiver, ...receivers.map((each) => each.name)]))) {
    const record = records.get(name);
    const successor = record && receivers.find((each) => !records.has(each.name) && isSame(record, each));
    if (successor) edit.rename(name, successor.name);
    else if (record && isGone(state, name, record, now)) {
      edit.clear(name);
      if (ruleOf(state, keepsRemovedReceivers)()) edit.put('receivers', name, { ...record, isRemoved: true });
      else edit.remove('receivers', name);
    } else if (!record?.isRemoved || record.changedClusterMs === undefined)
      edit.put('receivers', name, {
        ...newRecord,
        ...record,
        isRemoved: true,
        changedClusterMs: now.clusterMs,
      });
  }
  for (const receiver of receivers) {
    const { name, destination = '' } = receiver;
    const saved = records.get(name);
    // A file that cannot be read now most likely still has the same URL.
    const isUnread = receiver.places?.length === 0 && saved?.destination === destination;
    const places = isUnread ? saved.places : receiver.places;
    const isNew = saved?.isRemoved && saved.destination !== '' && !isSame(saved, receiver);
    if (isNew) edit.clear(name);
    const { isRemoved: _, ...kept } = (!isNew && saved) || newRecord;
    const note = ruleOf(state, noteOfDefaults)(isNew ? undefined : saved, defaults.includes(name));
    const next = { ...kept, destination, ...note, ...(places && { places }) };
    const hasMoved =
      saved && (saved.destination !== destination || !isSameData(saved.places ?? places, places));
    const before = saved?.places ?? earlier?.get(name)?.places;
    if (hasMoved) edit.namePlaces(name, saved.destination, before);
    if (hasMoved && places?.some((place) => !before?.includes(place))) {
      edit.reopenMails(name);
      edit.dropReminders(name);
      if (before?.every((place) => !places.includes(place))) edit.dropNamed(name);
    }
    edit.put('receivers', name, hasMoved ? { ...next, changedClusterMs: now.clusterMs } : next);
  }
  return edit.tables;
}

/** Whether the tables still have a receiver that `tablesFor` would remove by now. */
export function hasGoneReceiver(state: Readonly<State>, now: Now): boolean {
  return state.notify.receivers
    .entries()
    .some(
      ([name, each]) =>
        each.isRemoved && each.changedClusterMs !== undefined && isGone(state, name, each, now),
    );
}

const newRecord: ReceiverRecord = { delivered: 0, failed: 0, destination: '' };

function isSame(record: ReceiverRecord, { destination, places = [] }: ReceiverTraits): boolean {
  return record.destination === destination || (places.length > 0 && isSameData(record.places, places));
}

/**
 * Whether a receiver that the leader's rules lack was really removed. It may only be missing in the files of this
 * server, or be in stored rules that this server cannot use. The next leader then needs its rows.
 */
function isGone(state: Readonly<State>, name: string, record: ReceiverRecord, now: Now): boolean {
  const { appliedNotify, servers } = state;
  const { receivers = [] }: { receivers?: Array<{ name: string }> } = Object(tryParseJson(appliedNotify));
  if (receivers.some((each) => each.name === name)) return false;
  if (record.destination !== '' && (appliedNotify !== '' || servers.size <= 1)) return true;
  if (!record.isRemoved || now.clusterMs < (record.changedClusterMs ?? now.clusterMs) + comparedMs)
    return false;
  return !openWarnings(state).some(({ kind, subject }) => kind === 'config' && servers.has(subject));
}

/** Makes each change both in the tables and in Raft. */
class Edit {
  readonly tables: NotifyTables;
  readonly #changes: RecordChanges;

  constructor(tables: NotifyTables, changes: RecordChanges) {
    this.tables = tables;
    this.#changes = changes;
  }

  put<Table extends keyof Rows>(table: Table, key: string, row: Rows[Table], unit?: string): void {
    if (isSameData(this.tables[table].get(key), row)) return;
    this.tables[table].set(key, row);
    this.#changes.put(table, key, row, unit);
  }

  remove(table: keyof Rows, key: string, unit?: string): void {
    this.tables[table].delete(key);
    this.#changes.remove(table, key, unit);
  }

  /** Moves the receiver's own row last, so that the next leader finishes a rename that was saved only in part. */
  rename(old: string, receiver: string): void {
    const { incidents, queued, failed, recent, receivers } = this.tables;
    for (const [name, incident] of [...incidents]) {
      if (incident.receiver !== old) continue;
      const moved = { ...incident, receiver };
      this.remove('incidents', name, `incidents/${nameOf(moved)}`);
      this.put('incidents', nameOf(moved), moved);
    }
    for (const [key, each] of queued)
      if (each.receiver === old) this.put('queued', key, { ...each, receiver });
    for (const [key, each] of failed) {
      const { notification, result } = each;
      if (notification.receiver === old)
        this.put('failed', key, {
          ...each,
          notification: { ...notification, receiver },
          result: { ...result, receiver },
        });
    }
    for (const [key, each] of recent)
      if (each.receiver === old) this.put('recent', key, { ...each, receiver });
    this.put('receivers', receiver, receivers.get(old)!);
    this.remove('receivers', old, `receivers/${receiver}`);
  }

  /** Gives its places to each receipt that names a whole destination, so that a new password is no new place. */
  namePlaces(receiver: string, destination: string, places: readonly string[] = []): void {
    for (const [name, incident] of places.length > 0 ? this.tables.incidents : []) {
      if (incident.receiver !== receiver || !incident.receipt?.places.includes(destination)) continue;
      this.tables.incidents.set(name, { ...incident, receipt: { ...incident.receipt, places } });
      this.#changes.changeReceipt(name, { places }, `incidents/${name}`);
    }
  }

  /** A mail that some recipients have accepted is not sent again, except for an open problem and a new address. */
  reopenMails(receiver: string): void {
    const isOpen = (id: string) => this.tables.incidents.get(nameOf({ receiver, id }))?.hasEnded === false;
    for (const [key, { isPartlyAccepted, ...mail }] of this.tables.failed) {
      if (!isPartlyAccepted || mail.notification.receiver !== receiver) continue;
      if (incidentsOf(mail.notification).some(([id]) => isOpen(id))) this.put('failed', key, mail);
    }
  }

  /** A new place gets `firing` for each open problem, and must not read "still down" before that. */
  dropReminders(receiver: string): void {
    const { queued, failed } = this.tables;
    const fits = (each: Rows['queued']) => each.receiver === receiver && each.kind === 'repeat';
    for (const [key, each] of queued) if (fits(each)) this.remove('queued', key);
    for (const [key, each] of failed) if (fits(each.notification)) this.remove('failed', key);
  }

  /** Forgets the outages that a warning has named to a former destination, so that it names them again. */
  dropNamed(receiver: string): void {
    for (const [key, each] of this.tables.incidents)
      if (each.receiver === receiver && isOnlyNamed(each)) this.remove('incidents', key);
  }

  /** Removes what the receiver was sent and has rejected. `Deliveries` gives up what is still queued. */
  clear(receiver: string): void {
    const { incidents, failed, flaps, recent } = this.tables;
    for (const key of flaps.keys()) if (key.startsWith(untoldName(receiver, ''))) this.remove('flaps', key);
    for (const [key, each] of incidents) if (each.receiver === receiver) this.remove('incidents', key);
    for (const [key, each] of failed) if (each.notification.receiver === receiver) this.remove('failed', key);
    for (const [key, each] of recent) if (each.receiver === receiver) this.remove('recent', key);
  }
}
