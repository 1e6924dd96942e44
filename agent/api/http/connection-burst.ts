/**
 * Delays the handling of requests while many clients connect at once. Node.js accepts only one connection per
 * turn of the event loop, and under load a turn takes many milliseconds, so the last of several hundred
 * clients would wait for seconds. Delaying the requests keeps the turns short.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';

/**
 * Maximum number of event loop turns that requests are delayed, so that a steady stream of new connections
 * cannot block them forever.
 */
const turnsMax = 128;

export class ConnectionBurst {
  #ended: Promise<void> | null = null;
  #hasAccepted = false;

  /**
   * A promise that resolves after the first event loop turn without a new connection, or null if no
   * connections are arriving.
   */
  get ended(): Promise<void> | null {
    return this.#ended;
  }

  /** Call this for each new connection. */
  accepted(): void {
    this.#hasAccepted = true;
    this.#ended ??= this.#wait();
  }

  async #wait(): Promise<void> {
    await nextTurn();
    for (let turn = 0; this.#hasAccepted && turn < turnsMax; turn++) {
      this.#hasAccepted = false;
      await nextTurn();
    }
    this.#ended = null;
  }
}
