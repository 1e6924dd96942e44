/** The limits of one file, which all parsers test as they read, so that a huge file is refused before it is in memory. */
import type { Problems } from '../problems.ts';
import type { Path, Place, SourceEntry } from './source-tree.ts';

export const depthMax = 64;
/** Leaves 20 values for each of the 20,000 websites that a cluster can check. */
export const valuesMax = 400_000;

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

export function reportDuplicate(first: SourceEntry, keyAt: Place, path: Path, problems: Problems): void {
  const where = first.keyAt.line === keyAt.line ? 'in this line' : `in line ${first.keyAt.line}`;
  problems.error(keyAt, path, `duplicate key, set before ${where}`);
}
