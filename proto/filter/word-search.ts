/** Implements the text search of the web page and of `rollcall top`. */
import { ExpectedError } from '../errors.ts';

const wordsMax = 16;

/**
 * Returns a function that tests whether every word of `search` occurs in at least one of the texts, ignoring
 * case. Throws BAD_REQUEST for more than 16 words.
 */
export function compileSearch(search: string): (texts: readonly string[]) => boolean {
  const words = search.split(/\s+/).filter((word) => word !== '');
  if (words.length > wordsMax)
    throw new ExpectedError('BAD_REQUEST', `Invalid search: it has more than ${wordsMax} words`);
  // Case-insensitive regular expressions avoid making a lower-case copy of every check output.
  const patterns = words.map((word) => new RegExp(RegExp.escape(word), 'i'));
  return (texts) => patterns.every((pattern) => texts.some((text) => pattern.test(text)));
}
