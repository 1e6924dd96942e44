/**
 * Hides the secrets of a stored target, and puts them back when the target is saved again. A secret is kept
 * only while the same hosts send the same request.
 *
 * Values are hidden by their place, and never by searching for the secret. Otherwise an editor could write
 * guesses into the notes, and see which of them is hidden.
 */
import { isDeepStrictEqual } from 'node:util';
import { checksOfTargetMax } from '../../../proto/schema/definitions/applied.ts';
import { type DefinitionProblem, problem } from '../../../proto/schema/definitions/problem.ts';
import { credentialsIn, hasUnencodedPassword, isPublicHeader } from '../../../proto/secrets/secrets.ts';
import { checksOf, classOf, entriesOf, entryOf, folded } from './editor-keys.ts';

const hidden = '(hidden)';
/** The other assertions could search a response that repeats the secret. */
const neutralAssertions = ['status', 'latency', 'certificate_days'].map(folded);
const enterAgain =
  'needs its secret again: a stored secret is kept only while the request, the expected content and the checking hosts stay the same';

/** Copies a valid target or cron job, with `(hidden)` in place of everything that can be a secret. */
export function hideSecrets(definition: object): object {
  const [key, checks] = checksOf(definition);
  return checks.length === 0 ? definition : { ...definition, [key]: checks.map(hideInCheck) };
}

/** Whether a valid definition has a value that `hideSecrets` would hide, and that is not hidden yet. */
export function hasVisibleSecret(definition: unknown): boolean {
  return checksOf(definition)[1]
    .flatMap(entriesOf)
    .some(([key, value]) => !isDeepStrictEqual(hideValue(key, value), value));
}

function hideInCheck(check: unknown): object {
  return Object.fromEntries(entriesOf(check).map(([key, value]) => [key, hideValue(key, value)]));
}

function canBeSecret(key: string, value: unknown): boolean {
  return value !== '' && (classOf(key, value) ?? 'secret') === 'secret';
}

function hideValue(key: string, value: unknown): unknown {
  if (!canBeSecret(key, value)) return value;
  if (folded(key) === 'http') return hideInUrl(String(value));
  if (folded(key) !== 'header') return hideWhole(value);
  return Object.fromEntries(
    entriesOf(value).map(([name, values]) => [name, isPublicHeader(name) ? values : hideInHeader(values)]),
  );
}

/** The word `Basic` stays, so that the form can show the header as a user and a password. */
function hideInHeader(values: unknown): unknown {
  if (Array.isArray(values)) return values.map(hideInHeader);
  return /^Basic /.test(String(values)) ? `Basic ${hidden}` : hideWhole(values);
}

/** Keeps the shape of the value, so that `rollcall apply` accepts an exported file. */
function hideWhole(value: unknown): unknown {
  if (typeof value === 'string') return hidden;
  if (Array.isArray(value)) return value.map(hideWhole);
  if (typeof value !== 'object') return value;
  return Object.fromEntries(entriesOf(value).map(([key, item]) => [key, hideWhole(item)]));
}

/** The rest of the URL is no secret, because every viewer sees it in the output of the check. */
export function hideInUrl(text: string): string {
  if (!URL.canParse(text)) return hidden;
  const url = new URL(text);
  if (url.password !== '' && hasUnencodedPassword(text))
    return hideInUrl(`${url.protocol}//${hidden}${text.slice(text.lastIndexOf('@'))}`);
  const { href } = url;
  if (url.username !== '' || url.password !== '') [url.username, url.password] = [hidden, ''];
  url.search = url.search.replace(/[^&]+/g, (pair) =>
    credentialsIn(new URLSearchParams(pair)).length === 0 ? pair : `${pair.split('=')[0]}=${hidden}`,
  );
  return url.href === href ? text : url.href;
}

/**
 * Replaces each `(hidden)` in `given`, which is not validated yet, with the value from the `stored` target.
 * Returns an error for each value that cannot be kept.
 */
export function keepSecrets(
  given: unknown,
  stored: unknown,
): { value: unknown; errors: DefinitionProblem[] } {
  const [checksKey, checks] = checksOf(given);
  const errors: DefinitionProblem[] = [];
  // The parser refuses a target with too many checks.
  if (checks.length > checksOfTargetMax || !checks.some((check) => hiddenKeysOf(check).length > 0))
    return { value: given, errors };
  const hasSameHosts = isDeepStrictEqual(entryOf(given, 'from')[1], entryOf(stored, 'from')[1]);
  const known = checksOf(stored)[1].map((check) => ({ check, request: requestOf(hideInCheck(check)) }));
  const filled = checks.map((check, at) => {
    const keys = hiddenKeysOf(check);
    if (keys.length === 0) return check;
    const request = requestOf(check);
    const same = known.filter((each) => hasSameHosts && isDeepStrictEqual(each.request, request));
    const origin = same.length === 1 ? same[0] : same.find((each) => idOf(each.check) === idOf(check));
    if (origin === undefined) errors.push(...keys.map((key) => problem([checksKey, at, key], enterAgain)));
    const kept = keys.map((key) => [key, entryOf(origin?.check, key)[1]]);
    return Object.fromEntries([...entriesOf(check), ...kept]);
  });
  return { value: { ...(given as object), [checksKey]: filled }, errors };
}

function hiddenKeysOf(check: unknown): string[] {
  return entriesOf(check)
    .filter(([key, value]) => canBeSecret(key, value) && JSON.stringify(value).includes(hidden))
    .map(([key]) => key);
}

function idOf(check: unknown): unknown {
  return entryOf(check, 'id')[1] ?? entryOf(check, 'name')[1];
}

/** Returns the settings that decide what a check sends, where to, and what it reveals of the response. */
function requestOf(check: unknown): object {
  const entries = entriesOf(check).flatMap(([key, value]): Array<[string, unknown]> => {
    if (classOf(key, value) === 'neutral') return [];
    if (folded(key) !== 'assert') return [[folded(key), value]];
    const ofContent = entriesOf(value).filter(([name]) => !neutralAssertions.includes(folded(name)));
    return ofContent.length === 0 ? [] : [['assert', Object.fromEntries(ofContent)]];
  });
  return Object.fromEntries(entries);
}

/** Whether two valid targets make the same hosts send the same requests. */
export function hasSameRequests(one: unknown, other: unknown): boolean {
  const requestsOf = (target: unknown) => [entryOf(target, 'from')[1], checksOf(target)[1].map(requestOf)];
  return isDeepStrictEqual(requestsOf(one), requestsOf(other));
}
