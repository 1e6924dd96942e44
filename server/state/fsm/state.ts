/** The replicated state. A snapshot contains all of it, and it is equal on all servers at the same index. */
import { commandLevels } from '../../../proto/version.ts';
import { type Change, tableTopic } from './change.ts';
import type { StateHead } from './core-state.ts';
import type { RuledState } from './former-rules.ts';
import type { CommandDefinition, RecordDefinition, Table } from './table.ts';
import { tableList } from './tables.ts';

type Listed = (typeof tableList)[number];

/** Turns `A | B` into `A & B`. */
type Intersection<Union> = (Union extends unknown ? (each: Union) => void : never) extends (
  all: infer All,
) => void
  ? All
  : never;

export interface State extends StateHead, RuledState, Intersection<ReturnType<Listed['empty']>> {}

/** The definitions of all commands, by kind. */
export interface Commands extends Intersection<Listed['commands']> {}

export type TableName = Listed['name'];

/**
 * All tables, with a common type. This assignment fails to compile if a table uses state from a table that is
 * not in the list.
 */
export const tables: ReadonlyArray<
  Table<
    TableName,
    Partial<State>,
    State,
    Record<string, RecordDefinition<State, unknown>>,
    Record<string, CommandDefinition<Change<State>>>
  >
> = tableList;

export function emptyState(logId: string): State {
  const events = { logId, first: 1, last: 0, gaps: [], wallMs: 0, hours: [] };
  const head: StateHead = { index: 0, term: 0, level: commandLevels.supported, clusterMs: 0, events };
  return Object.assign(head, { formerRules: new Map() }, ...tables.map((table) => table.empty()));
}

/** Raft index of the last change of a table. As with Consul's indexes, it can also rise without a change. */
export function tableIndex({ catalog }: Readonly<State>, name: TableName): number {
  return catalog.indexes.of(tableTopic(name));
}
