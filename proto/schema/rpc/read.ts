/** The methods of a table that has blocking queries: `TABLE.query`, `TABLE.indexes` and `TABLE.versions`. */
import { z } from 'zod';
import { call, stream } from './wire.ts';

const readMode = z.enum(['default', 'consistent', 'stale']);
/**
 * Consistency of a read: from a leader with a lease, from a leader confirmed by a quorum, or from any server.
 */
export type ReadMode = z.infer<typeof readMode>;

/** Metadata of a read. */
export interface ReadMetadata {
  /** Consul's X-Consul-Index: index of the last change of the result, at least 1. */
  readonly index: number;
  /** Offset of the last event that the result includes. */
  readonly offset: number;
  readonly logId: string;
  readonly knownLeader: boolean;
  /** Milliseconds since the server last heard from the leader; 0 on the leader. */
  readonly lastContactMs: number;
}

const readVersion = z.object({ epoch: z.string(), index: z.int().nonnegative(), rights: z.string() });
/** Results of one query are equal if these fields of their answers are. */
export type ReadVersion = Readonly<z.infer<typeof readVersion>>;

export interface ReadAnswer<Rows> extends ReadMetadata {
  /** Only what the token of the call may read. */
  readonly rows: Rows;
  /** Whether rows were left out for this token. */
  readonly isFiltered: boolean;
  /** Tokens for which this text is equal get equal rows (`readRights`). */
  readonly rights: string;
  /** Indexes are comparable only within an epoch: a recovery from quorum loss uses some again. */
  readonly epoch: string;
  /**
   * If present, `rows` and `isFiltered` cover only these sorted keys (node names in the catalog). The rows of all other keys are as at
   * the index `after`.
   */
  readonly changes?: { readonly after: number; readonly keys: readonly string[] };
}

export interface ReadVersions extends Pick<ReadAnswer<unknown>, 'epoch' | 'knownLeader' | 'lastContactMs'> {
  /** In the order of the queries. */
  readonly versions: ReadonlyArray<readonly [index: number, rights: string]>;
}

export interface ReadOptions {
  readonly mode: ReadMode;
  /** A stale read goes to the leader if the server has not heard from it for longer. Null: no limit. */
  readonly maxStaleMs: number | null;
}

export interface IndexChange<Rows> {
  readonly index: number;
  /** The changes since the previous item, or the new result, if that is small. */
  readonly answer?: ReadAnswer<Rows>;
}

export const readOptions = z.object({ mode: readMode, maxStaleMs: z.number().nonnegative().nullable() });

export function readWire<Query, Rows>(query: z.ZodType<Query>) {
  const params = readOptions.extend({ query, have: readVersion.optional() });
  return {
    /** What `query` would say about each result, without the rows. */
    versions: call(
      z.compile(readOptions.extend({ queries: z.array(query).max(500) })),
    ).returns<ReadVersions>(),
    /** With `have`, the version of a result that the caller has, the answer may have only the `changes`. */
    query: call(z.compile(params)).returns<ReadAnswer<Rows>>(),
    /**
     * Returns the index of the result whenever it is higher than `after` and than all indexes before. Ends with NO_LEADER when the
     * server has lost the leader.
     */
    indexes: stream(z.object({ query, after: z.int().nonnegative() })).yields<IndexChange<Rows>>(),
  };
}
