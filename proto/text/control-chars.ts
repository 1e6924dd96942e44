/**
 * Characters that a terminal obeys instead of showing them: C0, DEL and C1, which start its commands, the line and paragraph separators,
 * and the characters that change the direction of text, with which one name can look like another.
 */
const controlChars = /[\p{Cc}\p{Bidi_Control}\u2028\u2029\u206a-\u206f]/gu;

/** Replaces every control character, also tabs and line breaks, with what `replacement` returns for it. */
export function replaceControlChars(text: string, replacement: (character: string) => string): string {
  return text.replace(controlChars, replacement);
}

/**
 * Writes control characters as escapes, such as `\u001b`. Tabs and line breaks (LF and CR LF) stay. JSON and strings of YAML in double
 * quotes keep their values, because they have the same escapes.
 */
export function escapeControlChars(text: string): string {
  return text.replace(controlChars, (character, at: number) => {
    const isLayout = character === '\t' || character === '\n' || text.startsWith('\r\n', at);
    return isLayout ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}
