/**
 * Detects a dead connection: pings the other side after a time without contact and gives up after three
 * unanswered pings. It counts pings instead of measuring time, so that a pause of this process does not close
 * healthy connections.
 */
import type { Clock, Timer } from '../runtime/host.ts';

/** How long a connection may be silent before a ping is sent. */
export const keepaliveMs = 5_000;
export const missedPingsMax = 3;

export class Keepalive {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #ping: () => void;
  readonly #onSilent: () => void;
  #heard = true;
  #missed = 0;
  #timer: Timer;

  constructor(clock: Clock, ping: () => void, onSilent: () => void, intervalMs = keepaliveMs) {
    this.#intervalMs = intervalMs;
    this.#clock = clock;
    this.#ping = ping;
    this.#onSilent = onSilent;
    this.#timer = this.#again();
  }

  received(): void {
    this.#heard = true;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #again(): Timer {
    return this.#clock.after(this.#intervalMs, () => this.#look());
  }

  #look(): void {
    if (!this.#heard && this.#missed === missedPingsMax) {
      this.#onSilent();
      return;
    }
    if (!this.#heard) this.#ping();
    this.#missed = this.#heard ? 0 : this.#missed + 1;
    this.#heard = false;
    this.#timer = this.#again();
  }
}
