/**
 * The journal stores, on disk and in order, the changes on this host that the servers have not yet
 * acknowledged. Its records are numbered 1, 2, 3 … under the journal's id.
 * A record is numbered at once, but only sent after it is on disk. Otherwise, after a crash, the agent would
 * not know a change that the servers have already applied. If the disk fails, the journal continues in memory
 * and still sends everything, because an agent that reports nothing is worse than one that may lose records.
 * While the disk hangs, records are also sent without waiting for it. They are written when the disk responds
 * again. After such a fault, or after the restore of an older disk image, the next run uses numbers that the
 * servers have already seen. So each record also names the run that wrote it, and the servers apply each
 * number once for each run. The journal's size is limited. When it is full, the oldest records are dropped,
 * and one `lost` record tells the servers how many.
 */

import type { ExpectedError } from '../../../proto/errors.ts';
import { makeUuid } from '../../../proto/parse/uuid.ts';
import type { Clock, Disk, Random } from '../../../proto/runtime/host.ts';
import type { LogCorruption } from '../../../proto/runtime/store/disk-errors.ts';
import type { LogRecord, StoredRecord } from '../../../proto/runtime/store/record.ts';
import { SegmentLog } from '../../../proto/runtime/store/segment-log.ts';
import type { JournalDraft, JournalRecord } from '../../../proto/schema/journal.ts';
import type { SignedIndex } from '../../../proto/schema/rpc/journal.ts';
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
  /** See `AgentHost.suspendedMs`. */
  readonly suspendedMs?: (() => number) | undefined;
}

export interface JournalOptions {
  /** Limit on unacknowledged records. Default 100,000. */
  readonly recordsMax?: number;
  /** Limit on the total encoded size of unacknowledged records. Default 64 MiB. */
  readonly bytesMax?: number;
  /** Size of a segment file. Default 1 MiB. */
  readonly segmentBytes?: number;
  /** Called for each record in the file, oldest first, including acknowledged ones. */
  readonly onFound?: (journalId: string, record: JournalRecord) => void;
}

export class Journal {
  /** Called when the disk has failed and the journal continues in memory. */
  onFault: ((error: ExpectedError) => void) | null = null;
  /** Called when the servers have acknowledged that records were lost, in a full or a corrupt journal. */
  onLossDelivered: ((lost: DroppedRecords) => void) | null = null;
  /**
   * The newest index that the leader has sent to this agent; null before the first. The agent sends it back,
   * so that the leader notices if the servers have lost entries. It is saved with each acknowledgement.
   */
  seenIndex: SignedIndex | null;
  /** When an earlier run of the agent observed its last change, in Unix milliseconds; 0 if that is unknown. */
  foundWallMs = 0;

  readonly #ports: JournalPorts;
  readonly #recordsMax: number;
  readonly #bytesMax: number;
  readonly #log: SegmentLog;
  readonly #state: JournalState;
  readonly #damage: LogCorruption | null;
  readonly #listeners = new Set<() => void>();
  /**
   * Revision of the newest record at the time the journal was opened. All later records were written by this
   * process.
   */
  #openedAt: number;
  /**
   * ID of this run: the journal's id if this process began the journal, otherwise chosen with the first
   * record.
   */
  #run: string | null = null;
  /** Revision of the newest record that is on disk, and may therefore be sent. */
  #durable: number;
  #fault: ExpectedError | null = null;
  #written: Promise<void> = Promise.resolve();
  /**
   * Creation time of each unacknowledged record that this process wrote, as `#elapsedMs` gives it, keyed by
   * revision.
   */
  readonly #madeMs = new Map<number, number>();

  constructor(ports: JournalPorts, options: JournalOptions, log: SegmentLog, state: JournalState) {
    this.#ports = ports;
    this.#recordsMax = options.recordsMax ?? 100_000;
    this.#bytesMax = options.bytesMax ?? 64 * 1024 * 1024;
    this.#log = log;
    this.#state = state;
    this.#damage = log.damage;
    // An index without a signature proves nothing to the servers.
    this.seenIndex = Array.isArray(state.head.seenIndex) ? state.head.seenIndex : null;
    this.#openedAt = state.head.last;
    this.#durable = state.head.last;
  }

