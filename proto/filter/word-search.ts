/** The search field of the web page and of `rollcall top`. */
import { ExpectedError } from '../errors.ts';

const wordsMax = 16;

/** The test is true if each word of `search` is in one of the texts, in any case. Throws BAD_REQUEST for more than 16 words. */
export function compileSearch(search: string): (texts: readonly string[]) => boolean {
  const words = search.split(/\s+/).filter((word) => word !== '');
  if (words.length > wordsMax)
    throw new ExpectedError('BAD_REQUEST', `Invalid search: it has more than ${wordsMax} words`);
  // A pattern needs no lower-case copy of each output.
  const patterns = words.map((word) => new RegExp(word.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'i'));
  return (texts) => patterns.every((pattern) => texts.some((text) => pattern.test(text)));
}
