/**
 * Takes URLs, bodies, arguments and the other settings of a check apart, and hides each value that `secrecyOf`
 * does not call public.
 *
 * Values are hidden where they stand, and never by searching for the secret. Otherwise an editor could write
 * guesses into the notes, and see which of them is hidden.
 */
import { isRecord } from '../encoding/type-guards.ts';
import { tryParseJson } from '../parse/try-parse-json.ts';
import { hidden, isSecretName, type Place, pairsIn, passwordAt, references, secrecyOf } from './secrecy.ts';
import { hasUnencodedPassword } from './unencoded-password.ts';

/** Gets each secret that is found. A doubtful value is hidden too, but is not passed to this function. */
export type OnSecret = (secret: string, place: Place, name: string) => void;

/** JSON that is nested more deeply is hidden, so that it cannot exhaust the stack. */
const jsonDepthMax = 32;
const webUrl = /^https?:\/\/\S+$/i;
const anyOrigin = 'http://host';
const form = /^[\w.%[\]-]+=(?!=|$)[^\s&]*(?:&[\w.%[\]-]+=[^\s&]*)*$/;

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** `meaning` is the value without its encoding. */
function hideValue(value: string, place: Place, name: string, onSecret?: OnSecret, meaning = value): string {
  const secrecy = secrecyOf(meaning, place, name);
  if (secrecy === 'public') return value;
  if (secrecy === 'secret') onSecret?.(value, place, name);
  else if (onSecret) searchText(meaning, onSecret);
  // The form of the web page shows such a header as a user and a password.
  return value.startsWith('Basic ') ? `Basic ${hidden}` : hidden;
}

