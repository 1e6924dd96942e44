/** Helpers for waiting until something happens, with a timeout and an AbortSignal. */

import type { Clock } from '../host.ts';
import type { LightAbortSignal } from './light-abort.ts';

/** Calls `wake` at each change of something. Returns a function that unsubscribes. */
export type Subscribe = (wake: () => void) => () => void;

export function anyOf(...sources: Subscribe[]): Subscribe {
  return (wake) => {
    const stops = sources.map((subscribe) => subscribe(wake));
    return () => {
      for (const stop of stops) stop();
    };
  };
}

/**
 * Resolves after `delayMs`, which may be Infinity, and earlier when `signal` aborts or `subscribe` calls
 * `wake`. Never rejects.
 */
export async function sleep(
  clock: Clock,
  delayMs: number,
  signal?: LightAbortSignal,
  subscribe: Subscribe = () => () => {},
): Promise<void> {
  if (signal?.aborted) return;
  await new Promise<void>((resolve) => {
    const wake = () => {
      unsubscribe();
      timer?.cancel();
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const unsubscribe = subscribe(wake);
    const timer = delayMs === Infinity ? null : clock.after(delayMs, wake);
    signal?.addEventListener('abort', wake, { once: true });
  });
}

/**
 * Wakes all waiters at once, like a condition variable. Notifications are not queued: a waiter reads the
 * current state, waits, and reads the state again. To avoid missing a change, it must not await anything
 * between reading and waiting.
 */
export class Notifier {
  readonly #clock: Clock;
  readonly #waiters = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  notify(): void {
    for (const wake of [...this.#waiters]) wake();
  }

  readonly subscribe: Subscribe = (wake) => {
    this.#waiters.add(wake);
    return () => this.#waiters.delete(wake);
  };

  /** Resolves at the next `notify`, after `timeoutMs`, or when `signal` aborts. */
  wait(timeoutMs: number, signal: AbortSignal): Promise<void> {
    return sleep(this.#clock, timeoutMs, signal, this.subscribe);
  }
}
