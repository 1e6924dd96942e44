/**
 * The key/value store as a sequential object, written from the description of Consul's verbs. It shares no
 * code with `server/state/fsm/kv`.
 */
import type { KeyOperation, KeyRow } from '../../../proto/rpc/rpc.ts';

export type Rows = ReadonlyMap<string, KeyRow>;

/** What a transaction returns: its rows, or the positions of the operations that failed. */
export interface Outcome {
  readonly results: readonly KeyRow[];
  readonly failed: readonly number[];
}

export interface TransactionContext {
  /** The rows that it writes get this index. */
  readonly index: number;
  /** Whether the session of the `lock` at this position exists, and no lock delay is in the way. */
  mayLock(operation: KeyOperation, at: number): boolean;
}

export function rowsBelow(rows: Rows, prefix: string): KeyRow[] {
  return [...rows.values()]
    .filter(({ key }) => key.startsWith(prefix))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
}

/**
 * Every write must have a new value: the model does not know that a write of the same value keeps its index.
 */
export function runTransaction(
  before: Rows,
  operations: readonly KeyOperation[],
  context: TransactionContext,
): Outcome & { readonly rows: Rows } {
  const rows = new Map(before);
  const results: KeyRow[] = [];
  const failed: number[] = [];
  for (const [at, operation] of operations.entries()) {
    if (isPossible(rows.get(operation.key), operation, () => context.mayLock(operation, at)))
      results.push(...perform(rows, operation, context.index));
    else failed.push(at);
  }
  return failed.length === 0 ? { rows, results, failed } : { rows: before, results: [], failed };
}

function isPossible(
  row: KeyRow | undefined,
  { verb, index, session }: KeyOperation,
  mayLock: () => boolean,
): boolean {
  if (verb === 'lock') return mayLock() && [undefined, '', session].includes(row?.session);
  if (row === undefined)
    return verb === 'cas' ? index === 0 : !['get', 'check-index', 'check-session', 'unlock'].includes(verb);
  if (['cas', 'delete-cas', 'check-index'].includes(verb)) return row.modifyIndex === index;
  if (['unlock', 'check-session'].includes(verb)) return row.session === session;
  return verb !== 'check-not-exists';
}

function perform(rows: Map<string, KeyRow>, operation: KeyOperation, index: number): KeyRow[] {
  const { verb, key, value, flags } = operation;
  const row = rows.get(key);
  const write = (session: string, lockIndex: number) => {
    const createIndex = row?.createIndex ?? index;
    const written = { key, value, flags, session, lockIndex, createIndex, modifyIndex: index };
    rows.set(key, written);
    return [{ ...written, value: '' }];
  };
  switch (verb) {
    case 'get':
      return [row!];
    case 'get-tree':
      return rowsBelow(rows, key);
    case 'check-index':
    case 'check-session':
      return [{ ...row!, value: '' }];
    case 'set':
    case 'cas':
      return write(row?.session ?? '', 0);
    case 'lock':
      return write(operation.session, (row?.lockIndex ?? 0) + (row?.session ? 0 : 1));
    case 'unlock':
      return write('', row!.lockIndex);
    case 'delete':
    case 'delete-cas':
      rows.delete(key);
      return [];
    case 'delete-tree':
      for (const below of rowsBelow(rows, key)) rows.delete(below.key);
      return [];
    default:
      return [];
  }
}
