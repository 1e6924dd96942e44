/** Loops for background tasks. A task is an async function that ends when its AbortSignal aborts. */
import { type ExpectedError, isExpected } from '../../errors.ts';
import type { Clock, Random } from '../host.ts';
import { type Subscribe, sleep } from './notifier.ts';

export interface LoopOptions {
  readonly clock: Clock;
  /** AbortSignal that ends the loop. A run that has already begun is allowed to finish. */
  readonly signal: AbortSignal;
  /** Time from the end of one run to the start of the next, so runs never overlap. See `alignedMs`. */
  readonly intervalMs: number;
  /** Time until the first run. Default: `intervalMs`. */
  readonly firstMs?: number;
  /**
   * Called when a run throws an `ExpectedError`, for example because there is no leader. By default, the
   * error is ignored.
   */
  readonly onError?: (error: ExpectedError) => void;
  /**
   * Called before each wait with a function that ends the wait. Returns a function that unsubscribes.
   * Default: waits are never cut short.
   */
  readonly wakeEarly?: Subscribe;
  /**
   * Skips the runs that would find nothing to do, so that an idle process sleeps. After each run, `forMs` says
   * how long there is no work unless `onChange` reports a change: 0, the time until a deadline, or Infinity.
   * After a change, the loop keeps its old schedule. With an interval of 1 s, a change 7.3 s after the last run
   * is handled at 8 s, as it would be without this option. No run is skipped for more than a
   * minute. Default: no run is skipped.
   */
  readonly idle?: { forMs(): number; readonly onChange: Subscribe };
}

/** Returns the option `idle` for a task that has no deadline while `isIdle` is true. */
export function idleWhile(isIdle: () => boolean, onChange: Subscribe) {
  return { forMs: () => (isIdle() ? Infinity : 0), onChange };
}

/**
 * A little more than half a second. Three waits of 5 s must add up to at least 15 s although timers are not
 * exact, or else a limit of 15 s would often be noticed one wait later.
 */
const stepMs = 501;

/**
 * Makes the wait between two looks of a task end at a multiple of `stepMs` on the monotonic clock. The tasks
 * of a process then wake up together, and waking up costs an idle process more than their work. For example,
 * a wait of 2 s that begins at 0.3 s ends at 2.004 s. Waits of less than half a second stay as they are.
 */
export function alignedMs(clock: Pick<Clock, 'nowMs'>, delayMs: number): number {
  if (delayMs < 500) return delayMs;
  const nowMs = clock.nowMs();
  return (Math.floor((nowMs + 1) / stepMs) + Math.floor(delayMs / 500)) * stepMs - nowMs;
}

/** If a change is not reported, the task that waits for it is late by this much, instead of asleep for ever. */
export const idleMsMax = 59_500;

async function waitForNextRun({ clock, signal, intervalMs, wakeEarly, idle }: LoopOptions): Promise<void> {
  const idleMs = alignedMs(clock, Math.min(idle?.forMs() ?? 0, idleMsMax));
  if (idleMs <= intervalMs) return sleep(clock, alignedMs(clock, intervalMs), signal, wakeEarly);
  const startMs = clock.nowMs();
  await sleep(clock, idleMs, signal, idle?.onChange);
  const sleptMs = clock.nowMs() - startMs;
  if (idleMs - sleptMs >= 1) await sleep(clock, intervalMs - (sleptMs % intervalMs), signal);
}

/**
 * Repeats `attempt` until it returns true. It is also repeated after an `ExpectedError`; any other error is a
 * bug and rejects.
 */
export async function retryUntilDone(options: LoopOptions, attempt: () => Promise<boolean>): Promise<void> {
  const { clock, signal, intervalMs, firstMs = intervalMs, onError, wakeEarly } = options;
  await sleep(clock, firstMs, signal, wakeEarly);
  while (!signal.aborted) {
    try {
      if (await attempt()) return;
    } catch (error) {
      if (!isExpected(error)) throw error;
      onError?.(error);
    }
    await waitForNextRun(options);
  }
}

/**
 * Repeats `run` until `options.signal` aborts. After an `ExpectedError` the loop continues; any other error
 * is a bug and rejects.
 */
export function every(options: LoopOptions, run: () => void | Promise<void>): Promise<void> {
  return retryUntilDone(options, async () => {
    await run();
    return false;
  });
}

export interface BackoffOptions {
  /** The wait after the first failure. */
  readonly firstMs: number;
  /** Maximum wait between attempts. May be left out only if every call passes its own maximum. */
  readonly maxMs?: number;
  /**
   * Shortens each wait by a random amount of up to half, so that many agents do not retry at the same moment.
   * Default: exact waits.
   */
  readonly random?: Pick<Random, 'unit'>;
}

/**
 * The waits between the attempts of something that keeps failing. Each wait is twice as long as the one
 * before, up to a limit: with `firstMs` 250 and `maxMs` 1,000 they are 250, 500, 1,000, 1,000, …
 * milliseconds.
 */
export class Backoff {
  readonly #options: BackoffOptions;
  #failures = 0;

  constructor(options: BackoffOptions) {
    this.#options = options;
  }

  /** Number of calls of `nextMs` since the last `reset`. */
  get failures(): number {
    return this.#failures;
  }

  /**
   * Counts a failure and returns the wait before the next attempt. `maxMs` replaces the limit for this wait.
   */
  nextMs(maxMs?: number): number {
    this.#failures += 1;
    return this.waitMs(this.#failures, maxMs);
  }

  /**
   * The wait after this number of failures in a row (at least 1), for a caller that counts the failures
   * itself.
   */
  waitMs(failures: number, maxMs = this.#options.maxMs ?? Number.POSITIVE_INFINITY): number {
    const { firstMs, random } = this.#options;
    const fullMs = Math.min(maxMs, firstMs * 2 ** (failures - 1));
    return random === undefined ? fullMs : fullMs * (0.5 + random.unit() / 2);
  }

  /** Call this after a success: the next wait is the shortest again. */
  reset(): void {
    this.#failures = 0;
  }
}

/** Calls `cleanUp` when the signal aborts, or at once if it has aborted. */
export function onAbort(signal: AbortSignal, cleanUp: () => void): void {
  if (signal.aborted) cleanUp();
  else signal.addEventListener('abort', cleanUp, { once: true });
}

/**
 * Starts a task with a new AbortSignal. The returned function aborts that signal and waits for the task to
 * end.
 */
export function startTask(task: (signal: AbortSignal) => Promise<void>): () => Promise<void> {
  const controller = new AbortController();
  const ended = task(controller.signal);
  return () => {
    controller.abort();
    return ended;
  };
}
