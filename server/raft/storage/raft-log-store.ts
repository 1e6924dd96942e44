/**
 * The Raft log, term and vote on disk.
 *
 * The `LogView` methods show only durable data. Each `write` is atomic: after a crash all of it is there or
 * none. Calls that arrive during a flush share the next flush.
 */
import { assert } from '../../../proto/assert.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Entry, HardState, SnapshotMeta } from '../../../proto/raft/raft.ts';
import type { Clock, Disk } from '../../../proto/runtime/host.ts';
import { SegmentLog } from '../../../proto/runtime/store/segment-log.ts';
import { type IndexedMembership, memberIds } from '../core/membership.ts';
import type { LogView, Write } from '../core/ready.ts';
import {
  encodeHead,
  entryRecord,
  hardStateRecord,
  parseEntry,
  parseHead,
  type RaftRecord,
  recordType,
  resetRecord,
  type SegmentHead,
  truncateRecord,
} from './log-records.ts';
import { LogReplay } from './log-replay.ts';

export interface RaftIds {
  readonly nodeId: string;
  readonly clusterId: string;
}

export interface RaftLogStoreOptions {
  /** The newest durable snapshot; the log must have all entries after it. */
  readonly snapshot: SnapshotMeta | null;
  /**
   * Number of entries before a snapshot that stay in the log for slow followers. Fewer are kept if they
   * exceed 64 MiB. Default: 10,240.
   */
  readonly trailingEntries?: number;
  /** Size of a segment file. Default 16 MiB. */
  readonly segmentBytes?: number;
  /**
   * Clock for the delayed writes of the file that stores the last acknowledged log position; see
   * `CommitHint`.
   */
  readonly clock?: Clock;
}

const trailingBytesMax = 64 * 1024 * 1024;

/**
 * Describes the entries that a corrupt Raft log has lost. A server with such a log must not vote or
 * acknowledge entries, because its term and vote may be lost too (docs/internals/raft.md, Damaged disks). It
 * recovers by joining again as a new server and installing a snapshot.
 */
export interface RaftLogCorruption {
  readonly file: string;
  readonly reason: string;
  /**
   * Index of the first missing entry. `to` is the last index known to have existed, or null if that is
   * unknown.
   */
  readonly from: number;
  readonly to: number | null;
}

export class RaftLogStore implements LogView {
  readonly #trailing: number;
  readonly #log: SegmentLog;
  readonly #stored: LogReplay;
  #snapshot: SnapshotMeta | null;
  #damage: RaftLogCorruption | null = null;
  /** The hard state and last index that the disk will have once all pending writes are complete. */
  #pendingHead: SegmentHead;
  #lastWrite: Promise<void> = Promise.resolve();

  private constructor(options: RaftLogStoreOptions, log: SegmentLog, stored: LogReplay) {
    this.#snapshot = options.snapshot;
    this.#trailing = options.trailingEntries ?? 10_240;
    this.#log = log;
    this.#stored = stored;
    this.#pendingHead = { hardState: stored.hardState, lastIndex: stored.last };
  }

  /**
   * Opens or creates the log of a server. If a crash interrupted the installation of a snapshot, it is
   * completed. Rejects with CANNOT_WRITE, DISK_FOREIGN, or DISK_DAMAGED for a read error of the disk. A
   * corrupt log is reported in `damage` instead.
   */
  static async open(
    disk: Disk,
    folder: string,
    ids: RaftIds,
    options: RaftLogStoreOptions,
  ): Promise<RaftLogStore> {
    const { segmentBytes, clock, snapshot } = options;
    // Only other servers need the entries that a snapshot covers.
    const isAlone = snapshot !== null && memberIds(snapshot.membership).length === 1;
    const stored = new LogReplay();
    let salvagedTo: number | null = null;
    const log = await SegmentLog.open(
      disk,
      folder,
      { owner: { node: ids.nodeId, cluster: ids.clusterId }, segmentBytes, clock },
      {
        canBeginAt: (head) => isAlone && (parseHead(head)?.lastIndex ?? Infinity) < snapshot.index,
        head: (head) => stored.begin(head),
        record: (record) => stored.apply({ ...record, body: Buffer.from(record.body) }),
        salvaged: (record) => {
          if (record.type === recordType.entry)
            salvagedTo = Math.max(salvagedTo ?? 0, parseEntry(record).index);
        },
      },
    );
    const storage = new RaftLogStore(options, log, stored);
    if (log.damage) {
      const { file, reason } = log.damage;
      storage.#damage = { file, reason, from: stored.last + 1, to: salvagedTo };
    } else {
      await storage.#reconcileWithSnapshot(folder);
    }
    return storage;
  }

