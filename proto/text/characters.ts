/** Whether a text has at most this many characters. As in zod, a character is a Unicode code point. */
export function fitsCharacters(text: string, countMax: number): boolean {
  // JavaScript counts most emoji twice.
  return text.length <= countMax || (text.length <= 2 * countMax && [...text].length <= countMax);
}
