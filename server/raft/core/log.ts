/**
 * The Raft log: the part on disk, which is read through `LogView`, and the newer (unstable) part that is only
 * in memory.
 *
 *     1 ………… applied ………… commit ………… last
 *     ├──── on disk ────┤├── being written ──┤├── not yet written ──┤
 *                  storedIndex          writtenIndex            lastIndex
 *
 * Writes complete in order. If the log is truncated while a write is pending, that write makes only the
 * entries before the truncation durable. For example, if entry A is replaced with B and then with A again, A
 * counts as durable only once the third write has completed.
 */
import { assert } from '../../../proto/assert.ts';
import type { Entry, HardState, SnapshotMeta } from '../../../proto/raft/raft.ts';
import type { LogView, Write } from './ready.ts';

/**
 * Estimated memory in bytes that an entry uses in addition to its data. It makes empty entries count toward
 * the size limits too.
 */
const entryOverheadBytes = 32;

export function sizeOf(entry: Pick<Entry, 'data'>): number {
  return entry.data.length + entryOverheadBytes;
}

/**
 * Returns the entries from `start` to `end` (exclusive) that fit into `bytesMax`, but always at least one
 * entry.
 */
export function sliceWithin(
  entries: readonly Entry[],
  start: number,
  end: number,
  bytesMax: number,
): Entry[] {
  let bytes = 0;
  let at = start;
  while (at < end) {
    bytes += sizeOf(entries[at]!);
    if (bytes > bytesMax && at > start) break;
    at++;
  }
  return entries.slice(start, at);
}

interface PendingWrite {
  readonly token: number;
  readonly hardState: HardState | null;
  readonly sinceTicks: number;
  /**
   * Index of the last entry that is durable once this write completes. It is lowered if the log is truncated
   * in the meantime.
   */
  durableTo: number;
}

export class RaftLog {
  readonly view: LogView;
  /** Highest index known to be committed; never decreases. */
  commit: number;
  /** Last entry that the state machine has applied. Invariant: `applied <= applying <= commit`. */
  applied: number;
  /** Last entry on this server's disk. */
  storedIndex: number;
  /**
   * Term of the entry at `storedIndex`. It is cached here because `view` may already show a newer snapshot.
   */
  #storedTerm: number;
  #applying: number;
  #unstable: Entry[] = [];
  #writtenIndex: number;
  /**
   * Index from which the log was truncated since the last write, or null. The next write removes these
   * entries from the disk.
   */
  #truncateFrom: number | null = null;
  readonly #pending: PendingWrite[] = [];
  #lastToken = 0;

  constructor(view: LogView, committed: { commit: number; applied: number }) {
    this.view = view;
    this.storedIndex = view.lastIndex();
    this.#storedTerm = this.term(this.storedIndex) ?? 0;
    this.#writtenIndex = this.storedIndex;
    this.commit = committed.commit;
    this.applied = committed.applied;
    this.#applying = committed.applied;
  }

  /** Asserts the invariants that always hold for an undamaged disk. */
  assertConsistent(): void {
    assert(this.applied <= this.commit && this.commit <= this.lastIndex, 'applied <= commit <= last index');
    assert(this.applied >= this.view.firstIndex() - 1, 'no unapplied entry was compacted away');
    assert(this.term(this.lastIndex) !== undefined, 'the last entry has a term');
  }

  get lastIndex(): number {
    return this.storedIndex + this.#unstable.length;
  }

  get lastTerm(): number {
    return this.#unstable[this.#unstable.length - 1]?.term ?? this.#storedTerm;
  }

  /** Returns the term of an entry, or undefined if the index is past the end of the log or was compacted. */
  term(index: number): number | undefined {
    if (index === 0) return 0;
    return index > this.storedIndex
      ? this.#unstable[index - this.storedIndex - 1]?.term
      : this.view.term(index);
  }

  /** Whether a log that ends with this entry is at least as up to date as ours (paper 5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    if (lastTerm !== this.lastTerm) return lastTerm > this.lastTerm;
    return lastIndex >= this.lastIndex;
  }

  /**
   * Returns the highest index up to `index` whose term is not higher than `term`. The search stops early at
   * an entry that was compacted.
   */
  findConflictByTerm(index: number, term: number): number {
    let found = Math.min(index, this.lastIndex);
    while (found > 0 && (this.term(found) ?? 0) > term) found--;
    return found;
  }

