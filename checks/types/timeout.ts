import type { Clock } from '../../proto/host.ts';
import { afterRunning } from '../../proto/running-time.ts';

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
