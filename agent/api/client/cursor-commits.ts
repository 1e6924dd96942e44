/**
 * Acknowledges events for a cursor, which is a subscriber's position in the event log that the servers store.
 * The servers hand the cursor to another subscriber after 10 s without a request, so this class keeps
 * resending the last offset while the consumer works on an event.
 */
import { withTimeout } from './timers.ts';

/**
 * Minimum time between two acknowledgements. A new request may start before the previous one is answered,
 * because the servers write offsets only once a second.
 */
const sendIntervalMs = 100;
/**
 * Interval at which the last offset is sent again while the consumer is busy or the servers have not
 * acknowledged it.
 */
const repeatMs = 2_000;
/** If this process was paused for this long, the servers may have handed its cursor to another subscriber. */
const pausedMs = 8_000;
/** Number of attempts to send the final offset before the stream is closed, followed by the timeout of each attempt. */
const attemptsAtEnd = 2;
const endTimeoutMs = 5_000;

export class CursorCommits {
  readonly #send: (offset: number) => Promise<unknown>;
  readonly #onError: (message: string) => void;
  /** The consumer has handled everything up to this offset. */
  #handled = 0;
  #acknowledged = 0;
  /** Whether the consumer is working on an event. */
  #isBusy = false;
  #sentAtMs = 0;
  #sending: ReturnType<typeof setTimeout> | undefined;
  #repeating: ReturnType<typeof setTimeout> | undefined;
  #repeatedAtMs = 0;
  #wasPaused = false;
  #failure = '';
  /**
   * Counts how often the servers have replaced their event log with a new one, so that a late response about
   * an earlier log is ignored.
   */
  #log = 0;
  #isNew = true;

  /** `send` sends an offset to the servers, and resolves when they have stored it. */
  constructor(send: (offset: number) => Promise<unknown>, onError: (message: string) => void) {
    this.#send = send;
    this.#onError = onError;
  }

  /**
   * Call this for each new connection. On the first connection, `offset` is where reading starts. If the
   * consumer has chosen that offset (`isStored` is false), it is acknowledged, because the servers would
   * otherwise warn that the skipped events still wait.
   */
  begin(offset: number, isStored = true): void {
    if (this.#isNew) {
      this.#handled = offset;
      this.#acknowledged = isStored ? offset : 0;
    }
    this.#isNew = false;
    this.#wasPaused = false;
    this.#repeat();
    if (this.#acknowledged < this.#handled) this.#sendSoon();
  }

  /** Forgets all offsets, because the servers have started a new event log, or do not have these offsets. */
  reset(): void {
    this.#log += 1;
    this.#isNew = true;
    this.#handled = this.#acknowledged = 0;
  }

  /**
   * Whether this process was paused so long that another subscriber may have taken over the cursor and
   * received the same events.
   */
  get wasPaused(): boolean {
    return this.#wasPaused || Date.now() - this.#repeatedAtMs > pausedMs;
  }

  /**
   * Call this before passing a record to the consumer. While the consumer is busy, its last offset is resent
   * to keep the cursor. Only a record with a new offset counts as work. A standby subscriber that waits for
   * the cursor receives only its current position, and resending that offset would keep the cursor away from
   * the active subscriber.
   */
  deliver(offset: number): void {
    this.#isBusy = offset > this.#handled;
  }

  /** Keeps the cursor at this offset while the consumer works on events that do not come from the stream. */
  hold(offset: number): void {
    this.markHandled(offset);
    this.#isBusy = true;
  }

  /** Records that the consumer has handled everything up to this offset, and acknowledges it soon. */
  markHandled(offset: number): void {
    this.#isBusy = false;
    if (offset <= this.#handled) return;
    this.#handled = offset;
    this.#sendSoon();
  }

  /** Sends the last offset and waits for the response. */
  async flush(): Promise<void> {
    this.#cancelSending();
    for (let attempt = 0; attempt < attemptsAtEnd && this.#acknowledged < this.#handled; attempt++) {
      await withTimeout(this.#sendNow(), endTimeoutMs).catch(() => {});
    }
  }

  /** Stops resending the last offset, until the next `begin`. */
  stop(): void {
    this.#cancelSending();
    clearTimeout(this.#repeating);
  }

  #cancelSending(): void {
    clearTimeout(this.#sending);
    this.#sending = undefined;
  }

  #repeat(): void {
    clearTimeout(this.#repeating);
    this.#repeatedAtMs = Date.now();
    this.#repeating = setTimeout(() => {
      if (this.wasPaused) this.#wasPaused = true;
      if (this.#isBusy || this.#acknowledged < this.#handled) this.#sendSoon();
      this.#repeat();
    }, repeatMs);
  }

  #sendSoon(): void {
    if (this.#sending !== undefined) return;
    const waitMs = Math.max(0, this.#sentAtMs + sendIntervalMs - Date.now());
    this.#sending = setTimeout(() => {
      this.#sending = undefined;
      void this.#sendNow();
    }, waitMs);
  }

  async #sendNow(): Promise<void> {
    const offset = this.#handled;
    const log = this.#log;
    this.#sentAtMs = Date.now();
    try {
      await this.#send(offset);
      this.#failure = '';
      if (log === this.#log) this.#acknowledged = Math.max(this.#acknowledged, offset);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      if (this.#failure === '') this.#onError(`cannot acknowledge event ${offset} yet: ${message}`);
      this.#failure = message;
    }
  }
}
