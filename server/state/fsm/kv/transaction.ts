/**
 * Runs the operations of a KV transaction, with the same results and error messages as Consul. Each operation
 * sees the effects of the earlier ones.
 */

import * as z from 'zod';
import type { KeyOperation, KeyRow, OperationError, TransactionResult } from '../../../../proto/rpc/rpc.ts';
import { keyOperation } from '../../../../proto/schema/rpc/kv.ts';
import type { Change } from '../change.ts';
import type { StateHead } from '../core-state.ts';
import { clientIndex, type SkippedIndexesState } from '../events/skipped-indexes.ts';
import { type ApplyResult, reject } from '../outcome.ts';
import { commandList } from '../table.ts';
import {
  deletePrefix,
  type KeyChange,
  sizeOf,
  type Tree,
  trackedChangesMax,
  valuesWithPrefix,
} from './key-store.ts';
import { isOver, type KvState } from './state.ts';

/**
 * Maximum number of keys that the `get-tree` operations of one transaction may return. Every server runs a
 * transaction synchronously, so a larger result would block Raft.
 */
const resultsMax = 250_000;
/**
 * Maximum total length of the keys and values that the `get-tree` operations return. A transaction can read
 * the same tree 64 times, and an agent holds the whole response in memory.
 */
const treeLengthMax = 64 * 1024 * 1024;
/**
 * A lock key of up to this size may still be written when the store is full, as long as the store stays
 * within 110 % of its limit. Otherwise a full store would keep a standby instance from taking over a lock.
 */
const lockBytesMax = 4 * 1024;

type Failure = Omit<OperationError, 'at'>;
const conflict = (what: string): Failure => ({ kind: 'conflict', what });
const invalid = (what: string): Failure => ({ kind: 'invalid', what });

export const transactionBody = z.object({ operations: commandList(keyOperation), bytesMax: z.number() });

/** Applies a KV transaction atomically. `bytesMax` is the store's size limit as configured on the leader. */
export function applyTransaction(
  change: Change<KvState>,
  { operations, bytesMax }: z.infer<typeof transactionBody>,
): ApplyResult<TransactionResult> {
  const { keys } = change.state;
  // If the changes may have to be rolled back, make them in a copy of the tree. The copy is cheap because it
  // shares the unchanged parts.
  const needsCopy = operations.length !== 1 || keys.bytes + sizeOf(operations[0]) > bytesMax;
  const transaction = new Transaction(change.state, needsCopy ? keys.rows.clone() : keys.rows, change.index);
  const result = transaction.run(operations);
  const { rows, changes, unlistedBytes } = transaction;
  if (result.errors.length > 0 || (changes.length === 0 && unlistedBytes === 0)) return result;
  const growth = changes.reduce(
    (sum, [before, after]) => sum + sizeOf(after) - sizeOf(before),
    -unlistedBytes,
  );
  const limit = changes.every(isSmallLockChange) ? bytesMax * 1.1 : bytesMax;
  if (growth > 0 && keys.bytes + growth > limit) {
    return reject(
      'STORE_FULL',
      `the key/value store is full: it has ${keys.bytes} of ${bytesMax} bytes, and this write needs ${growth} more. Delete keys, or raise limits.kv_max_store_size on all servers.`,
    );
  }
  keys.commit(rows, changes, change.index, change.catalog.indexes, unlistedBytes);
  // Delete the expired lock delay of a key that was just acquired. Otherwise a new leader would start that
  // delay again.
  for (const [before, after] of changes) {
    if (after?.session && !before?.session) change.state.lockDelays.delete(after.key);
  }
  return result;
}

/**
 * Runs a transaction that contains only read operations. Without `readsTrees`, `get-tree` visits and returns
 * no keys.
 */
export function readTransaction(
  state: StateHead & KvState & SkippedIndexesState,
  operations: readonly KeyOperation[],
  readsTrees = true,
) {
  return new Transaction(state, state.keys.rows, clientIndex(state)).run(operations, readsTrees);
}

function isSmallLockChange([before, after]: KeyChange): boolean {
  return Boolean(before?.session || after?.session) && sizeOf(after) <= lockBytesMax;
}

/** Runs KV operations directly on `rows`. An operation that fails changes nothing. */
class Transaction {
  readonly rows: Tree<KeyRow>;
  readonly changes: KeyChange[] = [];
  /**
   * Total size of the deleted rows that `changes` leaves out. When a very large tree is deleted, `changes`
   * lists only its locked keys, because listing all keys would block the thread.
   */
  unlistedBytes = 0;
  readonly #state: StateHead & KvState;
  readonly #index: number;
  #results: KeyRow[] = [];
  #treeLength = 0;

  constructor(state: StateHead & KvState, rows: Tree<KeyRow>, index: number) {
    this.#state = state;
    this.rows = rows;
    this.#index = index;
  }

