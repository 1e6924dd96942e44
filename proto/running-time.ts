/**
 * A timer that counts only the time in which this process runs. After a pause (SIGSTOP, a migrated virtual
 * machine, a blocked event loop) an ordinary timer fires before the data that arrived during the pause is
 * read, so a service that has responded would be reported as timed out.
 */
import type { Clock, Timer } from './host.ts';

/** The delay is divided into at most this many parts. After a pause, the current part starts again. */
const partsMax = 10;
const partMsMin = 100;
/** A timer that fires this late indicates a pause. */
const pauseMsMin = 50;
/** Minimum time left after a pause, for reading what has arrived. */
const restMsMin = 100;

/**
 * Calls `run` after this process has run for `delayMs`. After a pause it may take up to a tenth longer; on a
 * host where every timer is late, at most twice as long.
 */
export function afterRunning(clock: Pick<Clock, 'nowMs' | 'after'>, delayMs: number, run: () => void): Timer {
  const parts = Math.min(partsMax, Math.max(1, Math.floor(delayMs / partMsMin)));
  const partMs = delayMs / parts;
  let left = parts;
  let repeats = parts;
  let endMs = clock.nowMs() + delayMs;
  const wait = (): Timer => {
    const dueMs = endMs - (left - 1) * partMs;
    return clock.after(Math.max(0, dueMs - clock.nowMs()), () => {
      const nowMs = clock.nowMs();
      if (nowMs - dueMs >= pauseMsMin && repeats > 0) {
        repeats -= 1;
        endMs = nowMs + Math.max(restMsMin, left * partMs);
      } else left -= 1;
      if (left === 0) run();
      else timer = wait();
    });
  };
  let timer = wait();
  return { cancel: () => timer.cancel() };
}
