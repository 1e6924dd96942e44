/**
 * Hides secrets in text that comes from outside. The output of a check or the answer of a receiver may echo
 * the credentials that were sent with the request.
 */
import { decodeHTMLStrict } from 'entities/decode';
import { ownSecretStarts, ownSecrets } from './own-secrets.ts';
import { hidden } from './secrecy.ts';

/** Minimum length of a secret that is hidden. Shorter values would occur by chance in most texts. */
const secretCharsMin = 4;
/**
 * A secret shorter than this is not hidden if it is only the start of a longer word, such as `prod` in
 * `production`.
 */
const unambiguousCharsMin = 8;
/**
 * How many layers of escaping are undone when searching for a secret. For example, a secret may be in a URL
 * inside JSON, which a proxy quotes in JSON again.
 */
const encodingsMax = 3;
const fragmentCharsMax = 1_024;

/**
 * A function that hides the secrets in a text. Call it before truncating the text, because a partial secret
 * is not recognized. If the text was already truncated while it was read, pass a global regular expression
 * `cuts` that matches the places where text was removed. The words next to those places are then hidden too.
 */
export type Redact = (text: string, cuts?: RegExp) => string;

type Range = readonly [start: number, end: number];

/**
 * Returns a function that hides these secrets in upper or lower case, in base64, and with URL, JSON or HTML
 * escapes. The function also hides the password in any URL, and the secrets that rollcall generates
 * (`hideOwnSecrets`).
 */
export function redactor(allSecrets: readonly string[]): Redact {
  const secrets = allSecrets.map((secret) => secret.trim()).filter(({ length }) => length >= secretCharsMin);
  if (secrets.length === 0) return (text) => hideUrlPasswords(hideOwnSecrets(text));
  const forms = new Set(
    secrets
      .flatMap((secret) => [secret, decode(secret).text, base64(secret), quotedForShell(secret)])
      .map(foldCase),
  );
  const wanted = [...forms].filter(({ length }) => length >= secretCharsMin);
  return (text, cuts) => {
    const fragments = cuts === undefined ? [] : nextToCuts(text, cuts, secrets);
    return hideUrlPasswords(hide(text, [...find(text, wanted, encodingsMax), ...fragments]));
  };
}

/** Hides the secrets that rollcall makes itself, by their form: see `own-secrets.ts`. */
export function hideOwnSecrets(text: string): string {
  return hide(text, find(text, [], encodingsMax));
}

/**
 * Hides the password in each URL as Go does: `http://user:***@host/`. All up to the last `@` is hidden, because
 * a password such as `p@ss/w0rd` that was not percent-encoded reaches into the path.
 */
