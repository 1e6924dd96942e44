/** The key/value store. Every write is a transaction. */
import * as z from 'zod';
import { kvBytesMax, operationsMax } from '../kv.ts';
import { type ReadMetadata, readOptions, readWire } from './read.ts';
import { call } from './wire.ts';

const index = z.int().nonnegative();
const key = z.string().max(kvBytesMax);
/**
 * A value in base64, as in the HTTP API. It is kept as a string, which needs less memory than a buffer and
 * cannot keep a larger buffer alive.
 */
const value = z
  .string()
  .max(Math.ceil(kvBytesMax / 3) * 4)
  .regex(/^[A-Za-z0-9+/]*={0,2}$/);
/**
 * The flags of a key: an unsigned 64-bit number as a decimal string. A JavaScript number would not do,
 * because locks use all 64 bits.
 */
const flags = z
  .string()
  .max(20)
  .regex(/^(?:0|[1-9]\d{0,19})$/);

export const keyRow = z.object({
  key: z.string().min(1),
  value,
  flags,
  /** How often the key was acquired. A plain write sets it to 0, as in Consul. */
  lockIndex: index,
  /** Id of the session that holds the lock, or ''. */
  session: z.string(),
  createIndex: index,
  modifyIndex: index,
});
export type KeyRow = Readonly<z.infer<typeof keyRow>>;

/**
 * One operation of a transaction. `verb` is one of Consul's verbs, such as `set` or `check-index`. Fields
 * that the verb does not use are ignored.
 */
export const keyOperation = z.object({
  verb: z.string().max(64),
  key,
  value,
  flags,
  index: z.number().nonnegative(),
  session: z.string().max(256),
});
export type KeyOperation = Readonly<z.infer<typeof keyOperation>>;

export interface OperationError {
  /** Position of the operation, from 0. */
  readonly at: number;
  /**
   * The kind of error. `conflict` means that the operation's condition does not hold, which the HTTP API
   * reports as `false` outside a transaction.
   */
  readonly kind: 'conflict' | 'invalid' | 'denied';
  /** The error message, worded as in Consul. */
  readonly what: string;
}

/**
 * The result of a transaction. If there is any error, nothing was changed and `results` is empty. Only the
 * rows returned by read operations contain a value.
 */
export interface TransactionResult {
  readonly results: readonly KeyRow[];
  readonly errors: readonly OperationError[];
}

const keyQuery = z.object({
  of: z.enum(['key', 'tree', 'names']),
  /** The key to read, or the key prefix for `tree` and `names`. */
  key,
  /**
   * In a `names` query, each key is cut off after the first occurrence of this separator that follows the
   * prefix. With '', keys are not cut.
   */
  separator: z.string().max(1_024),
});
export type KeyQuery = Readonly<z.infer<typeof keyQuery>>;

/** The result of a key query, sorted by the bytes of the keys. */
export interface KeyRows {
  readonly entries: readonly KeyRow[];
  /** The key names, which a `names` query returns instead of `entries`. */
  readonly names?: readonly string[];
  /**
   * A digest that changes exactly when one of the matching keys that the token may read changes. Present for
   * `tree` and `names` queries.
   */
  readonly digest?: string;
}

const read = readWire<KeyQuery, KeyRows>(keyQuery);
const operations = z.array(keyOperation).max(operationsMax);

export const kvRpc = {
  'kv.query': read.query,
  'kv.indexes': read.indexes,
  'kv.versions': read.versions,
  /** Runs a transaction atomically. Rejects with STORE_FULL if the store would exceed its size limit. */
  'kv.write': call(z.object({ operations })).returns<TransactionResult>(),
  /** A transaction that only reads. */
  'kv.read': call(readOptions.extend({ operations })).returns<
    TransactionResult & Pick<ReadMetadata, 'knownLeader' | 'lastContactMs'>
  >(),
};
