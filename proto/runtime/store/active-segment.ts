/** The last segment of a log, to which records are appended. Starts a new segment when it is full. */
import { assert } from '../../assert.ts';
import type { DiskFile } from '../host.ts';
import { type LogRecord, recordHeaderBytes, writeRecord } from './record.ts';
import { indexStride } from './scan.ts';
import {
  type LogLocation,
  makeSegment,
  prepareSegment,
  removePrepared,
  type Segment,
} from './segment-files.ts';

/**
 * Returns the data that the log's user wants to store at the start of a new segment file, such as the state
 * that it needs once earlier segments are deleted. Called only when a segment is created.
 */
export type HeaderFactory = () => Uint8Array;

/**
 * The records of one `append` call. They are atomic: after a crash, either all of them are in the log or
 * none.
 */
export interface Group {
  readonly records: readonly LogRecord[];
  /** Size of the records in the file, including their headers. */
  readonly bytes: number;
  readonly head: HeaderFactory | undefined;
}

const nothing = new Uint8Array(0);
/** Maximum size of the write buffer that is kept for reuse. A larger write uses a temporary buffer. */
const keptBufferBytes = 1024 * 1024;
/**
 * Maximum size of a segment's first record (the marker), not counting the `head` data that the log's user
 * stores in it.
 */
const markerBytesMax = 4096;

export class ActiveSegment {
  readonly #place: LogLocation;
  readonly #segmentBytes: number;
  /** All segments of the log; shared with `SegmentLog`. */
  readonly #segments: Segment[];
  readonly #owner: Readonly<Record<string, string>>;
  #file: DiskFile | null = null;
  #next: number;
  #checksum: number;
  #buffer = Buffer.allocUnsafeSlow(64 * 1024);
  #prepared: 'no' | 'yes' | Promise<void> = 'no';

  /**
   * `next` is the position of the next record to write, and `checksum` is the checksum of the last record.
   */
  constructor(
    place: LogLocation,
    segments: Segment[],
    options: {
      segmentBytes: number;
      owner: Readonly<Record<string, string>>;
      next: number;
      checksum: number;
    },
  ) {
    this.#place = place;
    this.#segments = segments;
    this.#segmentBytes = options.segmentBytes;
    this.#owner = options.owner;
    this.#next = options.next;
    this.#checksum = options.checksum;
  }

  /** Position after the last durable record. */
  get next(): number {
    return this.#next;
  }

  async open(): Promise<void> {
    const last = this.#segments.at(-1);
    if (last) this.#file = await this.#place.disk.open(last.path, { durable: true });
    else await this.#beginSegment(nothing, 0);
  }

  /**
   * Resolves when all groups are durable. Must not be called again before it resolves, nor after a rejection.
   */
  async write(groups: readonly Group[]): Promise<void> {
    let bytes = 0;
    for (const group of groups) bytes += group.bytes;
    let segment = this.#segments.at(-1)!;
    if (segment.end + bytes > segment.capacity && this.#next > segment.first) {
      segment = await this.#beginSegment(groups[0]!.head?.() ?? nothing, bytes);
    }
    const buffer = this.#bufferOf(bytes);
    const { position, checksum } = this.#fill(buffer, groups, segment);
    assert(this.#file, 'the log is open');
    await this.#file.write(segment.end, buffer.subarray(0, bytes));
    segment.end += bytes;
    segment.capacity = Math.max(segment.capacity, segment.end);
    this.#next = position;
    this.#checksum = checksum;
    if (segment.end > segment.capacity / 2 && this.#prepared === 'no') this.#prepareNext();
  }

  async close(): Promise<void> {
    if (typeof this.#prepared !== 'string') await this.#prepared;
    if (this.#prepared === 'yes') await removePrepared(this.#place);
    await this.#file?.close();
    this.#file = null;
  }

  #fill(buffer: Buffer, groups: readonly Group[], segment: Segment): { position: number; checksum: number } {
    const durable = this.#next - 1;
    let position = this.#next;
    let checksum = this.#checksum;
    let at = 0;
    for (const { records } of groups) {
      for (const [index, record] of records.entries()) {
        if ((position - segment.first) % indexStride === 0) segment.index!.push(segment.end + at);
        const endsGroup = index === records.length - 1;
        checksum = writeRecord(buffer, at, record, { position, previous: checksum, durable, endsGroup });
        at += recordHeaderBytes + record.body.length;
        position++;
      }
    }
    return { position, checksum };
  }

  #bufferOf(bytes: number): Buffer {
    if (bytes <= this.#buffer.length) return this.#buffer;
    const size = Math.max(bytes, this.#buffer.length * 2);
    if (size > keptBufferBytes) return Buffer.allocUnsafeSlow(bytes);
    this.#buffer = Buffer.allocUnsafeSlow(size);
    return this.#buffer;
  }

  async #beginSegment(head: Uint8Array, bytes: number): Promise<Segment> {
    // Use the preallocated file for the new segment only if it is ready. Otherwise create another file
    // instead of waiting.
    const prepared = this.#prepared === 'yes';
    if (prepared) this.#prepared = 'no';
    const marker = {
      owner: this.#owner,
      first: this.#next,
      previousFirst: this.#segments.at(-1)?.first ?? 0,
      previousChecksum: this.#checksum,
      head,
    };
    const old = this.#file;
    const room = markerBytesMax + head.length + bytes;
    const made = await makeSegment(this.#place, marker, Math.max(this.#segmentBytes, room), prepared);
    this.#segments.push(made.segment);
    this.#file = made.file;
    this.#checksum = made.checksum;
    await old?.close();
    return made.segment;
  }

  #prepareNext(): void {
    const become = (state: 'yes' | 'no') => () => {
      this.#prepared = state;
    };
    // Ignore a failure of the preallocation. The next segment is then created from scratch, and that step
    // reports the disk error.
    this.#prepared = prepareSegment(this.#place, this.#segmentBytes).then(become('yes'), become('no'));
  }
}