/** Finds the secrets within a text of unknown form, such as the command of `sh -c`. */
function searchText(text: string, onSecret: OnSecret): void {
  const literal = text.replaceAll(references, hidden);
  const words = literal.split(/[\s"'<>]+/);
  for (const url of literal.match(/\b[a-z][a-z\d+]{0,20}:\/\/[^\s"'<>]+/gi) ?? []) hideInUrl(url, onSecret);
  const values = words.flatMap((word) => (word.includes('://') ? [] : word.replace(/^[\w-]+=(?=[^=])/, '')));
  const consider = (value: string, place: Place, name: string) => {
    // A shell replaces `$NAME`, so that is not the secret itself.
    if (!/^(?:\w+ )?\$/.test(value) && secrecyOf(value, place, name) === 'secret')
      onSecret(value, place, name);
  };
  for (const [name, value] of pairsIn(literal))
    if (isSecretName(name)) consider(value, name.startsWith('-') ? 'argument' : 'field', name);
  for (const value of values) consider(value, 'argument', '');
}

/** Returns the URL with its host, and with `(hidden)` for each other part that is not public. */
export function hideInUrl(text: string, onSecret?: OnSecret): string {
  // A reference is no secret, and its slashes separate nothing.
  const masked = text.replaceAll(references, (reference) => '\0'.repeat(reference.length));
  const parsed = URL.parse(text);
  if (parsed === null && masked === text) return hidden;
  const isUnencoded = hasUnencodedPassword(masked) && Boolean(parsed?.password);
  const [head, scheme = '', user = ''] = (
    isUnencoded ? /^(\w+:\/\/)(.*@)[^/\\?#]*/s : /^([\w+.-]+:\/\/)?([^/\\?#]*@)?[^/\\?#]*/
  ).exec(masked)!;
  const hostAt = scheme.length + user.length;
  let shown = text.slice(0, head.length);
  if (!/^(?:[\w.-]*:)?\0+@$|^$/.test(user)) {
    // A user name without a password is a token, except in the URL of a database or the like.
    const login = text.slice(scheme.length, hostAt - 1);
    const password = /:(.+)/s.exec(login)?.[1] ?? (/^http/i.test(scheme) ? login.replace(/:$/, '') : '');
    hideValue(password, 'credential', '', onSecret);
    shown = `${scheme}${hidden}${text.slice(hostAt - 1, head.length)}`;
  }
  const queryAt = head.length + masked.slice(head.length).search(/[?#]|$/);
  let previous = '';
  for (const { 1: part, index } of masked.slice(head.length, queryAt).matchAll(/[/\\;]([^/\\;]*)/g)) {
    const start = head.length + index + 1;
    const segment = text.slice(start, start + part!.length);
    shown += text[start - 1] + hidePair(segment, 'path', previous, onSecret);
    previous = segment;
  }
  for (const { 1: part, index } of masked.slice(queryAt).matchAll(/[?#&]([^#&]*)/g)) {
    const start = queryAt + index + 1;
    shown += text[start - 1] + hidePair(text.slice(start, start + part!.length), 'field', '', onSecret);
  }
  return shown;
}

/** Hides the value of a percent-encoded `name=value`. Any other text is a value at this place. */
function hidePair(text: string, place: Place, nameOfPlace: string, onSecret?: OnSecret): string {
  const [, name = '', value = ''] = /^([\w.%[\]-]{1,64})=(?!=|$)(.*)$/s.exec(text) ?? [];
  if (name === '' || secrecyOf(decoded(name), 'field') !== 'public')
    return hideValue(text, place, nameOfPlace, onSecret, decoded(text));
  return `${name}=${hideValue(value, 'field', decoded(name), onSecret, decoded(value))}`;
}

/** Hides a whole value, or only its secret parts if it is a URL or JSON. */
function hideInValue(text: string, place: Place, name: string, onSecret?: OnSecret, depth = 0): string {
  if (!isSecretName(name)) {
    if (webUrl.test(text)) return hideInUrl(text, onSecret);
    const json = /^\s*[[{]/.test(text) && depth < jsonDepthMax ? tryParseJson(text) : undefined;
    if (json !== undefined) {
      let isChanged = false;
      const shown = hideInJson(json, '', () => (isChanged = true), onSecret, depth);
      return isChanged ? JSON.stringify(shown) : text;
    }
  }
  return hideValue(text, place, name, onSecret);
}

function hideInJson(
  value: unknown,
  name: string,
  onChange: () => void,
  onSecret: OnSecret | undefined,
  depth: number,
): unknown {
  if (value === null || typeof value === 'boolean') return value;
  if (typeof value !== 'object') {
    const shown = hideInValue(String(value), 'field', name, onSecret, depth + 1);
    if (shown === String(value)) return value;
    onChange();
    return shown;
  }
  const keys = Array.isArray(value) ? [] : Object.keys(value);
  if (depth >= jsonDepthMax || keys.some((key) => hideValue(key, 'field', '', onSecret) !== key)) {
    onChange();
    return hidden;
  }
  // All that is within `"auth": {…}` belongs to that name.
  const inner = (item: unknown, key: string) => hideInJson(item, key, onChange, onSecret, depth + 1);
  return Array.isArray(value)
    ? value.map((item) => inner(item, name))
    : mapValues(value, (item, key) => inner(item, isSecretName(name) ? name : key));
}

function hideInBody(text: string, onSecret?: OnSecret): string {
  if (!form.test(text)) return hideInValue(text, 'text', '', onSecret);
  return text.replaceAll(/[^&]+/g, (pair) => hidePair(pair, 'field', '', onSecret));
}

/** `text` is the argument `args[at]`, and `args[0]` is the program. */
function hideInArgument(text: string, args: readonly string[], at: number, onSecret?: OnSecret): string {
  const password = passwordAt(args, at);
  if (password !== undefined && hideValue(password, 'credential', '', onSecret) !== password) return hidden;
  const name = at > 1 && /^[\w-]+$/.test(args[at - 1]!) ? args[at - 1]! : '';
  const [, option, value] = /^(--[a-z][\w-]*)=(.*)$/s.exec(text) ?? [];
  if (option !== undefined) return `${option}=${hideInValue(value!, 'argument', option, onSecret)}`;
  const [, header, content] = (!isSecretName(name) && /^([A-Z][A-Za-z-]*): (.*)$/s.exec(text)) || [];
  if (header !== undefined) return `${header}: ${hideInValue(content!, 'header', header, onSecret)}`;
  // `check_http -u` takes a URL without its host.
  if (!isSecretName(name) && /^\/\S*\?\S+$/.test(text))
    return hideInUrl(anyOrigin + text, onSecret).slice(anyOrigin.length);
  return hideInValue(text, 'argument', name, onSecret);
}

/** Copies the keys of a check, in any spelling, with `(hidden)` in place of what is not public. */
export function hideInCheck<Check extends object>(check: Check, onSecret?: OnSecret): Check {
  const entries = Object.entries(check).map(([key, value]) => [key, hideInSetting(key, value, onSecret)]);
  return Object.fromEntries(entries);
}

export function hideInSetting(key: string, value: unknown, onSecret?: OnSecret): unknown {
  const name = key.toLowerCase().replaceAll('_', '');
  if (value === null || value === '') return value;
  if (/^(?:http|proxy)$/.test(name)) return value === 'none' ? value : hideInUrl(String(value), onSecret);
  if (/^(?:token|send|snmp(?:community|\w+password))$/.test(name))
    return mapTexts(value, (text) => hideValue(text, 'credential', key, onSecret));
  if (name === 'body') return mapTexts(value, (text) => hideInBody(text, onSecret));
  if (name === 'script') return mapTexts(value, (text) => hideValue(text, 'text', '', onSecret));
  if (name === 'header' || name === 'env') {
    const place = name === 'env' ? 'variable' : 'header';
    return mapValues(value, (item, own) => mapTexts(item, (text) => hideInValue(text, place, own, onSecret)));
  }
  if (!/^(?:script)?args$/.test(name) || !Array.isArray(value)) return value;
  const args = value.map(String);
  return value.map((arg, at) =>
    at === 0 ? arg : mapTexts(arg, (text) => hideInArgument(text, args, at, onSecret)),
  );
}

/** Whether a secret is written out in the settings of this check. */
export function hasSecret(check: object): boolean {
  let isFound = false;
  hideInCheck(check, () => (isFound = true));
  return isFound;
}

/** Hides all texts, but keeps references and the shape, so that `rollcall apply` accepts an exported file. */
export function hideWhole(value: unknown): unknown {
  return mapTexts(value, (text) => hideValue(text, 'credential', ''), false);
}

/** YAML makes a number of an argument or a variable without quotes. It keeps that type unless it is hidden. */
function mapTexts(value: unknown, map: (text: string) => string, mapsNumbers = true): unknown {
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, map, mapsNumbers));
  if (typeof value !== 'string' && !(mapsNumbers && typeof value === 'number'))
    return mapValues(value, (item) => mapTexts(item, map, mapsNumbers));
  const shown = map(String(value));
  return shown === String(value) ? value : shown;
}

function mapValues(value: unknown, map: (item: unknown, key: string) => unknown): unknown {
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, map(item, key)]));
}
