/** Hashes of the Raft entries that a server has on disk. */
import type { Entry } from '../../../proto/raft/raft.ts';
import { emptyLogHash, hashEntry } from './log-hash.ts';

/** Flushed entries only. */
export interface DurableLog {
  firstIndex(): number;
  lastIndex(): number;
  term(index: number): number | undefined;
  slice(from: number, to: number, bytesMax: number): readonly Entry[] | undefined;
}

export interface HashedEntry {
  readonly term: number;
  readonly hash: number;
}

export class DurableLogReader {
  readonly #entries = new Map<number, HashedEntry>();
  #last = 0;

  constructor() {
    this.#entries.set(0, { term: 0, hash: emptyLogHash });
  }

  get last(): number {
    return this.#last;
  }

  /** Term of the last entry. */
  get lastTerm(): number {
    return this.#entries.get(this.#last)!.term;
  }

  at(index: number): HashedEntry | undefined {
    return this.#entries.get(index);
  }

  /**
   * Reads what has changed. `committed` returns the hash of a compacted entry. Returns the range of new
   * indexes, or null when there are none.
   */
  sync(
    log: DurableLog,
    committed: (index: number) => HashedEntry | undefined,
  ): { from: number; to: number } | null {
    const last = log.lastIndex();
    if (last === this.#last && log.term(last) === this.#entries.get(last)?.term) return null;
    const first = log.firstIndex();
    let common = Math.min(last, this.#last);
    while (common >= first && log.term(common) !== this.#entries.get(common)?.term) common--;
    if (common < first) common = first - 1;
    for (let index = common + 1; index <= this.#last; index++) this.#entries.delete(index);
    // Compacted entries are committed. The hash that is stored here may belong to an entry that was truncated
    // since.
    let link = common < first ? (committed(common) ?? this.#entries.get(common)) : this.#entries.get(common);
    if (link === undefined) return null;
    this.#entries.set(common, link);
    this.#last = common;
    while (this.#last < last) {
      const entries = log.slice(this.#last + 1, last + 1, Number.MAX_SAFE_INTEGER);
      if (entries === undefined) return null;
      for (const entry of entries) {
        link = { term: entry.term, hash: hashEntry(link.hash, entry) };
        this.#entries.set(entry.index, link);
        this.#last = entry.index;
      }
    }
    return { from: common + 1, to: last };
  }
}
