/** A plan for several nodes is stored as one silence for each node. This file finds the parts of one plan. */

/** Silences that begin "now" are stored one after the other, so their starts differ a little. */
export function isSameStart(wallMs: number, otherWallMs: number): boolean {
  return Math.abs(wallMs - otherWallMs) < 60_000;
}

/** Groups the items that have the same key and nearly the same start, in Unix milliseconds. */
export function groupPlans<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => unknown,
  startOf: (item: Item) => number,
): [Item, ...Item[]][] {
  const byKey = new Map<string, [Item, ...Item[]][]>();
  for (const item of items) {
    const key = JSON.stringify(keyOf(item));
    const groups = byKey.get(key) ?? [];
    const group = groups.find(([first]) => isSameStart(startOf(first), startOf(item)));
    if (group === undefined) byKey.set(key, [...groups, [item]]);
    else group.push(item);
  }
  return [...byKey.values()].flat();
}
