/**
 * Distinguishes this program's terminal control sequences, such as colors, from sequences in untrusted text,
 * such as names and check outputs. The program's own sequences carry a random marker until they are printed,
 * and untrusted text cannot guess that marker.
 */
import { randomInt } from 'node:crypto';
import { escapeControlChars } from '../../../proto/text/control-chars.ts';

const sequenceStart = '\u001b[';
/**
 * The start of a control sequence with the random marker that identifies it as this program's own. The marker
 * looks like ordinary numeric parameters, so that `stripVTControlCharacters` still removes such sequences.
 */
const markedStart = `${sequenceStart}${[0, 1, 2, 3].map(() => randomInt(10_000)).join(';')};`;

/** Marks the control sequences in `text` as our own. `text` must not contain untrusted input. */
export function ownSequences(text: string): string {
  return text.replaceAll(sequenceStart, markedStart);
}

/**
 * Makes text safe to write to a terminal. The control sequences that `ownSequences` has marked are kept, and
 * all other control characters are escaped.
 */
export function printable(text: string): string {
  return text.split(markedStart).map(escapeControlChars).join(sequenceStart);
}
