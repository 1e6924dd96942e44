/**
 * Stores the index of each closed segment of the event log in a file beside it, so that a start need not parse
 * the old events. A file counts only for exactly the events, and the version of rollcall, that it was made from.
 * It can always be made again, so it is written without a flush, and errors of the disk are ignored.
 */
import { crc32 } from 'node:zlib';
import { decode, encode } from '../../proto/encoding/codec.ts';
import { closing } from '../../proto/runtime/closing.ts';
import type { Disk } from '../../proto/runtime/host.ts';
import { asBuffer } from '../../proto/runtime/store/segment-files.ts';
import type { ClosedSegment } from '../../proto/runtime/store/segment-log.ts';
import { programVersion } from '../../proto/version.ts';
import type { IndexPart } from './index-columns.ts';

/** No file of the log itself begins like this. */
const prefix = 'index-';

export interface IndexedLog {
  readonly logId: string;
  readonly closedSegments: readonly ClosedSegment[];
}

export class IndexFiles {
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #log: IndexedLog;
  /** For each file that was looked at, whether it is good or has been written since. */
  readonly #isStored = new Map<string, boolean>();
  #prunedFor: string | null = null;

  constructor(disk: Disk, folder: string, log: IndexedLog) {
    this.#disk = disk;
    this.#folder = folder;
    this.#log = log;
  }

  /** Returns the stored part that has this offset, or null. A missing or damaged file is read only once. */
  async read(offset: number): Promise<IndexPart | null> {
    const segment = this.#log.closedSegments.find(({ first, last }) => first <= offset && offset <= last);
    if (segment === undefined || this.#isStored.get(nameOf(segment)) === false) return null;
    const origin = this.#originOf(segment);
    const bytes = await this.#disk.readFile(`${this.#folder}/${nameOf(segment)}`).catch(() => undefined);
    const isIntact =
      bytes !== undefined && bytes.length > 4 && asBuffer(bytes).readUInt32LE() === crc32(bytes.subarray(4));
    const stored = isIntact ? (decode(bytes.subarray(4)) as { origin: string; part: IndexPart }) : null;
    const isUsable = stored?.origin === origin && stored.part.first <= offset;
    this.#isStored.set(nameOf(segment), isUsable);
    return isUsable ? stored.part : null;
  }

  /**
   * Writes the missing files, and deletes those of segments that are gone. `partOf` returns null for a segment
   * that the index does not have.
   */
  async update(partOf: (segment: ClosedSegment) => IndexPart | null): Promise<void> {
    const { closedSegments, logId } = this.#log;
    for (const segment of closedSegments) {
      const isDue = !this.#isStored.get(nameOf(segment)) && logId === this.#log.logId;
      const part = isDue ? partOf(segment) : null;
      if (part === null) continue;
      this.#isStored.set(nameOf(segment), true);
      await this.#write(nameOf(segment), encode({ origin: this.#originOf(segment), part })).catch(() => {});
    }
    await this.#prune(closedSegments.map(nameOf)).catch(() => {});
  }

  async #write(name: string, content: Uint8Array): Promise<void> {
    const bytes = Buffer.concat([Buffer.alloc(4), content]);
    bytes.writeUInt32LE(crc32(content));
    await using file = closing(await this.#disk.open(`${this.#folder}/${name}`, { create: true }));
    await file.truncate(0);
    await file.write(0, bytes);
  }

  async #prune(kept: readonly string[]): Promise<void> {
    if (this.#prunedFor === kept.join()) return;
    for (const name of await this.#disk.list(this.#folder)) {
      if (!name.startsWith(prefix) || kept.includes(name)) continue;
      this.#isStored.delete(name);
      await this.#disk.remove(`${this.#folder}/${name}`);
    }
    this.#prunedFor = kept.join();
  }

  #originOf({ first, last, checksum }: ClosedSegment): string {
    return [programVersion, this.#log.logId, first, last, checksum].join(' ');
  }
}

function nameOf({ first, checksum }: ClosedSegment): string {
  return `${prefix}${first}.${checksum}`;
}
