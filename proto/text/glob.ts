/** Patterns for names: `*` stands for any characters, `?` for one. Case is ignored. */

/** Takes at most as many steps as the product of both lengths, whatever the pattern is. */
export function matchesGlob(pattern: string, text: string): boolean {
  const wanted = pattern.toLowerCase();
  const given = text.toLowerCase();
  let at = 0;
  let to = 0;
  /** The last `*`, and the end of the text that it stands for. */
  let star = -1;
  let starEnd = 0;
  while (to < given.length) {
    if (wanted[at] === '*') {
      star = at;
      starEnd = to;
      at += 1;
    } else if (wanted[at] === '?' || wanted[at] === given[to]) {
      at += 1;
      to += 1;
    } else if (star >= 0) {
      // The last `*` stands for one more character.
      starEnd += 1;
      to = starEnd;
      at = star + 1;
    } else return false;
  }
  while (wanted[at] === '*') at += 1;
  return at === wanted.length;
}

/** For values that are not names: only `*` is special, and case counts. */
export function matchesStars(pattern: string, text: string): boolean {
  const literals = pattern.split('*');
  if (literals.length === 1) return text === literals[0];
  const first = literals[0]!;
  const last = literals.at(-1)!;
  if (!text.startsWith(first) || !text.endsWith(last)) return false;
  let end = first.length;
  for (const literal of literals.slice(1, -1)) {
    const start = text.indexOf(literal, end);
    if (start === -1) return false;
    end = start + literal.length;
  }
  return end <= text.length - last.length;
}

/** Separates the patterns that begin with `!`, and removes that sign. */
export function splitPatterns(patterns: readonly string[]): { included: string[]; excluded: string[] } {
  return {
    included: patterns.filter((pattern) => !pattern.startsWith('!')),
    excluded: patterns.filter((pattern) => pattern.startsWith('!')).map((pattern) => pattern.slice(1)),
  };
}

/**
 * True if no value matches a pattern with `!`, and one matches one of the other patterns, if there are any.
 * A missing value, '', matches no pattern: `*` does not select it, and `!api` does not exclude it.
 */
export function matchesPatterns(patterns: readonly string[], values: readonly string[]): boolean {
  const { included, excluded } = splitPatterns(patterns);
  const isFound = (pattern: string) => values.some((value) => value !== '' && matchesGlob(pattern, value));
  return (included.length === 0 || included.some(isFound)) && !excluded.some(isFound);
}
