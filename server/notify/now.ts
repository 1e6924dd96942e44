export interface Now {
  /** Cluster time in milliseconds, for deadlines. It does not jump when a clock is set. */
  readonly clusterMs: number;
  /**
   * Wall-clock time in Unix milliseconds. It is used in the text of notifications, and to decide whether a
   * silence is active.
   */
  readonly wallMs: number;
}

/** A deadline that is never reached. */
export const never = Number.POSITIVE_INFINITY;

/** Returns the earliest time of all items, or `never` if there are no items. */
export function earliest<T>(items: Iterable<T>, timeOf: (item: T) => number): number {
  let found = never;
  for (const item of items) found = Math.min(found, timeOf(item));
  return found;
}
