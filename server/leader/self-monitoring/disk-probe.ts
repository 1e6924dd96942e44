/**
 * Tests a server's disk with a small write. While nothing is written to the Raft log, a hanging disk would
 * otherwise go unnoticed. To spare SD cards, a probe of an idle server only opens the file, which finds a
 * file system that is read-only or gone. The probe writes again if a save of `last-leader.json` fails or hangs.
 */
import { messageOf } from '../../../proto/errors.ts';
import type { Clock, Disk } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';
import type { ProbeAnswer } from '../../../proto/schema/rpc/self-monitoring.ts';

type Result = Pick<ProbeAnswer, 'problem' | 'space'>;

export const diskTimeoutMs = 5_000;
/** A write that takes longer than `slowMs` is logged, at most once in `logEveryMs`. */
const slowMs = 500;
const logEveryMs = 600_000;
export const slowDiskAdvice =
  'Move data_dir to a faster disk. If the leader changes often, raise `performance.raft_multiplier` on all servers.';
const hanging: Result = {
  problem: `a write to data_dir takes more than ${diskTimeoutMs / 1_000} s`,
  space: null,
};

export class DiskProbe {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #folder: string;
  readonly #logger: Logger;
  #problem = '';
  #loggedMs = Number.NEGATIVE_INFINITY;
  /**
   * The probe in progress. It is reused until its write has finished, so that writes do not pile up on a
   * hanging disk.
   */
  #pending: Promise<Result> | null = null;

  constructor(disk: Disk, clock: Clock, folder: string, logger: Logger) {
    this.#logger = logger;
    this.#disk = disk;
    this.#clock = clock;
    this.#folder = folder;
  }

  /** Whether the newest probe has not finished within `diskTimeoutMs`. */
  get isTooSlow(): boolean {
    return this.#problem === hanging.problem;
  }

  /** What the newest probe has found, such as `it cannot write to data_dir (EIO)`; '' if the disk works. */
  get problem(): string {
    return this.#problem;
  }

  /**
   * Probes the disk. With `isIdle`, it writes only if the last probe has failed. Resolves within
   * `diskTimeoutMs`, and never rejects.
   */
  run(isIdle = false): Promise<Result> {
    this.#pending ??= new Promise<Result>((resolve) => {
      const timer = afterRunning(this.#clock, diskTimeoutMs, () => resolve(hanging));
      const slow = afterRunning(this.#clock, slowMs, () => this.#logSlowWrite());
      void this.#examine(!isIdle || this.#problem !== '').then((result) => {
        timer.cancel();
        slow.cancel();
        this.#pending = null;
        resolve(result);
      });
    }).then((result) => {
      this.#problem = result.problem;
      return result;
    });
    return this.#pending;
  }

  #logSlowWrite(): void {
    if (this.#clock.nowMs() - this.#loggedMs < logEveryMs) return;
    this.#loggedMs = this.#clock.nowMs();
    this.#logger.warn(
      `the disk is slow or this server is overloaded: a write to data_dir takes more than ${slowMs} ms, which delays events and notifications. ${slowDiskAdvice}`,
    );
  }

  async #examine(writes: boolean): Promise<Result> {
    // Read the free space if possible. Some file systems do not report their size.
    const space = (await this.#disk.space?.(this.#folder).catch(() => null)) ?? null;
    try {
      const file = await this.#disk.open(`${this.#folder}/write-test`, { create: true, durable: true });
      await (writes ? file.write(0, new Uint8Array(1)).finally(() => file.close()) : file.close());
      return { problem: '', space };
    } catch (error) {
      return { problem: `it cannot write to data_dir (${messageOf(error)})`, space };
    }
  }
}
