/** Suggestions for misspelled words. */
import { distance } from 'fastest-levenshtein';

/** Longer words get no suggestion, which limits the cost. */
const wordLengthMax = 64;

/** The most similar known word, if at most a third of its letters differ; else undefined. */
export function suggest(word: string, known: Iterable<string>): string | undefined {
  if (word.length > wordLengthMax) return undefined;
  const wanted = normalizeKey(word);
  let best: string | undefined;
  let bestDistance = Math.floor(wanted.length / 3) + 1;
  for (const candidate of known) {
    const edits = isSwap(wanted, normalizeKey(candidate)) ? 1 : distance(wanted, normalizeKey(candidate));
    if (edits < bestDistance) {
      best = candidate;
      bestDistance = edits;
    }
  }
  return best;
}

/**
 * Like `suggest`, for names that users have chosen, of which they often remember only a part. If no name is
 * similar, returns the shortest one that contains the word, such as `webshop` for `shop`.
 */
export function suggestName(word: string, known: readonly string[]): string | undefined {
  const part = normalizeKey(word);
  const longer = part.length < 2 ? [] : known.filter((name) => normalizeKey(name).includes(part));
  return suggest(word, known) ?? longer.sort((a, b) => a.length - b.length)[0];
}

/**
 * Returns the end of a message about an unknown name: `did you mean "web-1"?`, or general advice if no name
 * is similar.
 */
export function spellingAdvice(name: string, known: Iterable<string>): string {
  const near = suggest(name, known);
  return near === undefined ? 'correct the name, unless it will be added later' : `did you mean "${near}"?`;
}

/** Two swapped letters (`prots`) count as one mistake, not as two. */
function isSwap(one: string, other: string): boolean {
  if (one.length !== other.length) return false;
  const first = [...one].findIndex((letter, index) => letter !== other[index]);
  if (first === -1) return false;
  const swapped = one.slice(0, first) + (one[first + 1] ?? '') + one[first] + one.slice(first + 2);
  return swapped === other;
}

/** Makes the spellings of a key equal, such as `CheckID` and `check_id`. */
export function normalizeKey(key: string): string {
  return key.toLowerCase().replaceAll('_', '');
}

/** Advice for `service: NAME`, where NAME is a host, website, device or cron job. */
export function nodeAdvice(name: string): string {
  return `write \`node: ${name}\``;
}
