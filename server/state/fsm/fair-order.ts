/**
 * Orders the entries of a list that all hosts share, so that one host with many entries cannot push out those
 * of the others.
 */

/**
 * Returns the first `perRound` items of every host, then the next `perRound` items of every host, and so on.
 * Within a round, the order stays the same. For example, with one item per round, a1 a2 a3 b1 becomes a1 b1
 * a2 a3.
 */
export function inFairOrder<Item>(
  items: Iterable<Item>,
  hostOf: (item: Item) => string,
  perRound = 1,
): Item[] {
  const counts = new Map<string, number>();
  const rounds: Item[][] = [];
  for (const item of items) {
    const host = hostOf(item);
    const count = counts.get(host) ?? 0;
    counts.set(host, count + 1);
    const round = Math.floor(count / perRound);
    rounds[round] ??= [];
    rounds[round].push(item);
  }
  return rounds.flat();
}

/**
 * Returns the keys to delete so that `keptCount` entries remain: the oldest entries of the nodes that have
 * the most.
 */
export function excessKeys(
  oldestFirst: ReadonlyMap<string, { readonly node?: string | undefined }>,
  keptCount: number,
): string[] {
  if (oldestFirst.size <= keptCount) return [];
  return inFairOrder([...oldestFirst].reverse(), ([, { node = '' }]) => node)
    .slice(keptCount)
    .map(([key]) => key);
}
