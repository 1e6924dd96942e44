/** Limits the number of operations that run at the same time. The others wait in order. */
export class Semaphore {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(slots: number) {
    this.#free = slots;
  }

  /**
   * Runs `operation` as soon as a slot is free. The queue needs no size limit, because each caller has only
   * one operation at a time and limits what it buffers meanwhile.
   */
  async run<Result>(operation: () => Promise<Result>, goesFirst = false): Promise<Result> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting[goesFirst ? 'unshift' : 'push'](resolve));
    try {
      return await operation();
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#free++;
    }
  }
}
