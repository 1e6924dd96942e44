/** Serf's Lamport clock: a message has a higher time than every message that its sender knew before. */

/**
 * Returns the highest Lamport time that is accepted from other members at a Unix time in milliseconds. With a
 * fixed limit, one forged message could use up all times for good. This limit rises by 1,000 per millisecond,
 * so there is always a later time. Honest clusters never reach its minimum, so a wrong system clock does not
 * affect them.
 */
export function lamportTimeMax(wallMs: number): number {
  return Math.min(Math.max(wallMs * 1_000, 2 ** 40), 2 ** 52);
}

export class LamportClock {
  readonly #wallMs: () => number;
  #next = 1;

  /** `wallMs` returns the Unix time for `lamportTimeMax`. By default, the minimum of that limit applies. */
  constructor(wallMs: () => number = () => 0) {
    this.#wallMs = wallMs;
  }

  /** The time of the next message. */
  get next(): number {
    return this.#next;
  }

  /** Returns the time for a message of this node. */
  increment(): number {
    const time = this.#next;
    this.witness(time);
    return time;
  }

  /**
   * Advances the clock past a received time. Returns false if the time is too high, and the caller must then
   * ignore the message.
   */
  witness(time: number): boolean {
    if (time > this.#next && time > lamportTimeMax(this.#wallMs())) return false;
    this.#next = Math.max(this.#next, time + 1);
    return true;
  }
}
