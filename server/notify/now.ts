/** The current time, which the core gets from outside. */
export interface Now {
  /** Cluster time in milliseconds, for deadlines. It does not jump when a clock is set. */
  readonly clusterMs: number;
  /** Unix milliseconds, for texts and silences. */
  readonly wallMs: number;
}

/** A deadline that is never reached. */
export const never = Number.POSITIVE_INFINITY;

/** The earliest of the times; `never` without items. */
export function earliest<T>(items: Iterable<T>, timeOf: (item: T) => number): number {
  let found = never;
  for (const item of items) found = Math.min(found, timeOf(item));
  return found;
}
