/** The limits of one file, which all parsers test as they read, so that a huge file is refused before it is in memory. */
import type { Problems } from '../problems.ts';
import type { Path, Place, SourceEntry } from './source-tree.ts';

export const depthMax = 64;
/** Leaves 20 values for each of the 20,000 websites that a cluster can check. */
export const valuesMax = 400_000;

/** Of one list or map. The longest list that a cluster accepts has 20,000 websites. */
export const entriesMax = 50_000;
/** The parsers of YAML and HCL need time and memory for each line, even for an empty one or a comment. */
const linesMax = 500_000;

/** Ends the parsing of a file. Further errors would only follow from the missing rest. */
export class Unreadable extends Error {
  readonly at: Place;

  constructor(at: Place, message: string) {
    super(message);
    this.at = at;
  }
}

/** Throws if the value at `at`, which is the file's value number `count`, is past a limit. */
export function requireWithinLimits(at: Place, count: number, depth: number): void {
  if (depth > depthMax) throw new Unreadable(at, `is nested more than ${depthMax} levels deep`);
  if (count > valuesMax)
    throw new Unreadable(at, `has more than ${valuesMax} values, with those of its aliases: split the file`);
}

/** Throws if a list or map has too many entries. */
export function requireFewEntries(at: Place, count: number): void {
  if (count > entriesMax) throw new Unreadable(at, `has a list or map with more than ${entriesMax} entries`);
}

export function requireFewLines(at: Place, text: string): void {
  if (hasMore(text, /\n(?!$)/g, linesMax - 1))
    throw new Unreadable(at, `has more than ${linesMax} lines: split the file`);
}

/** Whether `text` has more than `countMax` matches of the global `pattern`. Stops counting there. */
export function hasMore(text: string, pattern: RegExp, countMax: number): boolean {
  return text.length > countMax && !text.matchAll(pattern).drop(countMax).next().done;
}

export function reportDuplicate(first: SourceEntry, keyAt: Place, path: Path, problems: Problems): void {
  const where = first.keyAt.line === keyAt.line ? 'in this line' : `in line ${first.keyAt.line}`;
  problems.error(keyAt, path, `duplicate key, set before ${where}`);
}
