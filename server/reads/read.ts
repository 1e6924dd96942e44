/** What a table declares to get consistency modes, blocking queries and access control (`server/rpc/read-methods.ts`). */
import type { Access } from '../../proto/acl/access.ts';
import { allRows, type ReadTable, readRights } from '../../proto/acl/read-rights.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { ReadAnswer, ReadVersion } from '../../proto/rpc.ts';
import { readWaitMsMax, type SliceClock, type Work } from '../../proto/slices/scheduler.ts';
import type { State } from '../fsm/state.ts';

export interface Read<Query, Rows> {
  readonly table: ReadTable;
  /** The result changes only when one of these topics does: `tableTopic(name)`, or finer ones (`Indexes`). */
  topics(state: State, query: Query): readonly string[];
  /** For a table that keeps its own indexes, and only wakes its topics. Default: the highest index of the topics. */
  index?(state: State, query: Query): number;
  /** May return more than `filter` and `select` keep. Which readable rows it returns must not depend on rows that `access` hides. */
  rows(state: State, query: Query, access: Access): Rows;
  /** Leaves out what the token may not read. It gets no state, so that it also works for a part of a result. */
  filter(access: Access, query: Query, rows: Rows): Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered'>;
  /** For a table with too many rows for one step: does the work of `filter`, before `select`. Not called for a query that `isCheap`. */
  filterInSlices?(
    access: Access,
    query: Query,
    rows: Rows,
  ): Work<Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered'>>;
  /** If `rows` skips what `select` would drop: whether rows are hidden among those too. Otherwise `isFiltered` would show what they contain. */
  hidesRows?(state: State, query: Query, access: Access): boolean;
  /** Keeps the readable rows that match the client's conditions, which can take long. It gets no state either. */
  select?(query: Query, rows: Rows): Work<Rows>;
  /** True for a lookup without conditions, which does not wait for other reads. Default: false. */
  isCheap?(query: Query): boolean;
  count(rows: Rows): number;
  /** See `readRights`. */
  onlyService?(state: State, query: Query): string | undefined;
  /**
   * As `rows`, for these sorted keys only, and those of the keys that the token may know. Null unless the result of this query consists
   * of independent parts in the order of their keys. Default: views get whole results.
   */
  rowsOfKeys?(
    state: State,
    query: Query,
    access: Access,
    keys: readonly string[],
  ): { rows: Rows; keys: readonly string[] } | null;
}

/** Index of the last change of the result, at least 1. */
export function indexOf<Query>(
  read: Pick<Read<Query, unknown>, 'topics' | 'index'>,
  state: State,
  query: Query,
): number {
  if (read.index !== undefined) return Math.max(1, read.index(state, query));
  const { indexes } = state.catalog;
  return Math.max(1, ...read.topics(state, query).map((topic) => indexes.of(topic)));
}

/** A recovery, which can lose entries and use their indexes again, leaves a gap in the event log. */
export function epochOf({ events }: State): string {
  return `${events.logId} ${events.gaps.at(-1)?.to ?? 0}`;
}

export function versionOf<Query, Rows>(
  read: Read<Query, Rows>,
  state: State,
  query: Query,
  access: Access,
): ReadVersion {
  const rights = readRights(read.table, access, read.onlyService?.(state, query));
  return { epoch: epochOf(state), index: indexOf(read, state, query), rights };
}

export type Result<Rows> = ReadVersion & Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered' | 'changes'>;

/** What has changed in a result after this index, before `selectedRows`. Null if this server cannot tell. */
export function changesOf<Query, Rows>(
  read: Read<Query, Rows>,
  state: State,
  query: Query,
  access: Access,
  after: number,
): Result<Rows> | null {
  if (read.rowsOfKeys === undefined) return null;
  const { epoch, index, rights } = versionOf(read, state, query, access);
  if (index < after) return null;
  const keys = state.catalog.indexes.keysChangedAfter(read.topics(state, query), after);
  const found = keys && read.rowsOfKeys(state, query, access, keys);
  if (!found) return null;
  const { rows, isFiltered } = read.filter(access, query, found.rows);
  return { rows, isFiltered, epoch, index, rights, changes: { after, keys: found.keys } };
}

/** The result of a query for one token, before `filterInSlices` and `selectedRows`. Only its changes if the caller has a version to which they apply. */
export function resultOf<Query, Rows>(
  read: Read<Query, Rows>,
  state: State,
  query: Query,
  access: Access,
  have?: ReadVersion,
): Result<Rows> {
  const { epoch, index, rights } = versionOf(read, state, query, access);
  const isComparable = have?.epoch === epoch && have.rights === rights;
  const changes = isComparable ? changesOf(read, state, query, access, have.index) : null;
  if (changes !== null) return changes;
  const found = read.rows(state, query, access);
  if (rights === allRows) return { rows: found, isFiltered: false, epoch, index, rights };
  const { rows, isFiltered } = read.filter(access, query, found);
  return {
    rows,
    isFiltered: isFiltered || read.hidesRows?.(state, query, access) === true,
    epoch,
    index,
    rights,
  };
}

/** CPU time for the conditions of one query. */
const selectMsMax = 10_000;

/** Runs `read.select`. Throws BAD_REQUEST if that takes too much CPU time, and TOO_MANY_READS if it gets too little. */
export function* selectedRows<Query, Rows>(
  read: Read<Query, Rows>,
  query: Query,
  rows: Rows,
  clock: SliceClock,
): Work<Rows> {
  if (read.select === undefined) return rows;
  const work = read.select(query, rows);
  const startMs = clock.nowMs();
  let usedMs = 0;
  while (usedMs <= selectMsMax) {
    const beganMs = clock.nowMs();
    if (beganMs - startMs - usedMs > Math.max(readWaitMsMax, usedMs))
      throw new ExpectedError('TOO_MANY_READS');
    do {
      const step = work.next();
      if (step.done) return step.value;
    } while (clock.nowMs() < beganMs + 1);
    usedMs += clock.nowMs() - beganMs;
    yield;
  }
  throw new ExpectedError(
    'BAD_REQUEST',
    `the query used more than ${selectMsMax / 1000} s of CPU time: use a simpler filter or ask for fewer results`,
  );
}
