/** What a table declares to get consistency modes, blocking queries and access control (`server/rpc/read-methods.ts`). */
import type { Access } from '../../proto/acl/access.ts';
import { allRows, type ReadTable, readRights } from '../../proto/acl/read-rights.ts';
import type { ReadAnswer } from '../../proto/rpc.ts';
import type { State } from '../fsm/state.ts';

export interface Read<Query, Rows> {
  readonly table: ReadTable;
  /** The result changes only when one of these topics does: `tableTopic(name)`, or finer ones (`Indexes`). */
  topics(state: State, query: Query): readonly string[];
  rows(state: State, query: Query): Rows;
  /** Leaves out what the token may not read. It gets no state, so that it also works for a part of a result. */
  filter(access: Access, query: Query, rows: Rows): Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered'>;
  count(rows: Rows): number;
}

/** Index of the last change of the result, at least 1. */
export function indexOf<Query, Rows>(read: Read<Query, Rows>, state: State, query: Query): number {
  const { indexes } = state.catalog;
  return Math.max(1, ...read.topics(state, query).map((topic) => indexes.of(topic)));
}

/** The result of a query for one token. */
export function resultOf<Query, Rows>(
  read: Read<Query, Rows>,
  state: State,
  query: Query,
  access: Access,
): Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered' | 'rights' | 'index'> {
  const rights = readRights(read.table, access);
  const found = read.rows(state, query);
  const { rows, isFiltered } =
    rights === allRows ? { rows: found, isFiltered: false } : read.filter(access, query, found);
  return { rows, isFiltered, rights, index: indexOf(read, state, query) };
}
