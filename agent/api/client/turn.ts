/**
 * A turn is the time in which the consumer works on one record. This class notices a turn that takes so long
 * that another subscriber should get the cursor.
 */

export const turnMsMax = 5 * 60_000;

export class Turn {
  /** The consumer sets this if it has not handled the record, and wants to get it again. */
  isUnfinished = false;
  readonly #onOverdue: () => void;
  /** Undefined between two turns. */
  #startedAtMs: number | undefined;
  #isExtended = false;
  /** One timer serves many turns, because a timer for each event would slow down the reading of old events. */
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(onOverdue: () => void) {
    this.#onOverdue = onOverdue;
  }

  begin(): void {
    this.#isExtended = false;
    this.#startedAtMs = performance.now();
    this.#timer ??= setTimeout(() => this.#check(), turnMsMax);
  }

  end(): void {
    this.#startedAtMs = undefined;
  }

  /** The turn is not overdue until `endExtension`. Only for work that has its own timeout. */
  extend(): void {
    this.#isExtended = true;
  }

  endExtension(): void {
    this.#isExtended = false;
    this.#check();
  }

  /** Call this after the last turn, so that no timer keeps the process running. */
  stop(): void {
    this.end();
    this.#check();
  }

  #check(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#startedAtMs === undefined || this.#isExtended) return;
    const leftMs = this.#startedAtMs + turnMsMax - performance.now();
    if (leftMs > 0) this.#timer = setTimeout(() => this.#check(), leftMs);
    else this.#onOverdue();
  }
}
