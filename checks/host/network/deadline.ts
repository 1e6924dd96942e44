/** One timeout for a whole network operation of a check, from the DNS lookup to the last byte. */

import { NetworkError } from '../../../proto/runtime/check-host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { LightAbortController, type LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';

export interface Deadline {
  readonly timeoutMs: number;
  readonly signal?: LightAbortSignal;
}

const clock = hostClock({ keepAlive: true });

/**
 * Runs the function `work` until the timeout, or until the check is stopped. `work` must end when the
 * AbortSignal that it receives fires. `work` may then reject with an error that names the step it was waiting
 * for; otherwise the error from `timedOut` is used.
 */
export function withinDeadline<Result>(
  { timeoutMs, signal }: Deadline,
  timedOut: () => NetworkError,
  work: (signal: LightAbortSignal) => Promise<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const abort = new LightAbortController();
    const end = (error: NetworkError) => {
      abort.abort(error);
      // Reject a moment later, so that `work` can reject first with a more specific error.
      setImmediate(reject, error);
    };
    const onAbort = () => end(new NetworkError('ABORTED', 'the check was stopped'));
    const timer = afterRunning(clock, Math.max(0, timeoutMs), () => end(timedOut()));
    signal?.addEventListener('abort', onAbort, { once: true });
    if (signal?.aborted) onAbort();
    work(abort.signal)
      .then(resolve, reject)
      .finally(() => {
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
        // Cancel whatever `work` has left running, such as parallel connection attempts.
        abort.abort();
      });
  });
}

/**
 * Awaits a promise that cannot be cancelled, but rejects with the abort reason as soon as the AbortSignal
 * fires.
 */
export function unlessAborted<Result>(signal: LightAbortSignal, promise: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
