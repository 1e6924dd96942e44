/**
 * Keeps a data directory that hangs from stopping the rest of the agent. Node.js runs file operations, DNS
 * lookups, compression and `import()` in one pool of threads, and an operation that hangs keeps its thread.
 * So this module limits how many operations on the data directory run at once, which leaves a thread for
 * other work. It also tells callers that the disk hangs, so that they need not wait for the disk.
 */
import { isMainThread } from 'node:worker_threads';
import type { Clock } from '../host.ts';
import { hostClock } from '../host-clock.ts';
import { Semaphore } from './semaphore.ts';

/**
 * The disk counts as hanging while an operation has been running for this long. A busy disk can take several
 * seconds.
 */
export const hangSeconds = 10;

export class DiskOperations {
  readonly #slots: Semaphore;
  readonly #clock: Pick<Clock, 'after'>;
  /**
   * The file operations that are running, each with its age. A timer counts the age second by second instead
   * of reading a clock, so that a pause of the whole process does not look like a hanging disk.
   */
  readonly #running = new Set<{ seconds: number }>();
  readonly #listeners = new Set<(isHanging: boolean) => void>();
  #isCounting = false;
  #isHanging = false;

  constructor(operationsMax: number, clock: Pick<Clock, 'after'>) {
    this.#slots = new Semaphore(operationsMax);
    this.#clock = clock;
  }

  get isHanging(): boolean {
    return this.#isHanging;
  }

  /**
   * Calls `listener` when the disk begins to hang, and when it responds again. Returns a function that
   * unsubscribes.
   */
  onChange(listener: (isHanging: boolean) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Runs a file operation, after waiting until fewer than the allowed number of operations are running. */
  run<Result>(operation: () => Promise<Result>): Promise<Result> {
    return this.#slots.run(async () => {
      const age = { seconds: 0 };
      this.#running.add(age);
      if (!this.#isCounting) this.#countNextSecond();
      try {
        return await operation();
      } finally {
        this.#running.delete(age);
      }
    });
  }

  /** Waits for `writing`, but resolves early if the disk hangs. See `Disk.unlessHanging`. */
  unlessHanging(writing: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isHanging) resolve();
      const unsubscribe = this.#isHanging ? undefined : this.onChange(() => resolve());
      writing.then(resolve, reject).finally(unsubscribe);
    });
  }

  #countNextSecond(): void {
    this.#isCounting = true;
    this.#clock.after(1_000, () => {
      this.#isCounting = false;
      for (const age of this.#running) age.seconds++;
      if (this.#running.size > 0) this.#countNextSecond();
      const isHanging = [...this.#running].some(({ seconds }) => seconds >= hangSeconds);
      if (isHanging === this.#isHanging) return;
      this.#isHanging = isHanging;
      for (const listener of [...this.#listeners]) listener(isHanging);
    });
  }
}

const poolThreads = Number(process.env.UV_THREADPOOL_SIZE) || 4;

/**
 * Limits the concurrent file operations of all `RealDisk` objects in this thread. Node.js has a pool of four
 * threads for such operations by default. The main thread may occupy two of them and the gossip thread one,
 * so that a hanging disk always leaves one for DNS lookups and other work.
 */
export const diskOperations = new DiskOperations(
  isMainThread ? Math.max(1, poolThreads - 2) : 1,
  hostClock(),
);
