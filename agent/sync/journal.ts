/**
 * Changes on this host that the servers have not acknowledged, in order, on disk. Records are numbered 1, 2, 3 … under the
 * id of the journal, and the servers apply each number once.
 *
 * A record gets its number at once and is sent when it is durable. Otherwise a crash could let the journal assign a number
 * again that the servers have already applied. When the disk fails, the journal continues in memory and sends everything: an
 * agent that reports nothing would be worse than one that may lose records. The next start then finds servers that have more
 * records than the file, and begins a journal with a new id (`acknowledge`).
 *
 * The size is limited. The oldest records are dropped, and one `lost` record tells the servers how many.
 */

import type { ExpectedError } from '../../proto/errors.ts';
import type { Clock, Disk, Random } from '../../proto/host.ts';
import type { JournalDraft, JournalRecord } from '../../proto/schema/journal.ts';
import type { LogCorruption } from '../../proto/store/disk-errors.ts';
import type { LogRecord, StoredRecord } from '../../proto/store/record.ts';
import { SegmentLog } from '../../proto/store/segment-log.ts';
import { makeUuid } from '../../proto/text/uuid.ts';
import { withKeys } from '../../proto/with-keys.ts';
import {
  type DroppedRecords,
  encodeAck,
  encodeDropped,
  encodeEntry,
  encodeHeader,
  JournalState,
} from './journal-file.ts';

export interface JournalPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
}

export interface JournalOptions {
  /** Limit on unacknowledged records. Default 100,000. */
  readonly recordsMax?: number;
  /** Limit on their encoded bytes. Default 64 MiB. */
  readonly bytesMax?: number;
  /** Size of a segment file. Default 1 MiB. */
  readonly segmentBytes?: number;
  /** Called for each record in the file, oldest first, including acknowledged ones. */
  readonly onFound?: (journalId: string, record: JournalRecord) => void;
}

export class Journal {
  /** Called when the disk has failed and the journal continues in memory. */
  onFault: ((error: ExpectedError) => void) | null = null;

  readonly #ports: JournalPorts;
  readonly #recordsMax: number;
  readonly #bytesMax: number;
  readonly #log: SegmentLog;
  readonly #state: JournalState;
  readonly #damage: LogCorruption | null;
  readonly #listeners = new Set<() => void>();
  /** Number of the newest record that an earlier process wrote; the records after it are from this one. */
  #openedAt: number;
  /** Number of the newest record that may be sent. */
  #durable: number;
  #fault: ExpectedError | null = null;
  #written: Promise<void> = Promise.resolve();
  /** Monotonic time at which this process made each unacknowledged record, by number. */
  readonly #madeMs = new Map<number, number>();

  constructor(ports: JournalPorts, options: JournalOptions, log: SegmentLog, state: JournalState) {
    this.#ports = ports;
    this.#recordsMax = options.recordsMax ?? 100_000;
    this.#bytesMax = options.bytesMax ?? 64 * 1024 * 1024;
    this.#log = log;
    this.#state = state;
    this.#damage = log.damage;
    this.#openedAt = state.head.last;
    this.#durable = state.head.last;
  }

