/** Hides secrets in text from outside: the output of a check and the answer of a receiver may repeat what they were sent. */
import { ownSecrets } from './own-secrets.ts';

const replacement = '(hidden)';
/** Shorter values occur in most texts. */
const secretCharsMin = 4;
/** A shorter secret is not hidden where a word continues: `prod` in `production`. */
const unambiguousCharsMin = 8;
/** For example a URL in JSON, which a proxy quotes in JSON again. */
const encodingsMax = 3;
const fragmentCharsMax = 1_024;

/**
 * Call it before a text is truncated. If the text was truncated while it was read, `cuts` (with the flag `g`) matches those places, and
 * the words next to them are hidden too.
 */
export type Redact = (text: string, cuts?: RegExp) => string;

type Range = readonly [start: number, end: number];

/** Hides the secrets in upper or lower case, in base64, and with the escapes of URLs, JSON and HTML. Also hides passwords in all URLs, and what `hideOwnSecrets` hides. */
export function redactor(allSecrets: readonly string[]): Redact {
  const secrets = allSecrets.map((secret) => secret.trim()).filter(({ length }) => length >= secretCharsMin);
  if (secrets.length === 0) return (text) => hideUrlPasswords(hideOwnSecrets(text));
  const forms = new Set(
    secrets.flatMap((secret) => [secret, decode(secret).text, base64(secret)]).map(foldCase),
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

/** `http://user:***@host/`, as in Go. */
export function hideUrlPasswords(text: string): string {
  if (!text.includes('@')) return text;
  return text.replaceAll(/(:\/\/[^\s/?#:@]*:)[^\s/?#]*@/g, '$1***@');
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64').replace(/=+$/, '');
}

/** Keeps all positions: only `İ` is longer in lower case. Forms write a space as `+`. */
function foldCase(text: string): string {
  return text.replaceAll('İ', 'i').toLowerCase().replaceAll('+', ' ');
}

function find(text: string, wanted: readonly string[], encodings: number): Range[] {
  const folded = wanted.length === 0 ? '' : foldCase(text);
  const ranges = [...text.matchAll(ownSecrets)].map(
    ({ index, 0: found }): Range => [index, index + found.length],
  );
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

/** One character each. In URLs, that is a first byte of UTF-8 with the bytes that continue it. */
const escapes =
  /%[\da-f]{2}(?:%[89ab][\da-f]){0,3}|\\u[\da-f]{4}|\\["'\\/nrt]|&(?:#\d{1,5}|#x[\da-f]{1,4}|amp|lt|gt|quot|apos);/gi;
const namedEscapes: Readonly<Record<string, string>> = {
  '\\n': '\n',
  '\\r': '\r',
  '\\t': '\t',
  '&amp;': '&',
  '&lt;': '<',
  '&gt;': '>',
  '&quot;': '"',
  '&apos;': "'",
};

/** `origins` has the position in `encoded` of each character of `text`, and of its end. */
function decode(encoded: string): { text: string; origins: number[] } {
  const origins: number[] = [];
  let next = 0;
  const text = encoded.replace(escapes, (sequence, at: number) => {
    const character = characterOf(sequence.toLowerCase());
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
  const [, prefix, digits] = /^(\\u|&#x|&#)([\da-f]+)/.exec(sequence) ?? [];
  if (digits !== undefined) return String.fromCharCode(Number.parseInt(digits, prefix === '&#' ? 10 : 16));
  return namedEscapes[sequence] ?? sequence.slice(1);
}

/**
 * Where a part of a secret may be. It is not compared with the secrets: a service that can read the output of its own check could then
 * guess them one character at a time.
 */
function nextToCuts(text: string, cuts: RegExp, secrets: readonly string[]): Range[] {
  // In a URL, a character can take three.
  const chars = Math.min(fragmentCharsMax, 3 * Math.max(...secrets.map(({ length }) => length)));
  const words = Math.max(...secrets.map((secret) => secret.split(/\s/).length));
  return [...text.matchAll(cuts)].flatMap(({ index: start, 0: mark }): Range[] => {
    const end = start + mark.length;
    const before = text.slice(Math.max(0, start - chars), start).split(/\s/);
    const after = text.slice(end, end + chars).split(/\s/, words);
    return [
      [start - before.slice(-words).join(' ').length, start],
      [end, end + after.join(' ').length],
    ];
  });
}

/** Ranges that overlap get one replacement. */
function hide(text: string, ranges: readonly Range[]): string {
  let result = '';
  let next = 0;
  for (const [start, end] of ranges.toSorted(([a], [b]) => a - b)) {
    if (start === end) continue;
    if (start >= next) result += `${text.slice(next, start)}${replacement}`;
    next = Math.max(next, end);
  }
  return result + text.slice(next);
}
