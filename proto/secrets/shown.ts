/**
 * What may be shown of a URL, and of the settings of a check. No name tells that `/bot123:abc/` or the argument
 * after `-p` is a secret, so only what is known to be harmless is shown.
 *
 * Values are hidden by their place and form, and never by searching for the secret. Otherwise an editor could
 * write guesses into the notes, and see which of them is hidden.
 */
import { isRecord } from '../encoding/type-guards.ts';
import { hasUnencodedPassword, isPublicHeader, secretName } from './marks.ts';

export const hidden = '(hidden)';

/**
 * `anyone` reads outputs, events and messages. An `author` may change the check, and has to recognize its page,
 * so also sees a path that consists of ordinary words.
 */
export type Reader = 'anyone' | 'author';

const references = /\$\{(?:env|file):[^}]*\}/g;
const commonWords = new Set(
  `about account actuator admin agent alive all api app apps assets auth blog cart catalog check checkout checks
  cluster config contact dashboard data database default docs error false favicon feed full graphql health
  healthcheck healthy healthz heartbeat help home hook hooks html ico index info internal json leader live
  liveness livez login main manage metrics monitor monitoring news node oauth openid ping portal pricing probe
  product products public readiness ready readyz rest robots search self server service services shop signin
  sitemap start startup state static stats status system test text true user users version webhook webhooks
  welcome`.split(/\s+/),
);
/** In a path, what follows such a word is a token, however it looks. */
const beforeToken = /hook|token|key|secret|pass|push|ping\b|private/i;

function isCommon(text: string): boolean {
  const words = text.toLowerCase().split(/[-_./]/);
  const others = words.filter((word) => !commonWords.has(word));
  return others.join('').length <= 3;
}

/** Generated tokens mix cases or digits into their letters, are long, or cannot be pronounced. */
function isOrdinary(text: string): boolean {
  const isWord = (word: string) =>
    isCommon(word) || (/^(?:[A-Z]?[a-z]{1,12}|20\d\d)$/.test(word) && !/[^aeiouy\d]{5}/i.test(word));
  const words = text.split(/[-_./]/);
  return words.every(isWord) && (isCommon(text) || !words.some((word) => /[a-z]\d|\d[a-z]/i.test(word)));
}

/**
 * Returns the URL with its host, and with `(hidden)` for each other part that may be a secret. `onHidden` gets
 * the parts of the path and query, each with the character before it.
 */
export function hideInUrl(text: string, reader: Reader, onHidden?: (part: string, before: string) => void) {
  // A reference is no secret, and its slashes separate nothing.
  const masked = text.replaceAll(references, (reference) => '\0'.repeat(reference.length));
  const parsed = URL.parse(text);
  if (parsed === null && masked === text) return hidden;
  const isUnencoded = hasUnencodedPassword(masked) && Boolean(parsed?.password);
  const [head, scheme = '', user = ''] = (
    isUnencoded ? /^(\w+:\/\/)(.*@)[^/\\?#]*/s : /^([\w+.-]+:\/\/)?([^/\\?#]*@)?[^/\\?#]*/
  ).exec(masked)!;
  const hasLiteralUser = !/^(?:[\w.-]*:)?\0+@$|^$/.test(user);
  let shown = hasLiteralUser
    ? `${scheme}${hidden}${text.slice(scheme.length + user.length - 1, head.length)}`
    : text.slice(0, head.length);
  let isInQuery = false;
  let mayBeOrdinary = reader === 'author';
  for (const { 1: before, 2: part, index } of masked.slice(head.length).matchAll(/([/\\?#&])([^/\\?#&]*)/g)) {
    isInQuery ||= before === '?' || before === '#';
    mayBeOrdinary &&= !isInQuery && !beforeToken.test(part!);
    const name = (isInQuery && before !== '/' && /^[\w.[\]-]{1,32}=(?!=|$)/.exec(part!)?.[0]) || '';
    const start = head.length + index + 1;
    const value = text.slice(start + name.length, start + part!.length);
    const literal = value.replaceAll(references, '');
    const isHarmless = mayBeOrdinary ? isOrdinary(literal) : isCommon(literal);
    const isShown = literal === '' || (isHarmless && !secretName.test(name.slice(0, -1)));
    if (!isShown && value !== hidden) onHidden?.(value, name === '' ? before! : '=');
    shown += `${before}${name}${isShown ? value : hidden}`;
  }
  return shown;
}

/**
 * Returns the texts that reveal the hidden parts of a URL, for when an answer repeats them. A part that looks
 * like a word counts only with its `/` or `=`, so that `/orders` does not hide that word in an error page.
 */
export function secretsInUrl(url: string): string[] {
  const secrets: string[] = [];
  hideInUrl(url, 'anyone', (part, before) => {
    const isWord = isOrdinary(part) && (before === '/' || part.length < 8);
    secrets.push(isWord ? before + part : part);
  });
  // The output must still say which host has failed.
  const origin = URL.parse(url)?.origin ?? '';
  return secrets.filter((secret) => !origin.includes(secret.toLowerCase()));
}

/** Copies the keys of a check, in any spelling, with `(hidden)` in place of what may be a secret. */
export function hideInCheck<Check extends object>(check: Check, reader: Reader): Check {
  const entries = Object.entries(check).map(([key, value]) => [key, hideInSetting(key, value, reader)]);
  return Object.fromEntries(entries);
}

export function hideInSetting(key: string, value: unknown, reader: Reader): unknown {
  const name = key.toLowerCase().replaceAll('_', '');
  if (value === null || value === '') return value;
  if (/^(?:http|proxy)$/.test(name)) return value === 'none' ? value : hideInUrl(String(value), reader);
  if (/^(?:body|script|token|snmp(?:community|\w+password))$/.test(name)) return hideWhole(value);
  if (name === 'header')
    return mapValues(value, (item, header) => (isPublicHeader(header) ? item : hideWhole(item)));
  if (name === 'env') return mapValues(value, (item, variable) => hideInArgument(item, variable, reader));
  if (!/^(?:script)?args$/.test(name) || !Array.isArray(value)) return value;
  return value.map((arg, at) => (at === 0 ? arg : hideInArgument(arg, String(value[at - 1]), reader)));
}

/** Shows options, thresholds and paths. `name` is the argument before, or the name of the variable. */
function hideInArgument(value: unknown, name: string, reader: Reader): unknown {
  const text = String(value);
  if (/^https?:\/\/\S+$/.test(text)) return hideInUrl(text, reader);
  const isPath = text.startsWith('/') && isOrdinary(text);
  // After `-p` or `-C`, even `admin` or `public` may be a password.
  const isWord = /^-\w$/.test(name) ? /^[\d.]{1,3}$/.test(text) : isCommon(text);
  const isPlain = isWord || /^(?:-\w|--[a-z-]+|\d{1,3}[a-z%]{1,3})$/.test(text);
  return (isPath || isPlain) && !secretName.test(name) ? value : hideWhole(String(value));
}

/**
 * Keeps references, and the shape of the value, so that `rollcall apply` accepts an exported file. The word
 * `Basic` stays, so that the form can show a header as a user and a password.
 */
export function hideWhole(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(hideWhole);
  if (typeof value !== 'string') return mapValues(value, hideWhole);
  if (/^(?:Basic |Bearer )?$/.test(value.replaceAll(references, ''))) return value;
  return value.startsWith('Basic ') ? `Basic ${hidden}` : hidden;
}

function mapValues(value: unknown, map: (item: unknown, key: string) => unknown): unknown {
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, map(item, key)]));
}
