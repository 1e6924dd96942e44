/** Loops for background tasks. A task is an async function that ends when its signal aborts. */
import { type ExpectedError, isExpected } from './errors.ts';
import type { Clock } from './host.ts';
import { sleep } from './notifier.ts';

export interface LoopOptions {
  readonly clock: Clock;
  /** Ends the loop. A run that has begun is awaited. */
  readonly signal: AbortSignal;
  /** Time from the end of one run to the start of the next, so runs never overlap. */
  readonly intervalMs: number;
  /** Time until the first run. Default: `intervalMs`. */
  readonly firstMs?: number;
  /** Gets the `ExpectedError` of a run, such as a lost leader. Default: it is ignored. */
  readonly onError?: (error: ExpectedError) => void;
}

/** Repeats `attempt` until it returns true. It is also repeated after an `ExpectedError`; any other error is a bug and rejects. */
export async function retryUntilDone(options: LoopOptions, attempt: () => Promise<boolean>): Promise<void> {
  const { clock, signal, intervalMs, firstMs = intervalMs, onError } = options;
  await sleep(clock, firstMs, signal);
  while (!signal.aborted) {
    try {
      if (await attempt()) return;
    } catch (error) {
      if (!isExpected(error)) throw error;
      onError?.(error);
    }
    await sleep(clock, intervalMs, signal);
  }
}

/** Repeats `run` until the signal aborts. Errors are handled as in `retryUntilDone`. */
export function every(options: LoopOptions, run: () => void | Promise<void>): Promise<void> {
  return retryUntilDone(options, async () => {
    await run();
    return false;
  });
}

/** Calls `cleanUp` when the signal aborts, or at once if it has aborted. */
export function onAbort(signal: AbortSignal, cleanUp: () => void): void {
  if (signal.aborted) cleanUp();
  else signal.addEventListener('abort', cleanUp, { once: true });
}

/** Starts a task with a signal of its own. The returned function aborts it and waits for its end. */
export function startTask(task: (signal: AbortSignal) => Promise<void>): () => Promise<void> {
  const controller = new AbortController();
  const ended = task(controller.signal);
  return () => {
    controller.abort();
    return ended;
  };
}
