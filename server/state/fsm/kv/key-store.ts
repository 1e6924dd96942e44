/**
 * The in-memory key/value store. It keeps the keys sorted, and keeps tombstones of deleted keys for blocking
 * queries. Rows are replaced, never changed in place.
 */
import sortedBtree from 'sorted-btree';
import type { KeyRow } from '../../../../proto/rpc/rpc.ts';
import type { Indexes } from '../../catalog/indexes.ts';

// `sorted-btree` is a CommonJS package. Node.js imports its whole exports object, while the test runner
// imports its default export.
const BTree = sortedBtree.default ?? sortedBtree;
export type Tree<Value> = sortedBtree.default<string, Value>;

function newTree<Value>(): Tree<Value> {
  return new BTree<string, Value>(undefined, (a, b) => (a < b ? -1 : a === b ? 0 : 1));
}

/**
 * One write or deletion: the key's row before and after the change, or undefined where the key does not
 * exist.
 */
export type KeyChange = readonly [before: KeyRow | undefined, after: KeyRow | undefined];

/** Estimated memory overhead of one key in bytes, in addition to its name and value. */
const rowBytes = 200;
/**
 * Maximum memory for tombstones, enough for about 15,000 deleted keys. Beyond that, the older half of the
 * tombstones is dropped, and blocking queries see one common index (`floor`) for those keys.
 */
const tombstoneBytesMax = 4 * 1024 * 1024;
/**
 * Maximum number of changed keys for which blocking queries are woken individually. A larger transaction
 * wakes all queries, which is faster than finding the affected ones.
 */
export const trackedChangesMax = 10_000;
const knownIndexesMax = 1_000;
/**
 * A prefix counts as large once it has this many keys. When a key is written, the cached index of a large
 * prefix is updated instead of discarded, because recomputing it is slow.
 */
const largePrefixKeys = 5_000;
const largePrefixesMax = 32;
/**
 * Maximum length of a prefix whose index is cached. Any API client can query a prefix of up to 512 KiB, which
 * would otherwise fill the memory.
 */
const knownPrefixLengthMax = 1_024;

/** Returns the number of bytes that a row counts toward the store's size limit. */
export function sizeOf(row: Pick<KeyRow, 'key' | 'value'> | undefined): number {
  return row === undefined ? 0 : rowBytes + row.key.length + Math.floor((row.value.length * 3) / 4);
}

export function keyTopic(key: string): string {
  return `key ${key}`;
}

/** Returns the values of all keys with this prefix, sorted by key. */
export function valuesWithPrefix<Value>(tree: Tree<Value>, prefix: string): Value[] {
  const values: Value[] = [];
  forEachWithPrefix(tree, prefix, (value) => values.push(value));
  return values;
}

/**
 * Visits the values of all keys with this prefix. It computes the end of the range in advance, because
 * testing each key for the prefix would take most of the time.
 */
function forEachWithPrefix<Value>(tree: Tree<Value>, prefix: string, visit: (value: Value) => void): void {
  let length = prefix.length;
  while (prefix.charCodeAt(length - 1) === 0xffff) length--;
  const end =
    length === 0
      ? `${tree.maxKey() ?? ''}\0`
      : prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1);
  if (prefix < end) tree.forRange(prefix, end, false, (_key, value) => void visit(value));
}

/** Deletes all keys with this prefix, and returns the deleted rows. */
export function deletePrefix(tree: Tree<KeyRow>, prefix: string): KeyRow[] {
  const rows = valuesWithPrefix(tree, prefix);
  const last = rows.at(-1)?.key;
  if (last === undefined) return rows;
  if (rows.length < 0.8 * tree.size) {
    tree.deleteRange(prefix, last, true);
    return rows;
  }
  // `deleteRange` removes one row at a time. When most rows are deleted, it is faster to clear the tree and
  // insert the few remaining rows again.
  const kept = [...tree.getRange('', prefix), ...tree.getRange(last, tree.maxKey()!, true).slice(1)];
  tree.clear();
  tree.setPairs(kept);
  return rows;
}

export class KeyStore {
  #rows = newTree<KeyRow>();
  #bytes = 0;
  readonly #held = new Map<string, Set<string>>();
  /** The Raft index at which each deleted key was deleted. */
  #tombstones = newTree<number>();
  #tombstoneBytes = 0;
  /**
   * The Raft index that blocking queries see for a missing key that has no tombstone. It is at least as high
   * as the index of every deletion whose tombstone was dropped.
   */
  floor = 0;
  /**
   * Cache of `indexOfPrefix`, cleared at every change. It helps because many agents watch the same prefix.
   */
  readonly #knownIndexes = new Map<string, number>();
  /**
   * Cache of `indexOfPrefix` for prefixes with many keys, oldest entry first. Each write updates the affected
   * entries. The entries are not updated when `floor` rises, so readers must use the higher of the two
   * values.
   */
  readonly #largePrefixes = new Map<string, number>();

  /** The tree of all keys. Only a transaction may modify it, and must call `commit` afterwards. */
  get rows(): Tree<KeyRow> {
    return this.#rows;
  }

