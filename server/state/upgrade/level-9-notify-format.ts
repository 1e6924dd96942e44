/**
 * Translates the notifier's tables from and to the form of level 8 and below. There they are one map, whose keys
 * begin with the kind of the row, and the command that changes them is `notify.save`. A server holds today's
 * tables at every level, and translates only what it reads and writes. Fields keep their order, so that old and
 * new servers write the same snapshot.
 */
import * as z from 'zod';
import type { StateHead } from '../fsm/core-state.ts';
import type { PackedAlert, PackedBatch } from '../fsm/notify/encoding.ts';
import { incident } from '../fsm/notify/incidents.ts';
import type { Rows } from '../fsm/notify/rows.ts';
import type { NotifyState } from '../fsm/notify/table.ts';
import type { RecordDefinition } from '../fsm/table.ts';

type Table = keyof Rows;
type Fields = Readonly<Record<string, unknown>>;

const prefixes: Readonly<Record<Table, string>> = {
  incidents: 'incident/',
  problems: 'progress/',
  flaps: 'flap/',
  queued: 'notice/',
  failed: 'failed/',
  recent: 'recent/',
  receivers: 'receiver/',
  position: 'position',
};
const tables = Object.keys(prefixes) as Table[];

/** The command `notify.save`, as it is in the Raft log. */
export interface FormerSave {
  readonly kind: 'notify.save';
  readonly put: Array<[string, unknown]>;
  readonly remove: string[];
  readonly announcements: PackedBatch['updates'];
}

export type PackedStore = PackedBatch & { readonly kind: 'notify.store' };

export function asTodaysStore({ put, remove, announcements }: FormerSave): PackedStore {
  const rows = [...remove.map((key) => todaysRow(key, null)), ...put.map((each) => todaysRow(...each))];
  return {
    kind: 'notify.store',
    rows: rows.filter((row) => row !== null),
    receipts: null,
    updates: announcements,
  };
}

export function asFormerSave({ rows, updates }: PackedStore): FormerSave {
  const save: FormerSave = { kind: 'notify.save', put: [], remove: [], announcements: updates };
  for (const [table, key, row] of rows) {
    if (row === null) save.remove.push(prefixes[table] + key);
    else save.put.push(formerRecord(table, key, withoutAdditions(table, row as Fields)));
  }
  return save;
}

/** Returns null for what no release has written, which only a damaged backup can hold. */
function todaysRow(formerKey: string, value: unknown): [Table, string, Fields | null] | null {
  const table = tables.find((each) => formerKey.startsWith(prefixes[each]));
  if (table === undefined || typeof value !== 'object') return null;
  let row = value as Fields | null;
  if (row !== null && table === 'incidents') row = renamed(row, 'members', 'alerts');
  if (row !== null && table === 'failed') row = renamed(row, 'notice', 'notification');
  return [table, formerKey.slice(prefixes[table].length), row];
}

function formerRecord(table: Table, key: string, row: Fields): [string, unknown] {
  const formerKey = prefixes[table] + key;
  if (table === 'incidents') return [formerKey, renamed(row, 'alerts', 'members')];
  return [formerKey, table === 'failed' ? renamed(row, 'notification', 'notice') : row];
}

function renamed(row: Fields, from: string, to: string): Fields {
  return Object.fromEntries(Object.entries(row).map(([name, value]) => [name === from ? to : name, value]));
}

/** Leaves out what level 9 has added. A leader of release 2.0 would keep these fields, and not update them. */
function withoutAdditions(table: Table, row: Fields): Fields {
  switch (table) {
    case 'incidents': {
      const { receipt: _, ...kept } = row;
      return { ...kept, alerts: (row.alerts as Array<PackedAlert | number>).map(withoutNumber) };
    }
    case 'problems': {
      const { earlierReleaseClusterMs: _, ...kept } = row;
      return kept;
    }
    case 'queued': {
      const { covers: _, informedPlaces: __, ...kept } = row;
      return kept;
    }
    case 'failed':
      return { ...row, notification: withoutAdditions('queued', row.notification as Fields) };
    case 'receivers': {
      const { places: _, changedClusterMs: __, ...kept } = row;
      return kept;
    }
    default:
      return row;
  }
}

function withoutNumber(alert: PackedAlert | number): unknown {
  if (typeof alert === 'number') return alert;
  const [first, second, ...others] = alert;
  return [first, second.slice(0, 4), ...others];
}

type Saved = NotifyState & StateHead;

const { alerts, receipt: _, ...incidentHead } = incident.shape;

/** The one kind of record of a snapshot below level 9. Only incidents are validated. */
const formerRecords: RecordDefinition<Saved, [string, unknown]> = {
  schema: z.union([
    z.tuple([z.string().startsWith('incident/'), z.object({ ...incidentHead, members: alerts })]),
    z.tuple([z.string().regex(/^(?!incident\/)/), z.unknown()]),
  ]),
  save: ({ level, notify }) =>
    (level < 9 ? tables : [])
      .flatMap((table) => [...notify[table]].map(([key, row]) => formerRecord(table, key, row as Fields)))
      .sort(([a], [b]) => (a < b ? -1 : 1)),
  load({ notify }, record) {
    const [table, key, row] = todaysRow(...record) ?? [];
    if (row) (notify[table!] as Map<string, unknown>).set(key!, row);
  },
};

/** Returns the kinds of records of a table, of which a snapshot holds only those that its level has. */
export function recordsOfAllLevels<State extends Saved>(table: {
  readonly name: string;
  readonly records: Record<string, RecordDefinition<State, unknown>>;
}): Record<string, RecordDefinition<State, unknown>> {
  if (table.name !== 'notify') return table.records;
  const { announced, ...added } = table.records;
  const fromLevel9 = Object.entries(added).map(([kind, definition]) => [
    kind,
    { ...definition, save: (state: State) => (state.level < 9 ? [] : definition.save(state)) },
  ]);
  return { notify: formerRecords, ...Object.fromEntries(fromLevel9), announced };
}
