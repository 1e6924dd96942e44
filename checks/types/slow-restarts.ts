/**
 * Notices a unit or container that keeps dying, but too slowly for a crash loop (see `restart-history.ts`),
 * such as one that runs out of memory every three minutes or every three hours.
 */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import { burstMsMax } from './restart-history.ts';

const hourMs = 3_600_000;
/**
 * How many automatic restarts within which time are a warning. The limit for restarts of unknown cause is
 * higher, so that a worker may exit on purpose every ten minutes.
 */
const limits = {
  failure: { count: 3, windowMs: 24 * hourMs, text: 'after a failure within 24 hours' },
  unknown: { count: 10, windowMs: hourMs, text: 'within an hour' },
};
/** Many programs restart a few times until the network or their database is up. */
const afterBootMs = 300_000;
const restartsMax = 100;
const memoryKey = 'slow:restarts';

/** Why the program has ended before its newest restart. */
export type RestartCause = keyof typeof limits | 'clean exit';

/**
 * The recent restarts of one unit or container. They are saved as JSON, with times on the monotonic clock.
 */
interface Saved {
  readonly bootMs: number;
  /** The restart counter after the newest of these restarts. */
  readonly counter: number;
  readonly restarts: ReadonlyArray<readonly [atMs: number, cause: keyof typeof limits]>;
}

export class SlowRestarts {
  readonly #name: string;
  #counter: number | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  /**
   * Records the restart counter, and returns a text such as
   * `restarted 3 times after a failure within 24 hours`, or null. `bootMs` is the start of the host on the
   * monotonic clock. A reboot, or a restart by hand, which resets the counter, ends the warning. The
   * restarts between two calls, or within a minute, count as one.
   */
  warningAfter(
    memory: CheckMemory,
    {
      counter,
      cause,
      nowMs,
      bootMs,
    }: { counter: number; cause: RestartCause; nowMs: number; bootMs: number },
  ): string | null {
    const all = (memory.get(memoryKey) ?? {}) as Readonly<Record<string, Saved>>;
    const saved = all[this.#name];
    const added = counter - (this.#counter ?? saved?.counter ?? counter);
    this.#counter = counter;
    if (saved === undefined && added <= 0) return null;
    const isRecent = ([atMs]: Saved['restarts'][number]) =>
      atMs <= nowMs && nowMs - atMs < limits.failure.windowMs;
    const isReset = saved !== undefined && (saved.bootMs !== bootMs || added < 0);
    const restarts = isReset ? [] : (saved?.restarts.filter(isRecent) ?? []);
    const isNewFailure = added > 0 && restarts.every(([atMs]) => nowMs - atMs > burstMsMax);
    if (isNewFailure && !isReset && cause !== 'clean exit' && nowMs - bootMs >= afterBootMs)
      restarts.push([nowMs, cause]);
    if (added !== 0 || restarts.length !== saved?.restarts.length) {
      // This also forgets the units and containers that were removed.
      const next = { ...all, [this.#name]: { bootMs, counter, restarts: restarts.slice(-restartsMax) } };
      memory.set(
        memoryKey,
        Object.fromEntries(Object.entries(next).filter(([, each]) => each.restarts.some(isRecent))),
      );
    }
    for (const [kind, { count, windowMs, text }] of Object.entries(limits)) {
      const counted = restarts.filter(
        ([atMs, each]) => (kind === 'unknown' || each === kind) && nowMs - atMs < windowMs,
      );
      if (counted.length >= count) return `restarted ${counted.length} times ${text}`;
    }
    return null;
  }
}