  /** Term, vote and commit index on disk. Not reliable when there is `damage`. */
  get hardState(): HardState {
    return this.#stored.hardState;
  }

  /**
   * The offset of the last event that this server had published when it last wrote its hard state. After a
   * crash, the event log can end before it, because events are written later.
   */
  get publishedOffset(): number {
    return this.#stored.publishedOffset;
  }

  /** The newest membership in the log or the snapshot; null on a new disk. */
  get membership(): IndexedMembership | null {
    const newest = this.#stored.membership;
    const snapshot = this.#snapshot;
    if (!snapshot || (newest && newest.index > snapshot.index)) return newest ?? null;
    return { index: snapshot.membershipIndex, membership: snapshot.membership };
  }

  get damage(): RaftLogCorruption | null {
    return this.#damage;
  }

  /** Describes an incomplete write that was removed from the end of the log, or is null if there was none. */
  get torn(): string | null {
    return this.#log.torn;
  }

  /** The error after which nothing can be written any more. */
  get broken(): ExpectedError | null {
    return this.#log.broken;
  }

  firstIndex(): number {
    return this.#stored.first;
  }

  lastIndex(): number {
    return this.#stored.last;
  }

  term(index: number): number | undefined {
    const snapshot = this.#snapshot;
    return this.#stored.term(index) ?? (snapshot?.index === index ? snapshot.term : undefined);
  }

