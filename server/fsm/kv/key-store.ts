/** The keys in memory, sorted, with what blocking queries need to know about deleted ones. Rows are replaced, never changed in place. */
import sortedBtree from 'sorted-btree';
import type { KeyRow } from '../../../proto/rpc.ts';
import type { Indexes } from '../../catalog/indexes.ts';

// A CommonJS package: Node.js gives its exports object, the test runner its default export.
const BTree = sortedBtree.default ?? sortedBtree;
export type Tree<Value> = sortedBtree.default<string, Value>;

function newTree<Value>(): Tree<Value> {
  return new BTree<string, Value>(undefined, (a, b) => (a < b ? -1 : a === b ? 0 : 1));
}

/** A write or a deletion; both rows have the same key. */
export type KeyChange = readonly [before: KeyRow | undefined, after: KeyRow | undefined];

/** Estimated memory of a key beside its name and value. */
const rowBytes = 200;
/** Some 15,000 deleted keys keep their own index. Beyond it, the older half shares one. */
const tombstoneBytesMax = 4 * 1024 * 1024;
/** A transaction that changes more keys wakes all queries, which is faster than finding theirs. */
export const trackedChangesMax = 10_000;
const knownIndexesMax = 1_000;
/** The index of a prefix with this many keys is updated by each write, because finding it again takes long. */
const largePrefixKeys = 5_000;
const largePrefixesMax = 32;
/** Anybody may ask for the index of a prefix of 512 KiB. */
const knownPrefixLengthMax = 1_024;

/** What a row counts for the size limit, in bytes. */
export function sizeOf(row: Pick<KeyRow, 'key' | 'value'> | undefined): number {
  return row === undefined ? 0 : rowBytes + row.key.length + Math.floor((row.value.length * 3) / 4);
}

export function keyTopic(key: string): string {
  return `key ${key}`;
}

/** In the order of the keys. */
export function valuesWithPrefix<Value>(tree: Tree<Value>, prefix: string): Value[] {
  const values: Value[] = [];
  forEachWithPrefix(tree, prefix, (value) => values.push(value));
  return values;
}

/** It finds the end of the range first, because looking at each key would take most of the time. */
function forEachWithPrefix<Value>(tree: Tree<Value>, prefix: string, visit: (value: Value) => void): void {
  let length = prefix.length;
  while (prefix.charCodeAt(length - 1) === 0xffff) length--;
  const end =
    length === 0
      ? `${tree.maxKey() ?? ''}\0`
      : prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1);
  if (prefix < end) tree.forRange(prefix, end, false, (_key, value) => void visit(value));
}

/** Returns the deleted rows. */
export function deletePrefix(tree: Tree<KeyRow>, prefix: string): KeyRow[] {
  const rows = valuesWithPrefix(tree, prefix);
  const last = rows.at(-1)?.key;
  if (last === undefined) return rows;
  if (rows.length < 0.8 * tree.size) {
    tree.deleteRange(prefix, last, true);
    return rows;
  }
  // `deleteRange` removes one row at a time. Adding the few others to an empty tree is faster.
  const kept = [...tree.getRange('', prefix), ...tree.getRange(last, tree.maxKey()!, true).slice(1)];
  tree.clear();
  tree.setPairs(kept);
  return rows;
}

export class KeyStore {
  #rows = newTree<KeyRow>();
  #bytes = 0;
  readonly #held = new Map<string, Set<string>>();
  /** Index of the deletion, by key. */
  #tombstones = newTree<number>();
  #tombstoneBytes = 0;
  /** No deletion without a tombstone is newer. */
  floor = 0;
  /** By prefix, until the next change: many agents watch the same one. */
  readonly #knownIndexes = new Map<string, number>();
  /** By prefix, oldest first. `floor` may be higher. */
  readonly #largePrefixes = new Map<string, number>();

  /** Only a transaction changes it, and then calls `commit`. */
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

  /** Index of the last change of a key; for one that exists, its `modifyIndex`. */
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

  /** `rows` already has the changes, which the Raft entry `index` has made. `unlistedBytes`: size of deleted rows that are not in `changes`. */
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

  /** Adds a row of a snapshot. */
  load(row: KeyRow): void {
    this.#count(this.#rows.get(row.key), row);
    this.#rows.set(row.key, row);
  }

  /** The rows as they are now. It takes no time: a later write copies the part of the tree that it changes. */
  frozenRows(): Iterable<KeyRow> {
    const rows = this.#rows.clone();
    return { [Symbol.iterator]: () => rows.values() };
  }

  /**
   * For the rows of a restore, which no client has read yet. They are changed in place, because copies of all would block the thread. A snapshot
   * that is being written may get the new indexes, which is harmless: the same command follows it in the log.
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
    if (after?.session)
      this.#held.set(after.session, (this.#held.get(after.session) ?? new Set()).add(after.key));
  }
}
