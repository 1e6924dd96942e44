/** Runs several attempts in parallel, with delayed starts. */
import { LightAbortController, type LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';

export type Attempt<Result> = (signal: LightAbortSignal) => Promise<Result>;

/**
 * Resolves with the first success and aborts the other attempts ("Happy Eyeballs", RFC 8305, section 5). Each
 * attempt starts when the previous one has failed, or after `delayMs`. When all have failed, it rejects with
 * an AggregateError of their errors in order. `attempts` must not be empty.
 */
export function firstSuccess<Result>(
  attempts: ReadonlyArray<Attempt<Result>>,
  delayMs: number,
  signal: LightAbortSignal,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const stop = new LightAbortController();
    const errors: unknown[] = [];
    let [started, failed] = [0, 0];
    let timer: NodeJS.Timeout | undefined;
    const finish = (settle: () => void) => {
      clearTimeout(timer);
      signal.removeEventListener('abort', onAbort);
      settle();
      stop.abort();
    };
    const onAbort = () => finish(() => reject(signal.reason));
    const startNext = () => {
      clearTimeout(timer);
      const index = started++;
      const attempt = attempts[index];
      if (attempt === undefined) return;
      timer = setTimeout(startNext, delayMs);
      attempt(stop.signal).then(
        (result) => finish(() => resolve(result)),
        (error) => {
          errors[index] = error;
          failed++;
          if (failed === attempts.length) finish(() => reject(new AggregateError(errors)));
          else if (!stop.signal.aborted) startNext();
        },
      );
    };
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    else startNext();
  });
}
