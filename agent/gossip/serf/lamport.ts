/** Serf's Lamport clock: a message has a higher time than every message that its sender knew before. */
import { wideIntegerMax } from '../../../proto/gossip/go-struct.ts';

/**
 * Returns `time + 1`, capped at the largest time that can be encoded. Only a hostile member can push the clock that
 * far.
 */
export function timeAfter(time: number): number {
  return Math.min(time, wideIntegerMax - 1) + 1;
}

export class LamportClock {
  #next = 1;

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

  /** Advances the clock past the time of a received message. */
  witness(time: number): void {
    if (time >= this.#next) this.#next = timeAfter(time);
  }
}