export function hideUrlPasswords(text: string): string {
  if (!text.includes('@')) return text;
  return text.replaceAll(/(:\/\/[^\s/?#:@]*:)(?!\*\*\*@)[^\s/?#]*@(?:[^\s"]*@)?/g, '$1***@');
}

/** `set -x` prints a value in single quotes, which it closes for each quote in the value. */
function quotedForShell(text: string): string {
  return text.replaceAll("'", "'\\''");
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64').replace(/=+$/, '');
}

/**
 * Normalizes a text for comparison without shifting any position. `İ` is replaced first, because it is the
 * only letter that gets longer in lower case. `+` becomes a space, because form encoding writes spaces as
 * `+`.
 */
function foldCase(text: string): string {
  return text.replaceAll('İ', 'i').toLowerCase().replaceAll('+', ' ');
}

function find(text: string, wanted: readonly string[], encodings: number): Range[] {
  const folded = wanted.length === 0 ? '' : foldCase(text);
  const own = ownSecretStarts.test(text) ? [...text.matchAll(ownSecrets)] : [];
  const ranges = own.map(({ index, 0: found }): Range => [index, index + found.length]);
  for (const form of wanted) {
    for (let at = folded.indexOf(form); at !== -1; at = folded.indexOf(form, at + form.length)) {
      const end = at + form.length;
      const isInWord = form.length < unambiguousCharsMin && /^[a-z]+$/.test(form + (folded[end] ?? ' '));
      if (!isInWord) ranges.push([at, end]);
    }
  }
  if (encodings === 0 || text.search(escapes) === -1) return ranges;
  const { text: decoded, origins } = decode(text);
  const encoded = find(decoded, wanted, encodings - 1);
  return [...ranges, ...encoded.map(([start, end]): Range => [origins[start]!, origins[end]!])];
}

/**
 * Matches an escape sequence of a URL, JSON, HTML or bash that stands for one character. In a URL, this is a
 * leading UTF-8 byte with its continuation bytes. Without a locale, as under cron, bash prints these in octal.
 */
const escapes =
  /%[\da-f]{2}(?:%[89ab][\da-f]){0,3}|\\3[0-7]{2}(?:\\2[0-7]{2}){1,3}|\\u[\da-f]{4}|\\["'\\/nrt]|&#?\w{1,32};/gi;
const namedEscapes: Readonly<Record<string, string>> = { '\\n': '\n', '\\r': '\r', '\\t': '\t' };

/**
 * Undoes one layer of escapes. `origins` maps each position in `text`, including its end, to the position in
 * `encoded`.
 */
function decode(encoded: string): { text: string; origins: number[] } {
  const origins: number[] = [];
  let next = 0;
  const text = encoded.replace(escapes, (sequence, at: number) => {
    const character = characterOf(sequence);
    // A name that HTML does not know is no escape.
    if (character === sequence) return sequence;
    while (next < at) origins.push(next++);
    for (let unit = 0; unit < character.length; unit++) origins.push(at);
    next += sequence.length;
    return character;
  });
  while (next <= encoded.length) origins.push(next++);
  return { text, origins };
}

function characterOf(sequence: string): string {
  if (sequence.startsWith('%')) return Buffer.from(sequence.replaceAll('%', ''), 'hex').toString();
  if (sequence.startsWith('&')) return decodeHTMLStrict(sequence);
  if (sequence.startsWith('\\3'))
    return Buffer.from(sequence.match(/\d+/g)!.map((byte) => Number.parseInt(byte, 8))).toString();
  if (/^\\u/i.test(sequence)) return String.fromCharCode(Number.parseInt(sequence.slice(2), 16));
  return namedEscapes[sequence.toLowerCase()] ?? sequence.slice(1);
}

/**
 * Returns the parts of the text next to each place where it was truncated, because a fragment of a secret may
 * remain there. These parts are hidden whether or not they match a secret. If only matching fragments were
 * hidden, a service that can read the output of its own check could guess a secret one character at a time.
 */
function nextToCuts(text: string, cuts: RegExp, secrets: readonly string[]): Range[] {
  const found = matchesOf(text, cuts);
  if (found.length === 0) return [];
  // Allow three times the length of the secret, because URL encoding can turn one character into three.
  const chars = Math.min(fragmentCharsMax, 3 * Math.max(...secrets.map(({ length }) => length)));
  const words = Math.max(...secrets.map((secret) => secret.split(/\s/).length));
  return found.flatMap(({ index: start, 0: mark }): Range[] => {
    const end = start + mark.length;
    const before = text.slice(Math.max(0, start - chars), start).split(/\s/);
    const after = text.slice(end, end + chars).split(/\s/, words);
    return [
      [start - before.slice(-words).join(' ').length, start],
      [end, end + after.join(' ').length],
    ];
  });
}

/**
 * Most texts have no match. Searching first avoids the copy of the regular expression that `matchAll` makes.
 */
function matchesOf(text: string, pattern: RegExp): RegExpExecArray[] {
  return text.search(pattern) === -1 ? [] : [...text.matchAll(pattern)];
}

/** Replaces each range with `(hidden)`. Overlapping ranges are merged into one replacement. */
function hide(text: string, ranges: readonly Range[]): string {
  if (ranges.length === 0) return text;
  let result = '';
  let next = 0;
  for (const [start, end] of ranges.toSorted(([a], [b]) => a - b)) {
    if (start === end) continue;
    if (start >= next) result += `${text.slice(next, start)}${hidden}`;
    next = Math.max(next, end);
  }
  return result + text.slice(next);
}
