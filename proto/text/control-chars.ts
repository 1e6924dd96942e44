/**
 * Matches the characters that a terminal interprets instead of showing them: C0, DEL and C1, which start
 * terminal commands; the line and paragraph separators; and the bidirectional controls, which can make one
 * name look like another.
 */
const controlChars = /[\p{Cc}\p{Bidi_Control}\u2028\u2029\u206a-\u206f]/gu;

/** Removes the bidirectional controls, such as U+202E, which reverses the text after it. */
export function withoutBidiControls(text: string): string {
  return text.replace(/\p{Bidi_Control}/gu, '');
}

/** Replaces every control character, also tabs and line breaks, with what `replacement` returns for it. */
export function replaceControlChars(text: string, replacement: (character: string) => string): string {
  return text.replace(controlChars, replacement);
}

/**
 * Replaces control characters with escapes such as `\u001b`, except tabs and line breaks (LF and CR LF). This
 * does not change the meaning of JSON or of double-quoted YAML strings, which use the same escapes.
 */
export function escapeControlChars(text: string): string {
  return text.replace(controlChars, (character, at: number) => {
    const isLayout = character === '\t' || character === '\n' || text.startsWith('\r\n', at);
    return isLayout ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}