  /** Sum of `sizeOf` of all rows. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The keys whose lock this session holds, sorted. */
  heldBy(session: string): KeyRow[] {
    return [...(this.#held.get(session) ?? [])].sort().map((key) => this.#rows.get(key)!);
  }

  /** Ids of the sessions that hold a lock. The order differs between servers. */
  holders(): Iterable<string> {
    return this.#held.keys();
  }

  /**
   * Returns the Raft index of a key's last write or deletion. For an existing key, that is its `modifyIndex`.
   */
  indexOfKey(key: string): number {
    return this.#rows.get(key)?.modifyIndex ?? this.#tombstones.get(key) ?? this.floor;
  }

  /** Index of the last write or deletion of a key with this prefix. */
  indexOfPrefix(prefix: string): number {
    const known = this.#largePrefixes.get(prefix) ?? this.#knownIndexes.get(prefix);
    if (known !== undefined) return Math.max(known, this.floor);
    let index = this.floor;
    let count = 0;
    forEachWithPrefix(this.#rows, prefix, ({ modifyIndex }) => {
      index = Math.max(index, modifyIndex);
      count++;
    });
    for (const deleted of valuesWithPrefix(this.#tombstones, prefix)) index = Math.max(index, deleted);
    if (prefix.length > knownPrefixLengthMax) return index;
    if (this.#knownIndexes.size >= knownIndexesMax) this.#knownIndexes.clear();
    (count < largePrefixKeys ? this.#knownIndexes : this.#largePrefixes).set(prefix, index);
    if (this.#largePrefixes.size > largePrefixesMax)
      this.#largePrefixes.delete(this.#largePrefixes.keys().next().value!);
    return index;
  }

  /**
   * Completes the write of the Raft entry `index`, after the caller has made its changes in the tree `rows`.
   * Updates the store's size, locks and tombstones, and wakes blocking queries. `unlistedBytes` is the size
   * of deleted rows that `changes` does not list.
   */
  commit(
    rows: Tree<KeyRow>,
    changes: readonly KeyChange[],
    index: number,
    indexes: Indexes,
    unlistedBytes = 0,
  ): void {
    this.#rows = rows;
    this.#bytes -= unlistedBytes;
    if (this.#knownIndexes.size > 0) this.#knownIndexes.clear();
    for (const [before, after] of changes) this.#count(before, after);
    if (changes.length > trackedChangesMax || unlistedBytes > 0) {
      this.#dropTombstones(index);
      indexes.wakeAll();
      return;
    }
    for (const [before, after] of changes) {
      const { key } = (after ?? before)!;
      if (after === undefined) this.addTombstone(key, index);
      else if (before === undefined && this.#tombstones.delete(key))
        this.#tombstoneBytes -= rowBytes + key.length;
      for (const prefix of this.#largePrefixes.keys())
        if (key.startsWith(prefix)) this.#largePrefixes.set(prefix, index);
      indexes.wake(keyTopic(key));
    }
    if (this.#tombstoneBytes <= tombstoneBytesMax) return;
    const deleted = this.#tombstones.valuesArray().sort((a, b) => a - b);
    this.#dropTombstones(deleted[deleted.length >> 1]!);
  }

  /** Adds a row that was read from a snapshot. */
  load(row: KeyRow): void {
    this.#count(this.#rows.get(row.key), row);
    this.#rows.set(row.key, row);
  }

  /**
   * Returns a view of the current rows that later writes do not affect. This takes constant time, because the
   * tree is copy-on-write.
   */
  frozenRows(): Iterable<KeyRow> {
    const rows = this.#rows.clone();
    return { [Symbol.iterator]: () => rows.values() };
  }

  /**
   * Sets the indexes of all rows during a restore, before any client has read them. The rows are changed in
   * place, because copying them all would block the thread. A snapshot that is being written may pick up the
   * new indexes. That is harmless, because the restore command follows that snapshot in the Raft log.
   */
  setAllIndexes(index: number): void {
    this.floor = index;
    this.#rows.forEachPair((_key, row: { createIndex: number; modifyIndex: number }) => {
      row.createIndex = index;
      row.modifyIndex = index;
    });
  }

  tombstones(): Array<[key: string, index: number]> {
    return this.#tombstones.toArray();
  }

  addTombstone(key: string, index: number): void {
    if (this.#tombstones.set(key, index)) this.#tombstoneBytes += rowBytes + key.length;
  }

  #dropTombstones(floor: number): void {
    const kept = this.tombstones().filter(([, index]) => index > floor);
    this.floor = floor;
    this.#tombstones = newTree();
    this.#tombstoneBytes = 0;
    for (const [key, index] of kept) this.addTombstone(key, index);
  }

  #count(before: KeyRow | undefined, after: KeyRow | undefined): void {
    this.#bytes += sizeOf(after) - sizeOf(before);
    if (before?.session === after?.session) return;
    if (before?.session) {
      const keys = this.#held.get(before.session)!;
      keys.delete(before.key);
      if (keys.size === 0) this.#held.delete(before.session);
    }
    if (after?.session) this.#held.getOrInsertComputed(after.session, () => new Set()).add(after.key);
  }
}
