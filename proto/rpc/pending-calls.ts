/** Calls that wait for an answer, with their deadlines. */
import { ExpectedError } from '../errors.ts';
import type { Clock, Timer } from '../runtime/host.ts';
import type { CallOptions } from './rpc.ts';

export const callTimeoutMsDefault = 10_000;
/** Maximum number of pending calls per connection; further ones are rejected with BUSY. */
export const callsWaitingMax = 16_384;

/** The error of a call that got no answer in time. Its code is TIMEOUT. */
export class CallTimeout extends ExpectedError {
  /**
   * Whether other data arrived on the connection while the call was waiting. If so, the peer is alive, and
   * its answer is only late.
   */
  readonly hasReceivedData: boolean;

  constructor(text: string, hasReceivedData: boolean) {
    super('TIMEOUT', text);
    this.hasReceivedData = hasReceivedData;
  }
}

interface Waiting {
  readonly resolve: (answer: unknown) => void;
  readonly reject: (reason: unknown) => void;
  readonly options: CallOptions | undefined;
  readonly deadlineMs: number;
  readonly timeOut: () => void;
  readonly unlisten: () => void;
}

/**
 * Tracks the calls that wait for an answer. All calls share one timer, which is set for the earliest
 * deadline. Most calls are answered long before their deadline, so under load the timer is set only about
 * once in ten seconds.
 */
export class PendingCalls {
  readonly #clock: Clock;
  readonly #waiting = new Map<number, Waiting>();
  #timer: Timer | null = null;
  #ringsMs = Number.POSITIVE_INFINITY;
  #receivedChunks = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Call this method whenever data arrives on the connection, so that a `CallTimeout` can say whether the
   * connection was silent.
   */
  noteData(): void {
    this.#receivedChunks += 1;
  }

  /**
   * Registers a call and returns a promise for its answer. `onGivenUp` is called if the call times out or its
   * `signal` aborts.
   */
  wait(id: number, what: string, options: CallOptions | undefined, onGivenUp: () => void): Promise<unknown> {
    if (this.#waiting.size >= callsWaitingMax) {
      return Promise.reject(new ExpectedError('BUSY', `too many pending calls (limit ${callsWaitingMax})`));
    }
    const timeoutMs = options?.timeoutMs ?? callTimeoutMsDefault;
    const signal = options?.signal;
    const chunksBefore = this.#receivedChunks;
    return new Promise((resolve, reject) => {
      const giveUp = (reason: ExpectedError) => {
        if (this.settle(id) === undefined) return;
        onGivenUp();
        reject(reason);
      };
      const timeOut = () => {
        const text = `rpc error: no answer to ${what} within ${timeoutMs} ms`;
        giveUp(new CallTimeout(text, this.#receivedChunks > chunksBefore));
      };
      const onAbort = () => giveUp(new ExpectedError('STOPPING', `${what} was cancelled`));
      const unlisten = () => signal?.removeEventListener('abort', onAbort);
      signal?.addEventListener('abort', onAbort, { once: true });
      const deadlineMs = this.#clock.nowMs() + timeoutMs;
      this.#waiting.set(id, { resolve, reject, options, deadlineMs, timeOut, unlisten });
      if (deadlineMs < this.#ringsMs) this.#setTimer(deadlineMs);
      if (signal?.aborted) onAbort();
    });
  }

  /**
   * Removes a call and returns its callbacks. Returns undefined if the call is not pending any more, for
   * example after a timeout.
   */
  settle(id: number): Pick<Waiting, 'resolve' | 'reject' | 'options' | 'deadlineMs'> | undefined {
    const call = this.#waiting.get(id);
    if (call === undefined) return undefined;
    call.unlisten();
    this.#waiting.delete(id);
    if (this.#waiting.size === 0) this.#setTimer(Number.POSITIVE_INFINITY);
    return call;
  }

  rejectAll(reason: Error): void {
    for (const id of [...this.#waiting.keys()]) this.settle(id)?.reject(reason);
  }

  #setTimer(atMs: number): void {
    this.#timer?.cancel();
    this.#ringsMs = atMs;
    const isWanted = atMs !== Number.POSITIVE_INFINITY;
    this.#timer = isWanted ? this.#clock.after(atMs - this.#clock.nowMs(), () => this.#ring()) : null;
  }

  #ring(): void {
    // Rounding can make the clock appear slightly earlier than the deadline.
    const nowMs = Math.max(this.#clock.nowMs(), this.#ringsMs);
    for (const call of [...this.#waiting.values()]) {
      if (call.deadlineMs <= nowMs) call.timeOut();
    }
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#waiting.values()) nextMs = Math.min(nextMs, deadlineMs);
    this.#setTimer(nextMs);
  }
}
