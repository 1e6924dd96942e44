/**
 * The interface that a table implements so that its queries get consistency modes, blocking and ACL filtering
 * (`server/api/rpc/read-methods.ts`).
 */
import type { Access } from '../../../proto/acl/access.ts';
import { allRows, type ReadTable, readRights } from '../../../proto/acl/read-rights.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { ReadAnswer, ReadVersion } from '../../../proto/rpc/rpc.ts';
import { readWaitMsMax, type SliceClock, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { State } from '../fsm/state.ts';

export interface Read<Query, Rows> {
  readonly table: ReadTable;
  /** Identifies the settings of this server on which the results depend, if there are any. */
  readonly settingsDigest?: string;
  /**
   * Returns the topics that the query depends on. A topic is a key in `Indexes` under which changes are
   * tracked, either for a whole table (`tableTopic(name)`) or for a part of it. The query's result changes
   * only when one of these topics changes.
   */
  topics(state: State, query: Query): readonly string[];
  /**
   * Returns the Raft index of the query's result. Only a table that keeps its own indexes, such as the KV
   * store, needs this method. Default: the highest index of the query's `topics`.
   */
  index?(state: State, query: Query): number;
  /**
   * Reads the query's rows, possibly more than `filter` and `select` will keep. Which readable rows it
   * returns must not depend on rows that `access` hides.
   */
  rows(state: State, query: Query, access: Access): Rows;
  /**
   * Removes the rows that the token may not read. It is not given the state, so that it also works on a part
   * of a result.
   */
  filter(access: Access, query: Query, rows: Rows): Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered'>;
  /**
   * Does the work of `filter` in time slices, for a table with too many rows for one step. It runs before
   * `select`, and is not called for a query that `isCheap`.
   */
  filterInSlices?(
    access: Access,
    query: Query,
    rows: Rows,
  ): Work<Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered'>>;
  /**
   * Whether the token is denied any row of the query, ignoring the query's conditions such as a filter
   * expression. A table needs this method if its `rows` already skips rows that do not match the conditions.
   * Otherwise `isFiltered` would reveal whether the hidden rows match them.
   */
  hidesRows?(state: State, query: Query, access: Access): boolean;
  /**
   * Keeps only the readable rows that match the API client's conditions, which can take long. Like `filter`,
   * it is not given the state.
   */
  select?(query: Query, rows: Rows): Work<Rows>;
  /**
   * Whether the query is a simple lookup without conditions, which need not queue behind other reads.
   * Default: false.
   */
  isCheap?(query: Query): boolean;
  count(rows: Rows): number;
  /** Returns the name of the service if the query reads only that one service; see `readRights`. */
  onlyService?(state: State, query: Query): string | undefined;
  /**
   * Reads only the rows that belong to `keys` (sorted names of nodes or services), so that an agent's cached
   * result can be updated with just those rows. Also returns the keys that the token may see. Returns null
   * unless the query's result consists of one independent part per key, in the order of the keys. Without
   * this method, agents are always sent whole results.
   */
  rowsOfKeys?(
    state: State,
    query: Query,
    access: Access,
    keys: readonly string[],
  ): { rows: Rows; keys: readonly string[] } | null;
  /** Returns the query without its filter expression, if this table's queries can have one. */
  withoutFilter?(query: Query): Query;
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

/**
 * Returns an id of the current Raft history. Two Raft indexes can be compared only if they have the same id.
 * A recovery from quorum loss can lose entries and reuse their indexes. Such a recovery always skips event
 * offsets, so the id changes whenever offsets are skipped. It also changes with the settings of the read, so
 * that an agent does not keep a result that was read with other settings.
 */
export function epochOf({ events }: State, { settingsDigest }: { readonly settingsDigest?: string }): string {
  const history = `${events.logId} ${events.gaps.at(-1)?.to ?? 0}`;
  return settingsDigest === undefined ? history : `${history} ${settingsDigest}`;
}

export function versionOf<Query, Rows>(
  read: Read<Query, Rows>,
  state: State,
  query: Query,
  access: Access,
): ReadVersion {
  const rights = readRights(read.table, access, read.onlyService?.(state, query));
  return { epoch: epochOf(state, read), index: indexOf(read, state, query), rights };
}

export type Result<Rows> = ReadVersion & Pick<ReadAnswer<Rows>, 'rows' | 'isFiltered' | 'changes'>;

/**
 * Returns the parts of a query's result that have changed since the index `after`, or null if this server
 * cannot tell. `selectedRows` has not been applied yet.
 */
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

/**
 * Returns the result of a query for one token, before `filterInSlices` and `selectedRows` are applied. If the
 * caller already has the version `have`, returns only the changes since then where possible.
 */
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

/** Maximum CPU time for evaluating the conditions of one query. */
const selectMsMax = 10_000;

/**
 * Runs `read.select` in time slices. Throws BAD_REQUEST if it uses too much CPU time, and TOO_MANY_READS if
 * it spends too long waiting for other reads.
 */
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
