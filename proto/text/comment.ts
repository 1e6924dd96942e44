/** What a person writes into the event log: a note, or the comment of an acknowledgement. */
import { ExpectedError } from '../errors.ts';
import { fitsCharacters } from './characters.ts';
import { replaceControlChars } from './control-chars.ts';

export const commentLengthMax = 500;

/** Returns the text as one line. Throws BAD_REQUEST if it is too long, because its end may be what matters. */
export function commentOf(text: string, field: string): string {
  const line = replaceControlChars(text, () => ' ')
    .replace(/\p{Surrogate}/gu, '\ufffd')
    .replace(/ +/g, ' ')
    .trim();
  if (fitsCharacters(line, commentLengthMax)) return line;
  throw new ExpectedError('BAD_REQUEST', `The ${field} is longer than ${commentLengthMax} characters`);
}