  run(operations: readonly KeyOperation[], readsTrees = true): TransactionResult {
    const errors: OperationError[] = [];
    for (const [at, operation] of operations.entries()) {
      if (operation.verb === 'get-tree' && !readsTrees) continue;
      const failure = this.#run(operation);
      if (failure !== null) errors.push({ at, ...failure });
    }
    return { results: errors.length === 0 ? this.#results : [], errors };
  }

  #run(operation: KeyOperation): Failure | null {
    const { verb, key, index, session } = operation;
    if (verb === 'get-tree') return this.#getTree(key);
    if (verb === 'delete-tree') return this.#deleteTree(key);
    if (key === '') return invalid('Must provide key');
    const row = this.rows.get(key);
    const quoted = () => JSON.stringify(key);
    switch (verb) {
      case 'get':
        return row === undefined ? conflict(`key ${quoted()} doesn't exist`) : this.#add(row);
      case 'get-or-empty':
        return this.#add(
          row ?? { key, value: '', flags: '0', lockIndex: 0, session: '', createIndex: 0, modifyIndex: 0 },
        );
      case 'check-not-exists':
        return row === undefined ? null : conflict(`key ${quoted()} exists`);
      case 'check-index':
        if (row === undefined) return conflict(`failed to check index, key ${quoted()} doesn't exist`);
        if (row.modifyIndex === index) return this.#add({ ...row, value: '' });
        return conflict(
          `failed index check for key ${quoted()}, current modify index ${row.modifyIndex} != ${index}`,
        );
      case 'check-session':
        if (row === undefined) return conflict(`failed to check session, key ${quoted()} doesn't exist`);
        if (row.session === session) return this.#add({ ...row, value: '' });
        return conflict(
          `failed session check for key ${quoted()}, current session "${row.session}" != ${JSON.stringify(session)}`,
        );
      case 'cas':
        if ((row?.modifyIndex ?? 0) !== index)
          return conflict(`failed to set key ${quoted()}, index is stale`);
        return this.#put(row, operation, 0, row?.session ?? '');
      case 'set':
        return this.#put(row, operation, 0, row?.session ?? '');
      case 'delete-cas':
        if (row !== undefined && row.modifyIndex !== index)
          return conflict(`failed to delete key ${quoted()}, index is stale`);
        return this.#delete(row);
      case 'delete':
        return this.#delete(row);
      case 'lock':
        return this.#lock(row, operation);
      case 'unlock':
        if (session === '') return invalid('missing session');
        if (row?.session === session) return this.#put(row, operation, row.lockIndex, '');
        return conflict(`failed to unlock key ${quoted()}, lock isn't held, or is held by another session`);
      default:
        return invalid(`unknown KV verb ${JSON.stringify(verb)}`);
    }
  }

  #lock(row: KeyRow | undefined, operation: KeyOperation): Failure | null {
    const { key, session } = operation;
    const delay = this.#state.lockDelays.get(key);
    if (delay !== undefined && !isOver(delay, this.#state)) {
      return conflict(`failed to lock key ${JSON.stringify(key)} due to lock delay`);
    }
    if (session === '') return invalid('missing session');
    if (!this.#state.sessions.has(session)) return invalid(`invalid session ${JSON.stringify(session)}`);
    if (row?.session === session) return this.#put(row, operation, row.lockIndex, session);
    if (row?.session) return conflict(`failed to lock key ${JSON.stringify(key)}, lock is already held`);
    return this.#put(row, operation, (row?.lockIndex ?? 0) + 1, session);
  }

  /** Writes a key. A write that changes nothing keeps the key's index, and so wakes no blocking query. */
  #put(
    before: KeyRow | undefined,
    { key, value, flags }: KeyOperation,
    lockIndex: number,
    session: string,
  ): null {
    const isSame =
      before?.value === value &&
      before.flags === flags &&
      before.lockIndex === lockIndex &&
      before.session === session;
    const createIndex = before?.createIndex ?? this.#index;
    const modifyIndex = isSame ? before.modifyIndex : this.#index;
    if (!isSame) {
      const after = { key, value, flags, lockIndex, session, createIndex, modifyIndex };
      this.rows.set(key, after);
      this.changes.push([before, after]);
    }
    return this.#add({ key, value: '', flags, lockIndex, session, createIndex, modifyIndex });
  }

  #delete(row: KeyRow | undefined): null {
    if (row !== undefined && this.rows.delete(row.key)) this.changes.push([row, undefined]);
    return null;
  }

  #deleteTree(prefix: string): null {
    const rows = deletePrefix(this.rows, prefix);
    for (const row of rows) {
      if (rows.length > trackedChangesMax && row.session === '') this.unlistedBytes += sizeOf(row);
      else this.changes.push([row, undefined]);
    }
    return null;
  }

  #getTree(prefix: string): Failure | null {
    const fits = () => this.#results.length <= resultsMax && this.#treeLength <= treeLengthMax;
    if (fits()) {
      const rows = valuesWithPrefix(this.rows, prefix);
      for (const { key, value } of rows) this.#treeLength += key.length + value.length;
      this.#results = this.#results.concat(rows);
    }
    if (fits()) return null;
    return invalid(
      `a transaction returns at most ${resultsMax} keys and 64 MiB: use GET /v1/kv/PREFIX?recurse`,
    );
  }

  #add(result: KeyRow): null {
    this.#results.push(result);
    return null;
  }
}
