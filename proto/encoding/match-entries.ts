/**
 * Finds out which entry of a changed list is which entry of the list before. A comparison by position would
 * report every entry after an added or removed one as changed.
 */
import { diff } from 'node:util';
import { isRecord } from './type-guards.ts';

/** The positions of one entry. An added entry has no `before`, and a removed one has no `after`. */
export interface Match {
  readonly before?: number;
  readonly after?: number;
  /** Set if the entry has changed its order relative to the others. */
  readonly isMoved?: boolean;
}

/** `diff` needs memory in the square of the length, so a longer changed part is compared by position. */
const entriesMax = 500;

/** Returns the `id` of an entry, or else its `name`. Definitions may spell these keys as Consul's API does. */
export function nameOfEntry(entry: unknown): string | undefined {
  if (!isRecord(entry)) return undefined;
  const setting = (wanted: string) =>
    Object.entries(entry).find(([key]) => key.toLowerCase() === wanted)?.[1];
  return [setting('id'), setting('name')].find((value): value is string => typeof value === 'string');
}

/** Matches entries by id, name or content. The result has every entry of both lists once. */
export function matchEntries(before: readonly unknown[], after: readonly unknown[]): Match[] {
  const [oldKeys, newKeys] = [before.map(keyOf), after.map(keyOf)];
  const sides = sidesOf(oldKeys, newKeys);
  if (sides === null) return byPosition([...before.keys()], [...after.keys()]);
  const stretches = stretchesOf(sides);

  const leftOver = new Set(stretches.flatMap(({ removed }) => removed));
  const movedFrom = new Map<number, number>();
  for (const to of stretches.flatMap(({ added }) => added)) {
    const from = leftOver.values().find((at) => oldKeys[at] === newKeys[to]);
    if (from === undefined) continue;
    leftOver.delete(from);
    movedFrom.set(to, from);
  }

  return stretches.flatMap(({ removed, added, kept }) => [
    ...matchEdited(
      { entries: before, positions: removed.filter((at) => leftOver.has(at)) },
      { entries: after, positions: added.filter((at) => !movedFrom.has(at)) },
    ),
    ...added
      .filter((at) => movedFrom.has(at))
      .map((at) => ({ before: movedFrom.get(at)!, after: at, isMoved: true })),
    ...(kept ? [kept] : []),
  ]);
}

function keyOf(entry: unknown, at: number, list: readonly unknown[]): string {
  const name = nameOfEntry(entry);
  if (name !== undefined) return `named ${name}`;
  const [content, previous] = [contentOf(entry), list[at - 1]];
  // A limit belongs to its option: the 90 of `-w 90` is not that of `-c 90`.
  const isLimit = typeof previous === 'string' && previous.startsWith('-') && /^"?[@~:]*\d/.test(content);
  return isLimit ? `${previous} ${content}` : content;
}

/** The order of keys means nothing. */
function contentOf(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) =>
    isRecord(inner) ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1))) : inner,
  );
}

/** The positions that only one of the lists has, up to the next entry that has `kept` its place. */
interface Stretch {
  readonly removed: number[];
  readonly added: number[];
  kept?: Match;
}

/** Returns 1 for each removed key, -1 for each added one and 0 for the others, or null to compare by position. */
function sidesOf(oldKeys: readonly string[], newKeys: readonly string[]): number[] | null {
  const shorter = Math.min(oldKeys.length, newKeys.length);
  let [atStart, atEnd] = [0, 0];
  while (atStart < shorter && oldKeys[atStart] === newKeys[atStart]) atStart++;
  while (atStart + atEnd < shorter && oldKeys.at(-1 - atEnd) === newKeys.at(-1 - atEnd)) atEnd++;
  const middleOf = (keys: readonly string[]) => keys.slice(atStart, keys.length - atEnd);
  const [old, next] = [middleOf(oldKeys), middleOf(newKeys)];
  const length = Math.max(old.length, next.length);
  // `diff` throws if both lists are empty.
  if (length === 0 || length > entriesMax) return null;
  return [...Array(atStart).fill(0), ...diff(old, next).map(([side]) => side), ...Array(atEnd).fill(0)];
}

function stretchesOf(sides: readonly number[]): Stretch[] {
  const stretches: Stretch[] = [{ removed: [], added: [] }];
  let [before, after] = [0, 0];
  for (const side of sides) {
    const stretch = stretches.at(-1)!;
    if (side === 1) stretch.removed.push(before++);
    else if (side === -1) stretch.added.push(after++);
    else {
      stretch.kept = { before: before++, after: after++ };
      stretches.push({ removed: [], added: [] });
    }
  }
  return stretches;
}

interface Unmatched {
  readonly entries: readonly unknown[];
  readonly positions: readonly number[];
}

/**
 * Finds the entries without a name that were edited in place: values that replace as many others, and objects
 * such as routes that still have settings in common.
 */
function matchEdited(old: Unmatched, next: Unmatched): Match[] {
  const hasObjects = [old, next].some(({ entries, positions }) =>
    positions.some((at) => isRecord(entries[at])),
  );
  if (!hasObjects && old.positions.length === next.positions.length)
    return byPosition(old.positions, next.positions);

  const [oldSettings, newSettings] = [old, next].map(
    ({ entries, positions }) => new Map(positions.map((at) => [at, settingsOf(entries[at])])),
  );
  const candidates = old.positions
    .flatMap((before) =>
      next.positions.map((after) => ({
        before,
        after,
        inCommon: oldSettings!.get(before)!.intersection(newSettings!.get(after)!).size,
      })),
    )
    .filter(({ inCommon }) => inCommon > 0)
    .sort((a, b) => b.inCommon - a.inCommon);
  const pairs: Array<{ before: number; after: number }> = [];
  for (const { before, after } of candidates) {
    // Pairs that cross each other would hide a change of the order.
    if (pairs.every((pair) => (pair.before - before) * (pair.after - after) > 0))
      pairs.push({ before, after });
  }
  return [
    ...old.positions.filter((at) => !pairs.some(({ before }) => before === at)).map((before) => ({ before })),
    ...next.positions.map((at) => pairs.find(({ after }) => after === at) ?? { after: at }),
  ];
}

/** An entry with a name has none here, because another name makes it another entry. */
function settingsOf(entry: unknown): Set<string> {
  return new Set(
    isRecord(entry) && nameOfEntry(entry) === undefined ? Object.entries(entry).map(contentOf) : [],
  );
}

function byPosition(before: readonly number[], after: readonly number[]): Match[] {
  return Array.from({ length: Math.max(before.length, after.length) }, (_, at) => ({
    ...(at < before.length && { before: before[at]! }),
    ...(at < after.length && { after: after[at]! }),
  }));
}
