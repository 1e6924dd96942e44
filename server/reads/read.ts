/** What a table declares to get consistency modes, blocking queries and access control (`server/rpc/read-methods.ts`). */
import type { Access } from '../../proto/acl/access.ts';
import { allRows, type ReadTable, readRights } from '../../proto/acl/read-rights.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { ReadAnswer } from '../../proto/rpc.ts';
import type { SliceClock, Work } from '../../proto/slices/scheduler.ts';
import type { State } from '../fsm/state.ts';

export interface Read<Query, Rows> {
  readonly table: ReadTable;
  /** The result changes only when one of these topics does: `tableTopic(name)`, or finer ones (`Indexes`). */
  topics(state: State, query: Query): readonly string[];
  /** May return more than `filter` and `select` keep. Which readable rows it returns must not depend on rows that `access` hides. */
  rows(state: State, query: Query, access: Access): Rows;
  /** Leaves out what the token may not read. It gets no state, so that it also works for a part of a result. */
  filter(access: Access, query: Query, rows: Rows): Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered'>;
  /** If `rows` skips what `select` would drop: whether rows are hidden among those too. Otherwise `isFiltered` would show what they contain. */
  hidesRows?(state: State, query: Query, access: Access): boolean;
  /** Keeps the readable rows that match the client's conditions, which can take long. It gets no state either. */
  select?(query: Query, rows: Rows): Work<Rows>;
  count(rows: Rows): number;
}

/** Index of the last change of the result, at least 1. */
export function indexOf<Query, Rows>(read: Read<Query, Rows>, state: State, query: Query): number {
  const { indexes } = state.catalog;
  return Math.max(1, ...read.topics(state, query).map((topic) => indexes.of(topic)));
}

/** The result of a query for one token, before `selectedRows`. */
export function resultOf<Query, Rows>(
  read: Read<Query, Rows>,
  state: State,
  query: Query,
  access: Access,
): Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered' | 'rights' | 'index'> {
  const rights = readRights(read.table, access);
  const found = read.rows(state, query, access);
  const index = indexOf(read, state, query);
  if (rights === allRows) return { rows: found, isFiltered: false, rights, index };
  const { rows, isFiltered } = read.filter(access, query, found);
  return { rows, isFiltered: isFiltered || read.hidesRows?.(state, query, access) === true, rights, index };
}

/** CPU time for the conditions of one query. */
const selectMsMax = 10_000;

/** Runs `read.select`. Throws BAD_REQUEST if that takes too much CPU time. */
export function* selectedRows<Query, Rows>(
  read: Read<Query, Rows>,
  query: Query,
  rows: Rows,
  clock: SliceClock,
): Work<Rows> {
  if (read.select === undefined) return rows;
  const work = read.select(query, rows);
  let usedMs = 0;
  while (usedMs <= selectMsMax) {
    const beganMs = clock.nowMs();
    do {
      const step = work.next();
      if (step.done) return step.value;
    } while (clock.nowMs() < beganMs + 1);
    usedMs += clock.nowMs() - beganMs;
    yield;
  }
  throw new ExpectedError(
    'BAD_REQUEST',
    `this took more than ${selectMsMax / 1000} s of computing: ask for less at a time`,
  );
}
