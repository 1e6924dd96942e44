/** The key/value store. Every write is a transaction. */
import { z } from 'zod';
import { kvBytesMax, operationsMax } from '../kv.ts';
import { type ReadMetadata, readOptions, readWire } from './read.ts';
import { call } from './wire.ts';

const index = z.int().nonnegative();
const key = z.string().max(kvBytesMax);
/** Base64, as the HTTP API has it. A string needs less memory than a buffer, and keeps no larger buffer alive. */
const value = z
  .string()
  .max(Math.ceil(kvBytesMax / 3) * 4)
  .regex(/^[A-Za-z0-9+/]*={0,2}$/);
/** An unsigned 64-bit number in decimal, because locks use all its bits. */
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

/** One of Consul's verbs, such as `set` or `check-index`. Fields that the verb does not use are ignored. */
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
  /** `conflict`: its condition does not hold, which is `false` outside a transaction. */
  readonly kind: 'conflict' | 'invalid' | 'denied';
  /** Consul's text. */
  readonly what: string;
}

/** With any error, nothing has changed and there are no results. Only the results of reads have a value. */
export interface TransactionResult {
  readonly results: readonly KeyRow[];
  readonly errors: readonly OperationError[];
}

const keyQuery = z.object({
  of: z.enum(['key', 'tree', 'names']),
  /** For `tree` and `names` a prefix. */
  key,
  /** `names` are cut after its first occurrence behind the prefix; '' cuts nothing. */
  separator: z.string().max(1_024),
});
export type KeyQuery = Readonly<z.infer<typeof keyQuery>>;

/** In the order of the bytes of the keys. */
export interface KeyRows {
  readonly entries: readonly KeyRow[];
  /** For a query of `names`, in place of the entries. */
  readonly names?: readonly string[];
  /** For `tree` and `names`: changes when one of the readable keys does, and only then. */
  readonly digest?: string;
}

const read = readWire<KeyQuery, KeyRows>(keyQuery);
const operations = z.array(keyOperation).max(operationsMax);

export const kvRpc = {
  'kv.query': read.query,
  'kv.indexes': read.indexes,
  'kv.versions': read.versions,
  /** All operations or none. Rejects with STORE_FULL. */
  'kv.write': call(z.compile(z.object({ operations }))).returns<TransactionResult>(),
  /** A transaction that only reads. */
  'kv.read': call(readOptions.extend({ operations })).returns<
    TransactionResult & Pick<ReadMetadata, 'knownLeader' | 'lastContactMs'>
  >(),
};
