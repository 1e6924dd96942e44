/**
 * Limits the time that a server spends on the data of remote agents in one turn of the event loop. Node.js
 * reads all sockets that have data before it runs any timer. When thousands of agents send at once, that
 * takes seconds, in which Raft would send no heartbeat.
 */

/**
 * Time per turn. It equals the time for applying Raft entries, so that a server under load both takes new
 * changes and finishes old ones.
 */
const turnMsMax = 20;

export class InputPacer {
  readonly #waiting = new Set<() => void>();
  #usedMs = 0;
  #isScheduled = false;

  /**
   * Runs `work` now if this turn has time left, and otherwise in a later turn, after all earlier work. Work
   * that is waiting runs only once.
   */
  run(work: () => void): void {
    if (this.#waiting.size === 0 && this.#usedMs < turnMsMax) this.#timed(work);
    else this.#waiting.add(work);
  }

  #timed(work: () => void): void {
    if (!this.#isScheduled) setImmediate(() => this.#nextTurn());
    this.#isScheduled = true;
    const startMs = performance.now();
    work();
    this.#usedMs += performance.now() - startMs;
  }

  #nextTurn(): void {
    this.#isScheduled = false;
    this.#usedMs = 0;
    for (const work of this.#waiting) {
      if (this.#usedMs >= turnMsMax) return;
      this.#waiting.delete(work);
      this.#timed(work);
    }
  }
}