  /**
   * Opens the journal or begins one. Rejects with CANNOT_WRITE, or with DISK_DAMAGED when the disk reports an
   * error. If the content is corrupt, `damage` is set, and a new journal begins with one `lost` record for
   * the content of the old one.
   */
  static async open(ports: JournalPorts, folder: string, options: JournalOptions = {}): Promise<Journal> {
    const { disk, clock } = ports;
    const state = new JournalState();
    const { segmentBytes = 1024 * 1024, onFound } = options;
    let foundWallMs = 0;
    const replay = (stored: StoredRecord) => {
      const record = state.apply(stored);
      if (record === null) return;
      foundWallMs = record.observedAtWallMs;
      onFound?.(state.head.id, record);
    };
    const log = await SegmentLog.open(
      disk,
      folder,
      { segmentBytes, clock },
      { head: (head) => state.readHeader(head), record: replay },
    );
    const journal = new Journal(ports, options, log, state);
    journal.foundWallMs = foundWallMs;
    if (log.damage) await journal.#beginAfter(log.damage);
    else if (state.head.id === '') await journal.#begin([]);
    if (journal.#fault) throw journal.#fault;
    journal.#keepBounds();
    return journal;
  }

  get id(): string {
    return this.#state.head.id;
  }

  /** Revision (sequence number) of the newest record; 0 before the first. */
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

  /**
   * Assigns the next revision to a record and writes it. `pending` only returns the record once it is on
   * disk.
   */
  append(draft: JournalDraft): JournalRecord {
    this.#run ??= makeUuid(this.#ports.random).slice(-12);
    const run = this.#run === this.id ? {} : { run: this.#run };
    const record = { ...draft, revision: this.lastRevision + 1, ...run } as JournalRecord;
    void this.#write([encodeEntry(record)]);
    this.#madeMs.set(record.revision, this.#elapsedMs());
    this.#keepBounds();
    return record;
  }

  /** Whether this process wrote the record, as opposed to an earlier run of the agent. */
  isOwn({ revision }: JournalRecord): boolean {
    return revision > this.#openedAt;
  }

  /**
   * Returns the age of a record in milliseconds. For a record from before a restart, the age can only be
   * computed from the wall clock.
   */
  ageMs({ revision, observedAtWallMs }: JournalRecord): number {
    const { clock } = this.#ports;
    const madeMs = this.#madeMs.get(revision);
    return Math.max(0, madeMs === undefined ? clock.wallMs() - observedAtWallMs : this.#elapsedMs() - madeMs);
  }

  /**
   * Returns up to `limit` of the oldest records that are on disk and not yet acknowledged. If records were
   * dropped because the journal was full, a placeholder of kind `lost` comes first. The placeholder stands
   * for `count` dropped records and has the revision and run of the last of them.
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
   * Records that the servers have applied everything up to `revision`. A revision higher than this journal
   * ever wrote means that the journal has lost records. An empty journal then continues after `revision`.
   * Otherwise the servers have taken the waiting records for duplicates, which happens if a virtual machine
   * was restored together with its memory, so the records are renumbered in a new journal.
   */
  acknowledge(revision: number): void {
    if (revision > this.lastRevision && this.length > 0) {
      this.restart();
      return;
    }
    if (revision <= this.#state.head.acknowledged) return;
    const [oldest] = this.pending(1);
    void this.#write([encodeAck(revision, this.seenIndex)]);
    this.#trim();
    if (oldest?.kind === 'lost' && oldest.revision <= revision) this.onLossDelivered?.(oldest);
  }

  /**
   * Begins a new journal, with a new id, when the file turns out to be a copy or an outdated version. Only
   * the records that this process wrote are kept. Older records are dropped, because the agent that wrote
   * them is responsible for sending them.
   */
  restart(): void {
    const own = this.#state.waiting.filter(({ record }) => this.isOwn(record));
    void this.#begin(own.map(({ record }) => record));
  }

  /** Calls `listener` whenever `pending` has new records. Returns a function that unsubscribes. */
  onAppend(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves when all records so far are durable, or the disk has failed or hangs. */
  async settled(): Promise<void> {
    await this.#written;
  }

  async close(): Promise<void> {
    await this.#written;
    const closing = this.#log.close();
    await (this.#ports.disk.unlessHanging?.(closing) ?? closing);
  }

  /** The monotonic clock plus the time for which the host was suspended, in which records grow older too. */
  #elapsedMs(): number {
    return this.#ports.clock.nowMs() + (this.#ports.suspendedMs?.() ?? 0);
  }

  #write(records: readonly LogRecord[]): Promise<void> {
    const head = this.#state.encodeHead();
    let position = this.#log.next;
    // After a disk failure, nothing more is written to the file. The records are still assigned positions in
    // the file, but nothing uses those positions.
    const stored = this.#fault ? null : this.#log.append(records, head);
    for (const record of records) this.#state.apply({ ...record, position: position++ });
    const { id, last } = this.#state.head;
    if (!stored) {
      this.#onDurable(id, last);
      return this.#written;
    }
    const written = stored.then(
      () => this.#onDurable(id, last),
      (error: unknown) => this.#fail(error as ExpectedError),
    );
    this.#written =
      this.#ports.disk.unlessHanging?.(written).then(() => this.#onDurable(id, last)) ?? written;
    return this.#written;
  }

  #onDurable(id: string, revision: number): void {
    // A write that completes late may belong to the previous journal.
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

  /** Begins a journal with a new id and these records, renumbered from 1. */
  async #begin(records: readonly JournalRecord[]): Promise<void> {
    const renumbered = records.map(({ run: _, ...record }, at) => ({ ...record, revision: at + 1 }));
    this.#durable = 0;
    this.#openedAt = 0;
    this.#madeMs.clear();
    this.#run = makeUuid(this.#ports.random);
    await this.#write([encodeHeader(this.#run), ...renumbered.map(encodeEntry)]);
    this.#trim();
  }

  /**
   * Begins a new journal after the old one was found corrupt. All records of the old journal are reported as
   * lost, because it is unknown which of them reached the servers.
   */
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
    // The journal is full. Drop 1 % more records than necessary, because each drop is itself written to the
    // file. Otherwise every new record would cause such an extra write.
    const recordsKept = Math.floor(this.#recordsMax * 0.99);
    const bytesKept = this.#bytesMax * 0.99;
    let count = 0;
    for (let left = bytes; waiting.length - count > recordsKept || left > bytesKept; count++) {
      left -= waiting[count]!.bytes;
    }
    const dropped = waiting.slice(0, count);
    const { revision, run } = dropped.at(-1)!.record;
    void this.#write([
      encodeDropped({
        kind: 'lost',
        revision,
        ...(run && { run }),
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
