/**
 * Tells the control sequences of this program, for colors and for the screen, from those in names and outputs of checks. Ours carry a
 * random mark until they are printed, which text from outside cannot know.
 */
import { randomInt } from 'node:crypto';
import { escapeControlChars } from '../../../proto/text/control-chars.ts';

const sequenceStart = '\u001b[';
/** The mark has the form of parameters, so that `stripVTControlCharacters` also removes marked colors. */
const markedStart = `${sequenceStart}${[0, 1, 2, 3].map(() => randomInt(10_000)).join(';')};`;

/** Marks the control sequences in `text`, which must have no part from outside. */
export function ownSequences(text: string): string {
  return text.replaceAll(sequenceStart, markedStart);
}

/** The text as it may be written to a terminal: marked sequences work, and all other control characters are escaped. */
export function printable(text: string): string {
  return text.split(markedStart).map(escapeControlChars).join(sequenceStart);
}
