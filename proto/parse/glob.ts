/** Patterns for names: `*` stands for any characters, `?` for one. Case is ignored. */

/**
 * Whether `text` matches the pattern. For any pattern, the number of steps is at most the product of the two
 * lengths.
 */
export function matchesGlob(pattern: string, text: string): boolean {
  return matchesLowerCase(pattern.toLowerCase(), text.toLowerCase());
}

/** Like `matchesGlob`, for a pattern and a text that are already in lower case. */
export function matchesLowerCase(wanted: string, given: string): boolean {
  let at = 0;
  let to = 0;
  /**
   * Position of the last `*` in the pattern. `starEnd` is where the text that this `*` currently matches
   * ends.
   */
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
      // Backtrack: let the last `*` match one more character, and try again from there.
      starEnd += 1;
      to = starEnd;
      at = star + 1;
    } else return false;
  }
  while (wanted[at] === '*') at += 1;
  return at === wanted.length;
}

/**
 * Matches a value that is not a name against a pattern. Unlike in `matchesGlob`, only `*` is special, and
 * case matters.
 */
export function matchesStars(pattern: string, text: string): boolean {
  return starsMatcher(pattern)(text);
}

/**
 * Returns a function that works like `matchesStars`. It parses the pattern only once, for use with many
 * texts.
 */
export function starsMatcher(pattern: string): (text: string) => boolean {
  const [first = '', ...middle] = pattern.split('*');
  const last = middle.pop();
  if (last === undefined) return (text) => text === first;
  return (text) => {
    if (!text.startsWith(first) || !text.endsWith(last)) return false;
    let end = first.length;
    for (let at = 0; at < middle.length; at++) {
      const start = text.indexOf(middle[at]!, end);
      if (start === -1) return false;
      end = start + middle[at]!.length;
    }
    return end <= text.length - last.length;
  };
}

/** Separates the patterns that begin with `!`, and removes that sign. */
export function splitPatterns(patterns: readonly string[]): { included: string[]; excluded: string[] } {
  return {
    included: patterns.filter((pattern) => !pattern.startsWith('!')),
    excluded: patterns.filter((pattern) => pattern.startsWith('!')).map((pattern) => pattern.slice(1)),
  };
}

/**
 * Whether `values` are selected by a list of patterns: some value must match an including pattern (if there
 * are any), and no value may match an excluding pattern, which starts with `!`. A missing value ('') matches
 * no pattern, so `*` does not select it and `!api` does not exclude it.
 */
export function matchesPatterns(patterns: readonly string[], values: readonly string[]): boolean {
  return patternsMatcher(patterns)(values);
}

/**
 * Returns a function that works like `matchesPatterns`. It parses the patterns only once, for use with many
 * values.
 */
export function patternsMatcher(patterns: readonly string[]): (values: readonly string[]) => boolean {
  const { included, excluded } = splitPatterns(patterns.map((pattern) => pattern.toLowerCase()));
  return (values) => {
    let isIncluded = included.length === 0;
    for (const value of values) {
      if (value === '') continue;
      const given = value.toLowerCase();
      for (const pattern of excluded) if (matchesLowerCase(pattern, given)) return false;
      for (const pattern of included) isIncluded ||= matchesLowerCase(pattern, given);
    }
    return isIncluded;
  };
}
