/** The two methods of a table that has blocking queries: `TABLE.query` and `TABLE.indexes`. */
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

export interface ReadAnswer<Rows> extends ReadMetadata {
  /** Only what the token of the call may read. */
  readonly rows: Rows;
  /** Whether rows were left out for this token. */
  readonly isFiltered: boolean;
  /** Tokens for which this text is equal get equal rows (`readRights`). */
  readonly rights: string;
}

export interface ReadOptions {
  readonly mode: ReadMode;
  /** A stale read goes to the leader if the server has not heard from it for longer. Null: no limit. */
  readonly maxStaleMs: number | null;
}

export interface IndexChange<Rows> {
  readonly index: number;
  /** The new result, if it is small. */
  readonly answer?: ReadAnswer<Rows>;
}

export function readWire<Query, Rows>(query: z.ZodType<Query>) {
  const params = z.object({ query, mode: readMode, maxStaleMs: z.number().nonnegative().nullable() });
  return {
    query: call(z.compile(params)).returns<ReadAnswer<Rows>>(),
    /**
     * Returns the index of the result whenever it is higher than `after` and than all indexes before. Ends with NO_LEADER when the
     * server has lost the leader.
     */
    indexes: stream(z.object({ query, after: z.int().nonnegative() })).yields<IndexChange<Rows>>(),
  };
}
