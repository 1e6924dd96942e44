/**
 * Declares the three RPC methods of each table that supports blocking queries: `TABLE.query`, `TABLE.indexes`
 * and `TABLE.versions`.
 */
import * as z from 'zod';
import { call, stream } from './wire.ts';

const readMode = z.enum(['default', 'consistent', 'stale']);
/**
 * Consistency mode of a read. `default` reads from a leader that holds a lease, `consistent` from a leader
 * that a quorum has just confirmed, and `stale` from any server.
 */
export type ReadMode = z.infer<typeof readMode>;

/** Metadata of a read. */
export interface ReadMetadata {
  /** Consul's X-Consul-Index: index of the last change of the result, at least 1. */
  readonly index: number;
  /** Offset of the last event that the result includes; 0 for a caller without credentials. */
  readonly offset: number;
  readonly logId: string;
  readonly knownLeader: boolean;
  /** Milliseconds since the server last heard from the leader; 0 on the leader. */
  readonly lastContactMs: number;
}

const readVersion = z.object({ epoch: z.string(), index: z.int().nonnegative(), rights: z.string() });
/**
 * Identifies a version of a query's result. Two answers to the same query have the same rows if all these
 * fields are equal.
 */
export type ReadVersion = Readonly<z.infer<typeof readVersion>>;

export interface ReadAnswer<Rows> extends ReadMetadata {
  /** The rows of the result that the caller's token may read. */
  readonly rows: Rows;
  /** Whether rows were left out for this token. */
  readonly isFiltered: boolean;
  /**
   * A label for the set of rows that the ACL token may read (`readRights`). Tokens with the same label get
   * the same rows, so they can share a cached answer.
   */
  readonly rights: string;
  /**
   * Identifies the Raft history that `index` belongs to. A recovery from a lost quorum starts a new epoch and
   * reuses some indexes, so indexes can be compared only within one epoch.
   */
  readonly epoch: string;
  /**
   * Present if the answer contains only the changes since the index `after`, not the whole result. `keys`
   * then lists, sorted, what has changed (node names, for the catalog), and `rows` and `isFiltered` cover
   * only those keys. The rows of all other keys are unchanged.
   */
  readonly changes?: { readonly after: number; readonly keys: readonly string[] };
}

export interface ReadVersions extends Pick<ReadAnswer<unknown>, 'epoch' | 'knownLeader' | 'lastContactMs'> {
  /**
   * For each query, in the order of the request: the index of its result, and the label for the rows that the
   * token may read (`ReadAnswer.rights`).
   */
  readonly versions: ReadonlyArray<readonly [index: number, rights: string]>;
}

export interface ReadOptions {
  readonly mode: ReadMode;
  /**
   * Maximum staleness of a `stale` read, or null for no limit. A server that has not heard from the leader
   * for longer forwards the read to the leader.
   */
  readonly maxStaleMs: number | null;
}

export interface IndexChange<Rows> {
  readonly index: number;
  /**
   * The changes since the previous stream item, or the whole new result. It is included only if it is small.
   */
  readonly answer?: ReadAnswer<Rows>;
}

export const readOptions = z.object({ mode: readMode, maxStaleMs: z.number().nonnegative().nullable() });

export function readWire<Query, Rows>(query: z.ZodType<Query>) {
  const params = readOptions.extend({ query, have: readVersion.optional() });
  return {
    /** Returns the current version of the result of each query, without any rows. */
    versions: call(readOptions.extend({ queries: z.array(query).max(500) })).returns<ReadVersions>(),
    /**
     * Runs a query. If the caller passes the version of its cached result as `have`, the answer may contain
     * only the `changes` since then.
     */
    query: call(params).returns<ReadAnswer<Rows>>(),
    /**
     * Streams the index of the query's result whenever the result changes. Only indexes that are higher than
     * `after` and than all indexes sent before are sent. The stream ends with NO_LEADER when the server loses
     * the leader.
     */
    indexes: stream(z.object({ query, after: z.int().nonnegative() })).yields<IndexChange<Rows>>(),
  };
}
