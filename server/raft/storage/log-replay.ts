/**
 * Builds the Raft state by replaying the records of the log on disk: the entries, the hard state, and where
 * each entry is stored. All entries stay in memory, as in etcd. Snapshots limit their number.
 *
 *     base │ first ……………… last         base is the entry before the first; its term may be known
 */
import { assert } from '../../../proto/assert.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Entry, HardState } from '../../../proto/raft/raft.ts';
import type { StoredRecord } from '../../../proto/runtime/store/record.ts';
import { sizeOf, sliceWithin } from '../core/log.ts';
import { decodeMembership, type IndexedMembership } from '../core/membership.ts';
import {
  parseEntry,
  parseHardState,
  parseHead,
  parseReset,
  parseTruncate,
  recordType,
} from './log-records.ts';

export class LogReplay {
  /** See `RaftLogStore.publishedOffset`. */
  publishedOffset = 0;
  #hardState: HardState = { term: 0, vote: null, commit: 0 };
  #baseIndex = 0;
  #baseTerm: number | undefined = 0;
  #entries: Entry[] = [];
  /** For each entry, the position (record number) of its record in the `SegmentLog` on disk. */
  #positions: number[] = [];
  #begun = false;

  get hardState(): HardState {
    return this.#hardState;
  }

  get first(): number {
    return this.#baseIndex + 1;
  }

  /** Index of the last entry, or `first - 1` if there are no entries. */
  get last(): number {
    return this.#baseIndex + this.#entries.length;
  }

  /** Position of the first entry's record in the segment log, or undefined if there are no entries. */
  get firstPosition(): number | undefined {
    return this.#positions[0];
  }

  /** The newest membership among the entries. */
  get membership(): IndexedMembership | undefined {
    const entry = this.#entries.findLast(({ kind }) => kind === 'membership');
    return entry && { index: entry.index, membership: decodeMembership(entry.data) };
  }

  /** Term of an entry, or of the entry before the first if it is known. */
  term(index: number): number | undefined {
    return index === this.#baseIndex ? this.#baseTerm : this.#entries[index - this.first]?.term;
  }

  /** Returns the entries with `from <= index < to` that fit into `bytesMax`, but at least one. */
  slice(from: number, to: number, bytesMax: number): readonly Entry[] {
    return sliceWithin(this.#entries, from - this.first, to - this.first, bytesMax);
  }

  /**
   * Initializes the replay from the state stored at the start of the oldest segment. Calls for later segments
   * are ignored, because the replayed records already lead to their state.
   */
  begin(head: Uint8Array): void {
    if (this.#begun) return;
    this.#begun = true;
    const known = parseHead(head);
    if (!known) return;
    this.#reset(known.lastIndex, undefined);
    this.#hardState = known.hardState;
  }

  apply(record: StoredRecord): void {
    switch (record.type) {
      case recordType.entry:
        this.append(parseEntry(record), record.position);
        return;
      case recordType.cut:
        this.#truncate(parseTruncate(record));
        return;
      case recordType.hardState: {
        const { term, vote, commit, publishedOffset = 0 } = parseHardState(record);
        this.#hardState = { term, vote, commit };
        this.publishedOffset = publishedOffset;
        return;
      }
      case recordType.reset: {
        const { index, term } = parseReset(record);
        this.#reset(index, term);
        return;
      }
      default: {
        const text = `the Raft log has a record of type ${record.type}, which this version does not know: start the newer version again`;
        throw new ExpectedError('VERSION_TOO_OLD', text);
      }
    }
  }

  /** Adds an entry whose record is at this position. */
  append(entry: Entry, position: number): void {
    assert(entry.index === this.last + 1, () => `entry ${entry.index} follows ${this.last}`);
    assert(entry.term >= (this.term(this.last) ?? 0), 'terms do not decrease along the log');
    this.#entries.push(entry);
    this.#positions.push(position);
  }

  /**
   * Removes the entries up to `index`, except the last `trailing` of these entries. Fewer are kept if they
   * would exceed `bytesMax` bytes.
   */
  compact(index: number, trailing: number, bytesMax: number): void {
    const oldest = Math.max(this.first, index + 1 - trailing);
    let first = Math.min(index, this.last) + 1;
    for (let bytes = 0; first > oldest; first--) {
      bytes += sizeOf(this.#entries[first - 1 - this.first]!);
      if (bytes > bytesMax) break;
    }
    const removed = first - this.first;
    if (removed <= 0) return;
    this.#baseTerm = this.term(first - 1);
    this.#baseIndex = first - 1;
    this.#entries = this.#entries.slice(removed);
    this.#positions = this.#positions.slice(removed);
  }

  #truncate(from: number): void {
    if (from < this.first) this.#reset(from - 1, undefined);
    else if (from <= this.last) {
      this.#entries.length = from - this.first;
      this.#positions.length = this.#entries.length;
    }
  }

  /** Removes all entries; the next one is the one after `index`. */
  #reset(index: number, term: number | undefined): void {
    this.#entries = [];
    this.#positions = [];
    this.#baseIndex = index;
    this.#baseTerm = term;
  }
}
