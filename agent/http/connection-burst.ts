/**
 * Node.js accepts one connection per turn of the event loop. Under load a turn takes many milliseconds, and the last of some hundred
 * clients that connect together would wait for seconds. So while connections arrive, requests wait, which keeps the turns short.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';

/** Requests wait for at most this number of turns, so that a steady stream of connections cannot block them. */
const turnsMax = 128;

export class ConnectionBurst {
  #ended: Promise<void> | null = null;
  #hasAccepted = false;

  /** Resolves after the first turn without a new connection. Null while no connections arrive. */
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
