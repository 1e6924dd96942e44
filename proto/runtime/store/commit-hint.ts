/**
 * The commit hint: a small file that stores the position (record number) of the last record of a log whose
 * write was acknowledged. It is written after the log, with a delay and without a flush, so the position may
 * be too low but never too high. When the last record of a log is unreadable, the hint shows whether that
 * record had been acknowledged or was only an incomplete write.
 *
 * Format: u32 "HINT", u48 position, u32 checksum of both.
 */
import { crc32 } from 'node:zlib';
import type { Clock, Disk, DiskFile, Timer } from '../host.ts';

const magic = 0x544e4948;
const hintBytes = 14;

export class CommitHint {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #clock: Clock | undefined;
  readonly #delayMs: number;
  #file: DiskFile | null = null;
  #position = 0;
  #written = 0;
  #timer: Timer | null = null;
  #writing: Promise<void> = Promise.resolve();

  /** Without a clock the hint is written only by `close`. */
  constructor(disk: Disk, path: string, clock: Clock | undefined, delayMs: number) {
    this.#disk = disk;
    this.#path = path;
    this.#clock = clock;
    this.#delayMs = delayMs;
  }

  /** Returns the log position that is stored in the hint file, or 0 if the file is missing or invalid. */
  async read(): Promise<number> {
    const raw = await this.#disk.readFile(this.#path);
    if (raw?.length !== hintBytes) return 0;
    const bytes = Buffer.from(raw);
    const intact = bytes.readUInt32LE(0) === magic && crc32(bytes.subarray(0, 10)) === bytes.readUInt32LE(10);
    return intact ? bytes.readUIntLE(4, 6) : 0;
  }

  /**
   * Records an acknowledged position, and writes it to the file after a delay. If more positions arrive
   * during the delay, only the latest is written.
   */
  acknowledge(position: number): void {
    this.#position = position;
    if (!this.#clock || this.#timer) return;
    this.#timer = this.#clock.after(this.#delayMs, () => {
      this.#timer = null;
      // Ignore errors: a missing hint does no harm, and the log's own writes report disk errors.
      this.#writing = this.#write(false).catch(() => {});
    });
  }

  /** Lowers the stored position, after damaged records were removed from the log. */
  async reset(position: number): Promise<void> {
    await this.#writing;
    this.#position = position;
    await this.#write(true);
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = null;
    await this.#writing;
    if (this.#position !== this.#written) await this.#write(true);
    await this.#file?.close();
    this.#file = null;
  }

  async #write(sync: boolean): Promise<void> {
    const position = this.#position;
    const bytes = Buffer.alloc(hintBytes);
    bytes.writeUInt32LE(magic, 0);
    bytes.writeUIntLE(position, 4, 6);
    bytes.writeUInt32LE(crc32(bytes.subarray(0, 10)), 10);
    this.#file ??= await this.#disk.open(this.#path, { create: true });
    await this.#file.write(0, bytes);
    if (sync) await this.#file.sync();
    this.#written = position;
  }
}