  slice(from: number, to: number, bytesMax: number): readonly Entry[] | undefined {
    if (from < this.#stored.first) return undefined;
    return this.#stored.slice(from, Math.min(to, this.#stored.last + 1), bytesMax);
  }

  snapshot(): SnapshotMeta | undefined {
    return this.#snapshot ?? undefined;
  }

  /**
   * Stores the writes, and resolves once they are durable and visible through `LogView`. Rejects with
   * CANNOT_WRITE, after which no write succeeds any more, or with DISK_DAMAGED if the log has `damage`.
   */
  write(writes: readonly Write[], publishedOffset = 0): Promise<void> {
    if (this.#damage) return Promise.reject(damageError(this.#damage));
    const before = this.#pendingHead;
    const records: RaftRecord[] = [];
    for (const write of writes) this.#addRecords(write, publishedOffset, records);
    // With nothing to write, return the promise of the previous write, so that the caller still waits until
    // all earlier entries are durable.
    if (records.length === 0) return this.#lastWrite;
    return this.#append(records, before);
  }

  /**
   * Removes the entries that a snapshot covers, except the last `trailingEntries`. Call it once this server's
   * own snapshot is durable. Rejects with CANNOT_WRITE.
   */
  async compactTo(meta: SnapshotMeta): Promise<void> {
    // Nothing is left to do if a newer snapshot was installed in the meantime.
    if (meta.index <= (this.#snapshot?.index ?? 0)) return;
    assert(this.term(meta.index) === meta.term, 'the snapshot was taken from this log');
    this.#snapshot = meta;
    this.#stored.compact(meta.index, this.#trailing, trailingBytesMax);
    await this.#trim();
  }

  /** Stops offering the entries that the snapshot covers to followers. Writes nothing. */
  forgetTrailingEntries(): void {
    if (this.#snapshot && !this.#damage) this.#stored.compact(this.#snapshot.index, 0, 0);
  }

  /**
   * Replaces the whole log with a snapshot from the leader, even if the two conflict (docs/internals/raft.md,
   * Snapshots). Call it once that snapshot is durable. This also clears `damage`, so a damaged server must
   * first have rejoined as a new server.
   */
  async installSnapshot(meta: SnapshotMeta): Promise<void> {
    if (this.#damage) {
      if (this.#log.damage) await this.#log.setAside();
      this.#damage = null;
    }
    const before = this.#pendingHead;
    const commit = Math.max(before.hardState.commit, meta.index);
    const hardState = { ...before.hardState, commit };
    this.#snapshot = meta;
    this.#pendingHead = { hardState, lastIndex: meta.index };
    await this.#append([resetRecord(meta), hardStateRecord(hardState)], before);
    await this.#trim();
  }

  /** Waits for pending writes and closes the files. */
  async close(): Promise<void> {
    await this.#log.close();
  }

  #addRecords(
    { truncateFrom, entries, hardState }: Write,
    publishedOffset: number,
    records: RaftRecord[],
  ): void {
    let { lastIndex } = this.#pendingHead;
    if (truncateFrom !== null && truncateFrom <= lastIndex) {
      assert(
        truncateFrom > (this.#snapshot?.index ?? 0),
        'entries in a snapshot are committed and cannot be removed',
      );
      records.push(truncateRecord(truncateFrom));
      lastIndex = truncateFrom - 1;
    }
    for (const entry of entries) {
      lastIndex++;
      assert(entry.index === lastIndex, 'entries have consecutive indexes');
      records.push(entryRecord(entry));
    }
    if (hardState) records.push(hardStateRecord(hardState, publishedOffset));
    this.#pendingHead = { hardState: hardState ?? this.#pendingHead.hardState, lastIndex };
  }

  #append(records: readonly RaftRecord[], before: SegmentHead): Promise<void> {
    let position = this.#log.next;
    const written = this.#log
      .append(records, () => encodeHead(before))
      .then(() => {
        for (const record of records) {
          if (record.entry !== undefined) this.#stored.append(record.entry, position++);
          else this.#stored.apply({ ...record, position: position++ });
        }
      });
    this.#lastWrite = written;
    // The caller of `write` handles the rejection; this only prevents an unhandled one.
    written.catch(() => {});
    return written;
  }

  /**
   * Checks that the log continues where the snapshot ends, and sets `damage` if entries are missing. Also
   * completes a snapshot installation that a crash has interrupted.
   */
  async #reconcileWithSnapshot(folder: string): Promise<void> {
    const { first, last } = this.#stored;
    const { commit } = this.#stored.hardState;
    const snapshot = this.#snapshot;
    const covered = snapshot?.index ?? 0;
    // The log does not contain the snapshot's last entry. The server must have crashed after it stored a
    // snapshot from the leader and before that snapshot replaced the log, so finish the installation.
    if (snapshot && (covered > last || this.term(covered) !== snapshot.term)) {
      await this.installSnapshot(snapshot);
    } else if (first > covered + 1) {
      const reason = `the log starts at ${first}, and ${snapshot ? `the snapshot ends at ${covered}` : 'there is no snapshot'}`;
      this.#damage = { file: folder, reason, from: covered + 1, to: first - 1 };
    } else if (commit > last) {
      this.#damage = { file: folder, reason: 'committed entries are missing', from: last + 1, to: commit };
    }
  }

  async #trim(): Promise<void> {
    await this.#log.trim(this.#stored.firstPosition ?? this.#log.flushed + 1);
  }
}

function damageError({ file, reason, from, to }: RaftLogCorruption): ExpectedError {
  const text = `${file}: ${reason}; entries from ${from} ${to === null ? 'on' : `to ${to}`} are lost on this disk`;
  return new ExpectedError('DISK_DAMAGED', text);
}
