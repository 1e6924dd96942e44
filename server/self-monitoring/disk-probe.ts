/**
 * Tests a server's disk with a small write. While nothing is written to the Raft log, a hanging disk would otherwise go
 * unnoticed.
 */
import { messageOf } from '../../proto/errors.ts';
import type { Clock, Disk } from '../../proto/host.ts';
import { afterRunning } from '../../proto/running-time.ts';
import type { ProbeAnswer } from '../../proto/schema/rpc/self-monitoring.ts';

type Result = Pick<ProbeAnswer, 'problem' | 'space'>;

export const diskTimeoutMs = 5_000;
const hanging: Result = {
  problem: `a write to data_dir takes more than ${diskTimeoutMs / 1_000} s`,
  space: null,
};

export class DiskProbe {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #folder: string;
  /**
   * The probe in progress. It is reused until its write has finished, so that writes do not pile up on a hanging disk.
   */
  #pending: Promise<Result> | null = null;

  constructor(disk: Disk, clock: Clock, folder: string) {
    this.#disk = disk;
    this.#clock = clock;
    this.#folder = folder;
  }

  /** Probes the disk. Resolves within `diskTimeoutMs`, and never rejects. */
  run(): Promise<Result> {
    this.#pending ??= new Promise((resolve) => {
      const timer = afterRunning(this.#clock, diskTimeoutMs, () => resolve(hanging));
      void this.#examine().then((result) => {
        timer.cancel();
        this.#pending = null;
        resolve(result);
      });
    });
    return this.#pending;
  }

  async #examine(): Promise<Result> {
    // Read the free space if possible. Some file systems do not report their size.
    const space = (await this.#disk.space?.(this.#folder).catch(() => null)) ?? null;
    try {
      const file = await this.#disk.open(`${this.#folder}/write-test`, { create: true, durable: true });
      await file.write(0, new Uint8Array(1)).finally(() => file.close());
      return { problem: '', space };
    } catch (error) {
      return { problem: `it cannot write to data_dir (${messageOf(error)})`, space };
    }
  }
}
