import { FileSystemHangError } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import { LightAbortController, type LightAbortSignal } from '../../proto/light-abort.ts';
import { afterRunning } from '../../proto/running-time.ts';
import type { RunContext } from './check-type.ts';

/** After waiting this long for a file system, a run no longer counts against the limits for concurrent checks. */
const freeSlotAfterMs = 250;

/** Resolves with null when `promise` has not settled after `timeoutMs`. The operation itself continues. */
export function orNullAfter<Result>(
  clock: Pick<Clock, 'nowMs' | 'after'>,
  timeoutMs: number,
  promise: Promise<Result>,
): Promise<Result | null> {
  return new Promise((resolve, reject) => {
    const timer = afterRunning(clock, timeoutMs, () => resolve(null));
    promise.then(resolve, reject).finally(() => timer.cancel());
  });
}

/**
 * Runs `access`, which must pass its signal to the methods of `HostFacts`. Rejects with a `FileSystemHangError` when the
 * timeout of `context` has expired or the check is stopped.
 */
export async function accessFiles<Result>(
  clock: Pick<Clock, 'nowMs' | 'after'>,
  { timeoutMs, signal, freeSlot }: Pick<RunContext, 'timeoutMs' | 'signal' | 'freeSlot'>,
  access: (signal: LightAbortSignal) => Promise<Result>,
): Promise<Result> {
  const abort = new LightAbortController();
  const giveUp = () => abort.abort();
  const timers = [afterRunning(clock, timeoutMs, giveUp), clock.after(freeSlotAfterMs, () => freeSlot?.())];
  signal.addEventListener('abort', giveUp, { once: true });
  try {
    return await new Promise<Result>((resolve, reject) => {
      // Reject a moment later, so that `access` can reject first with an error that names the mount.
      abort.signal.addEventListener('abort', () => {
        timers.push(clock.after(0, () => reject(new FileSystemHangError())));
      });
      access(abort.signal).then(resolve, reject);
    });
  } catch (error) {
    if (error instanceof FileSystemHangError) error.message += ` within ${timeoutMs} ms`;
    throw error;
  } finally {
    for (const timer of timers) timer.cancel();
    signal.removeEventListener('abort', giveUp);
  }
}
