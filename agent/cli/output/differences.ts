/** The differences between two versions of a definition, as text. */
import { matchEntries, nameOfEntry } from '../../../proto/encoding/match-entries.ts';
import { isRecord } from '../../../proto/encoding/type-guards.ts';

/** One line for each value that differs: `    checks[home].interval: 30s → 1m`. */
export function differences(before: unknown, after: unknown, path: string): string[] {
  if (Array.isArray(before) && Array.isArray(after)) return listDifferences(before, after, path);
  if (isRecord(before) && isRecord(after)) {
    const keys = new Set([...Object.keys(before), ...Object.keys(after)]);
    return [...keys].flatMap((key) =>
      differences(before[key], after[key], path === '' ? key : `${path}.${key}`),
    );
  }
  return JSON.stringify(before) === JSON.stringify(after)
    ? []
    : [`    ${path}: ${shown(before)} → ${shown(after)}`];
}

/** A new entry is shown whole, since nobody has reviewed its values yet. */
function listDifferences(before: readonly unknown[], after: readonly unknown[], path: string): string[] {
  const placeOf = (entry: unknown, at: number) =>
    nameOfEntry(entry) === undefined ? `${path}[${at}]` : path;
  return matchEntries(before, after).flatMap(({ before: from, after: to, isMoved }) => {
    const [old, next] = [before[from ?? -1], after[to ?? -1]];
    const name = nameOfEntry(next ?? old);
    if (to === undefined) return [`    ${placeOf(old, from!)}: - ${name ?? shown(old)}`];
    if (from === undefined)
      return [`    ${placeOf(next, to)}: + ${name === undefined ? '' : `${name} `}${shown(next)}`];
    return [
      ...(isMoved ? [`    ${path}: ${name ?? shown(next)} moves from [${from}] to [${to}]`] : []),
      ...differences(old, next, `${path}[${name ?? to}]`),
    ];
  });
}

function shown(value: unknown): string {
  if (value === undefined) return '(none)';
  return typeof value === 'string' ? value : JSON.stringify(value);
}
