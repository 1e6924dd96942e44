/**
 * Operations on long lists that pause regularly, so that `runSliced` can run them in time slices. Each
 * callback should take only microseconds. For an expensive callback, write a loop with its own `yield`
 * instead.
 */
import type { Work } from './scheduler.ts';

const itemsPerStep = 128;
const itemsSortedAtOnce = 1_024;

export function* forEachSliced<Item>(items: Iterable<Item>, visit: (item: Item) => void): Work<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    count += 1;
    if (count % itemsPerStep === 0) yield;
  }
}

export function* mapSliced<Item, Result>(
  items: Iterable<Item>,
  convert: (item: Item) => Result,
): Work<Result[]> {
  const results: Result[] = [];
  yield* forEachSliced(items, (item) => results.push(convert(item)));
  return results;
}

export function* filterSliced<Item>(items: Iterable<Item>, isWanted: (item: Item) => boolean): Work<Item[]> {
  const wanted: Item[] = [];
  yield* forEachSliced(items, (item) => isWanted(item) && wanted.push(item));
  return wanted;
}

/** A stable merge sort into a new list. */
export function* sortSliced<Item>(
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
): Work<Item[]> {
  if (items.length <= itemsSortedAtOnce) return items.toSorted(compare);
  const left = yield* sortSliced(items.slice(0, items.length >> 1), compare);
  yield;
  const right = yield* sortSliced(items.slice(left.length), compare);
  const merged: Item[] = [];
  let l = 0;
  let r = 0;
  while (l < left.length && r < right.length) {
    merged.push(compare(left[l]!, right[r]!) <= 0 ? left[l++]! : right[r++]!);
    if (merged.length % itemsPerStep === 0) yield;
  }
  return merged.concat(left.slice(l), right.slice(r));
}
