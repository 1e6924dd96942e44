import { FileSystemHangError } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { LightAbortController, type LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import { afterRunning } from '../../proto/runtime/tasks/running-time.ts';
import type { RunContext } from './check-type.ts';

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
 * Runs `access`, a function that reads files, with the timeout of the check. `access` must pass its signal to
 * the methods of `HostFacts`. Rejects with a `FileSystemHangError` when the timeout has expired or the check
 * is stopped. If `access` takes longer than `freeSlotAfterMs`, the run stops counting against the limits for
 * concurrent checks until `access` ends.
 */
export async function accessFiles<Result>(
  clock: Pick<Clock, 'nowMs' | 'after'>,
  { timeoutMs, signal, freeSlot }: Pick<RunContext, 'timeoutMs' | 'signal' | 'freeSlot'>,
  access: (signal: LightAbortSignal) => Promise<Result>,
  freeSlotAfterMs = 250,
): Promise<Result> {
  const abort = new LightAbortController();
  const giveUp = () => abort.abort();
  let takeSlotAgain: (() => void) | undefined;
  const timers = [
    afterRunning(clock, timeoutMs, giveUp),
    clock.after(freeSlotAfterMs, () => {
      takeSlotAgain = freeSlot?.();
    }),
  ];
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
    takeSlotAgain?.();
  }
}