  /**
   * Opens the journal or begins one. Rejects with CANNOT_WRITE, or with DISK_DAMAGED when the disk reports an error. If the
   * content is corrupt, `damage` is set, and a new journal begins with one `lost` record for the content of the old one.
   */
  static async open(ports: JournalPorts, folder: string, options: JournalOptions = {}): Promise<Journal> {
    const { disk, clock } = ports;
    const state = new JournalState();
    const { segmentBytes = 1024 * 1024, onFound } = options;
    const replay = (stored: StoredRecord) => {
      const record = state.apply(stored);
      if (record !== null) onFound?.(state.head.id, record);
    };
    const log = await SegmentLog.open(
      disk,
      folder,
      { segmentBytes, clock },
      { head: (head) => state.readHeader(head), record: replay },
    );
    const journal = new Journal(ports, options, log, state);
    if (log.damage) await journal.#beginAfter(log.damage);
    else if (state.head.id === '') await journal.#begin([]);
    if (journal.#fault) throw journal.#fault;
    journal.#keepBounds();
    return journal;
  }

  get id(): string {
    return this.#state.head.id;
  }

  /** Number of the newest record; 0 before the first. */
  get lastRevision(): number {
    return this.#state.head.last;
  }

  /** Number of records that the servers have not acknowledged. */
  get length(): number {
    return this.#state.waiting.length + (this.#state.head.lost ? 1 : 0);
  }

  /** Corruption that was found when the journal was opened. */
  get damage(): LogCorruption | null {
    return this.#damage;
  }

  /** Why the journal continues in memory; null while the disk works. */
  get fault(): ExpectedError | null {
    return this.#fault;
  }

  /** Numbers and writes a record. `pending` returns it when it is durable. */
  append(draft: JournalDraft): JournalRecord {
    const record = withKeys(draft, { revision: this.lastRevision + 1 }) as JournalRecord;
    void this.#write([encodeEntry(record)]);
    this.#madeMs.set(record.revision, this.#ports.clock.nowMs());
    this.#keepBounds();
    return record;
  }

  /** Age in milliseconds. For a record of an earlier process it depends on the wall clock. */
  ageMs({ revision, observedAtWallMs }: JournalRecord): number {
    const { clock } = this.#ports;
    const madeMs = this.#madeMs.get(revision);
    return Math.max(0, madeMs === undefined ? clock.wallMs() - observedAtWallMs : clock.nowMs() - madeMs);
  }

  /**
   * The oldest records that are durable and not acknowledged. A `lost` record comes first: it stands for `count` dropped
   * records and has the number of the last of them.
   */
  pending(limit: number): readonly JournalRecord[] {
    const { head, waiting } = this.#state;
    const records: JournalRecord[] = head.lost && head.lost.revision <= this.#durable ? [head.lost] : [];
    for (let at = 0; records.length < limit && at < waiting.length; at++) {
      const { record } = waiting[at]!;
      if (record.revision > this.#durable) break;
      records.push(record);
    }
    return records;
  }

  /**
   * The servers have everything up to this number. If that is more than this journal ever wrote, the file is an old copy, or
   * the disk failed in an earlier run. The servers then ignore the numbers of the records written since the start, so these
   * are numbered again in a new journal.
   */
  acknowledge(revision: number): void {
    if (revision > this.lastRevision) {
      this.restart();
      return;
    }
    if (revision <= this.#state.head.acknowledged) return;
    void this.#write([encodeAck(revision)]);
    this.#trim();
  }

  /**
   * Begins a new journal with the records of this process. Older records are dropped: they were written before the file was
   * copied or set back, and the agent that wrote them sends them.
   */
  restart(): void {
    const own = this.#state.waiting.filter(({ record }) => record.revision > this.#openedAt);
    void this.#begin(own.map(({ record }) => record));
  }

  /** Calls back when `pending` has new records. Returns the function that ends the subscription. */
  onAppend(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves when all records so far are durable, or the disk has failed. */
  async settled(): Promise<void> {
    await this.#written;
  }

  async close(): Promise<void> {
    await this.#written;
    await this.#log.close();
  }

  #write(records: readonly LogRecord[]): Promise<void> {
    const head = this.#state.encodeHead();
    let position = this.#log.next;
    // After a disk failure the positions are not used.
    const stored = this.#fault ? null : this.#log.append(records, head);
    for (const record of records) this.#state.apply(withKeys(record, { position: position++ }));
    const { id, last } = this.#state.head;
    if (!stored) {
      this.#onDurable(id, last);
      return this.#written;
    }
    this.#written = stored.then(
      () => this.#onDurable(id, last),
      (error: unknown) => this.#fail(error as ExpectedError),
    );
    return this.#written;
  }

  #onDurable(id: string, revision: number): void {
    // A late write may belong to the journal before this one.
    if (id !== this.id || revision <= this.#durable) return;
    this.#durable = revision;
    for (const listener of this.#listeners) listener();
  }

  #fail(error: ExpectedError): void {
    if (!this.#fault) {
      this.#fault = error;
      this.onFault?.(error);
    }
    this.#onDurable(this.id, this.lastRevision);
  }

  /** A new journal with these records, numbered from 1. */
  async #begin(records: readonly JournalRecord[]): Promise<void> {
    const renumbered = records.map((record, at) => ({ ...record, revision: at + 1 }));
    this.#durable = 0;
    this.#openedAt = 0;
    this.#madeMs.clear();
    await this.#write([encodeHeader(makeUuid(this.#ports.random)), ...renumbered.map(encodeEntry)]);
    this.#trim();
  }

  /** It is unknown which records of the corrupt journal the servers have, so all of them count as lost. */
  async #beginAfter(damage: LogCorruption): Promise<void> {
    const { waiting, head } = this.#state;
    await this.#log.setAside();
    const nowWallMs = this.#ports.clock.wallMs();
    const lost: DroppedRecords = {
      kind: 'lost',
      revision: 1,
      observedAtWallMs: nowWallMs,
      count: waiting.length + (head.lost?.count ?? 0) + damage.to - damage.from + 1,
      sinceWallMs: head.lost?.sinceWallMs ?? waiting[0]?.record.observedAtWallMs ?? nowWallMs,
    };
    await this.#begin([lost]);
  }

  #keepBounds(): void {
    const { waiting, bytes, head } = this.#state;
    if (waiting.length <= this.#recordsMax && bytes <= this.#bytesMax) return;
    // Drops 1 % more than necessary, so that not each new record writes another `lost` record.
    const recordsKept = Math.floor(this.#recordsMax * 0.99);
    const bytesKept = this.#bytesMax * 0.99;
    let count = 0;
    for (let left = bytes; waiting.length - count > recordsKept || left > bytesKept; count++) {
      left -= waiting[count]!.bytes;
    }
    const dropped = waiting.slice(0, count);
    void this.#write([
      encodeDropped({
        kind: 'lost',
        revision: dropped.at(-1)!.record.revision,
        observedAtWallMs: this.#ports.clock.wallMs(),
        count: count + (head.lost?.count ?? 0),
        sinceWallMs: head.lost?.sinceWallMs ?? dropped[0]!.record.observedAtWallMs,
      }),
    ]);
    this.#trim();
  }

  #trim(): void {
    const first = this.#state.waiting[0]?.record.revision ?? Number.POSITIVE_INFINITY;
    for (const revision of this.#madeMs.keys()) {
      if (revision >= first) break;
      this.#madeMs.delete(revision);
    }
    if (this.#fault) return;
    const position = this.#state.waiting[0]?.position ?? this.#log.flushed;
    this.#log.trim(position).catch((error: unknown) => this.#fail(error as ExpectedError));
  }
}