  /**
   * Returns the entries with `from <= index < to` that fit into `bytesMax`, like `LogView.slice`, but
   * including those that are not on disk yet. The result is empty if `from` is past the end.
   */
  slice(from: number, to: number, bytesMax: number): readonly Entry[] | undefined {
    const end = Math.min(to, this.lastIndex + 1);
    if (from >= end) return [];
    if (from > this.storedIndex) return this.#sliceUnstable(from, end, bytesMax);
    const stored = this.view.slice(from, Math.min(end, this.storedIndex + 1), bytesMax);
    if (stored === undefined) return undefined;
    const next = from + stored.length;
    if (next <= this.storedIndex || next >= end) return stored;
    const bytesLeft = bytesMax - stored.reduce((sum, entry) => sum + sizeOf(entry), 0);
    if (sizeOf(this.#unstable[0]!) > bytesLeft) return stored;
    return [...stored, ...this.#sliceUnstable(next, end, bytesLeft)];
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, () => `entry ${entry.index} follows ${this.lastIndex}`);
    assert(entry.term >= this.lastTerm, 'terms do not decrease along the log');
    this.#unstable.push(entry);
  }

  /** Removes all entries from `index` on, because they conflict with the leader's log. */
  truncate(index: number): void {
    assert(index > this.commit, `entry ${index} is committed and cannot be removed`);
    assert(index <= this.lastIndex, 'there is an entry to remove');
    this.#unstable.length = Math.max(0, index - this.storedIndex - 1);
    if (index <= this.storedIndex) {
      const term = this.term(index - 1);
      assert(term !== undefined, 'the entry before the removed ones is known');
      this.storedIndex = index - 1;
      this.#storedTerm = term;
    }
    if (index > this.#writtenIndex) return;
    this.#writtenIndex = index - 1;
    this.#truncateFrom = Math.min(this.#truncateFrom ?? index, index);
    for (const write of this.#pending) write.durableTo = Math.min(write.durableTo, index - 1);
  }

  commitTo(index: number): void {
    if (index <= this.commit) return;
    assert(index <= this.lastIndex, `commit index ${index} is not after the last entry ${this.lastIndex}`);
    this.commit = index;
  }

  get hasUnwritten(): boolean {
    return this.#writtenIndex < this.lastIndex || this.#truncateFrom !== null;
  }

  /** Collects all changes that have not been handed to the disk yet into one `Write`. */
  takeWrite(hardState: HardState | null, nowTicks: number): Write {
    const entries = this.#unstable.slice(this.#writtenIndex - this.storedIndex);
    const write = { token: ++this.#lastToken, truncateFrom: this.#truncateFrom, entries, hardState };
    this.#writtenIndex = this.lastIndex;
    this.#truncateFrom = null;
    this.#pending.push({
      token: write.token,
      hardState,
      sinceTicks: nowTicks,
      durableTo: this.#writtenIndex,
    });
    return write;
  }

  /**
   * Records that the write with this token and all earlier writes are durable. Returns the newest hard state
   * among them, if any.
   */
  stored(token: number): HardState | null {
    assert(token <= this.#lastToken, `there is a write with token ${token}`);
    let newest: HardState | null = null;
    while (this.#pending[0] !== undefined && this.#pending[0].token <= token) {
      const write = this.#pending.shift()!;
      newest = write.hardState ?? newest;
      if (write.durableTo <= this.storedIndex) continue;
      const stored = this.#unstable.splice(0, write.durableTo - this.storedIndex);
      this.#storedTerm = stored[stored.length - 1]!.term;
      this.storedIndex = write.durableTo;
    }
    return newest;
  }

  get hasPendingWrite(): boolean {
    return this.#pending.length > 0;
  }

  /** Returns the ticks since the oldest pending write started, or 0 if no write is pending. */
  oldestWriteAge(nowTicks: number): number {
    return this.#pending[0] === undefined ? 0 : nowTicks - this.#pending[0].sinceTicks;
  }

  /**
   * Returns the next committed entries for the state machine, or none while earlier entries are still being
   * applied. It returns only entries that are on this server's own disk, so that a snapshot of the state is
   * never ahead of the log.
   */
  nextCommitted(bytesMax: number): readonly Entry[] {
    if (this.#applying > this.applied) return [];
    const entries = this.slice(this.#applying + 1, Math.min(this.commit, this.storedIndex) + 1, bytesMax);
    assert(entries !== undefined, 'entries that are not applied are not compacted');
    this.#applying += entries.length;
    return entries;
  }

  appliedTo(index: number): void {
    assert(index <= this.#applying, `entry ${index} was passed to the state machine`);
    this.applied = Math.max(this.applied, index);
  }

  /** Resets the log after a snapshot has replaced all of it on disk. */
  reset(meta: SnapshotMeta): void {
    assert(meta.index > this.commit, 'a snapshot is newer than the commit index');
    assert(!this.hasUnwritten, 'all earlier changes have been passed to the disk');
    assert(this.view.term(meta.index) === meta.term, 'the disk holds the snapshot');
    for (const write of this.#pending) write.durableTo = 0;
    this.#unstable = [];
    this.storedIndex = meta.index;
    this.#storedTerm = meta.term;
    this.#writtenIndex = meta.index;
    this.commit = meta.index;
    this.applied = meta.index;
    this.#applying = meta.index;
  }

  /**
   * Returns entries that are not on disk yet, from index `from` to `to` (exclusive). It returns as many as
   * fit into `bytesMax`, but always at least one.
   */
  #sliceUnstable(from: number, to: number, bytesMax: number): readonly Entry[] {
    const first = this.storedIndex + 1;
    return sliceWithin(this.#unstable, from - first, to - first, bytesMax);
  }
}
