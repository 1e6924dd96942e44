/**
 * Handles one event after the other, and repeats a failed attempt with growing pauses. `Client.handleAlerts`
 * and `rollcall events --exec` both use it.
 */
import type { Cursor } from './cursor.ts';
import { pause } from './timers.ts';

/** The default time for one attempt. */
export const attemptTimeoutMs = 60_000;
/** Time before the first retry. The time doubles with each further retry, up to `retryMsMax`. */
const retryMsMin = 1_000;
const retryMsMax = 60_000;

/** `message` completes a sentence that begins with `RetryOptions.subject`. */
export type AttemptResult =
  | { readonly kind: 'ok' }
  | { readonly kind: 'failed'; readonly message: string }
  /** The host had no free file descriptor, process or memory. Does not count as a failed attempt. */
  | { readonly kind: 'not started'; readonly message: string };

export interface RetryOptions {
  /** What is repeated, such as "the command". */
  readonly subject: string;
  /** Number of failed attempts after which an event is skipped; 0 for no limit. */
  readonly attempts: number;
  /** Stops the retries. A running attempt is not interrupted. */
  readonly signal: AbortSignal | undefined;
  /** The cursor of the subscription from which the events come. */
  readonly cursor: Cursor | undefined;
  report(level: 'warning' | 'error', text: string): void | Promise<void>;
}

export class Retries {
  readonly #options: RetryOptions;
  #skipped = 0;
  /** The counts of an event that was given back, which continue if that event is the next one again. */
  #givenBack: { readonly name: string; failures: number; retryMs: number } | undefined;

  constructor(options: RetryOptions) {
    this.#options = options;
  }

  /** Number of skipped events. */
  get skipped(): number {
    return this.#skipped;
  }

  /**
   * Repeats `attempt`, which must have a timeout, until it succeeds or the event is skipped. Returns false if
   * `signal` stopped the retries. The caller must then leave its loop, so that the event is not acknowledged.
   *
   * A running attempt keeps the cursor, but the pauses of a long turn do not: the fault may be on this host.
   * The event is then given back to the subscription, which yields it again unless a standby has handled it.
   */
  async run(name: string, attempt: () => Promise<AttemptResult>): Promise<boolean> {
    const { subject, attempts, signal, cursor, report } = this.#options;
    const counts =
      this.#givenBack?.name === name ? this.#givenBack : { name, failures: 0, retryMs: retryMsMin };
    this.#givenBack = undefined;
    while (!signal?.aborted) {
      cursor?.turn.extend();
      const result = await attempt();
      if (result.kind === 'ok') return true;
      if (result.kind === 'failed') counts.failures += 1;
      const { failures, retryMs } = counts;
      const problem = `${subject} ${result.message}${failures > 1 ? `, ${failures} times in a row` : ''}`;
      if (attempts > 0 && failures >= attempts) {
        this.#skipped += 1;
        await report('error', `skipped ${name}: ${problem}`);
        return true;
      }
      const next = signal?.aborted ? 'stopped' : `retrying in ${retryMs / 1000} s, later events wait`;
      await report('warning', `${name}: ${problem}; ${next}`);
      cursor?.turn.endExtension();
      await pause(retryMs, signal);
      counts.retryMs = Math.min(retryMsMax, retryMs * 2);
      if (cursor?.mayBeLost && !signal?.aborted) {
        cursor.turn.isUnfinished = true;
        this.#givenBack = counts;
        return true;
      }
    }
    return false;
  }
}
