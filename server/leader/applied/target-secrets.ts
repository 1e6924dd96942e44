/**
 * Hides the secrets of a stored target or fleet check, and puts them back when it is saved again. For an editor,
 * a secret is kept only while the same hosts send the same request. An operator may read the secret, so only a
 * mistake has to be prevented: it is kept while it goes to the same server or program.
 */
import { isDeepStrictEqual } from 'node:util';
import { matchEntries } from '../../../proto/encoding/match-entries.ts';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { checksOfTargetMax } from '../../../proto/schema/definitions/applied.ts';
import { type DefinitionProblem, problem } from '../../../proto/schema/definitions/problem.ts';
import { hidden } from '../../../proto/secrets/secrecy.ts';
import { hideInCheck, hideInSetting, hideWhole } from '../../../proto/secrets/shown.ts';
import { formatPath, type Path } from '../../../proto/wording/key-path.ts';
import { checksOf, classOf, entriesOf, entryOf, folded } from './editor-keys.ts';

/** The other assertions could search a response that repeats the secret. */
const neutralAssertions = ['status', 'latency', 'certificate_days'].map(folded);
const enterAgain = {
  editor:
    'needs its secret again: a stored secret is kept only while the request, the expected content and the checking hosts stay the same',
  operator:
    'needs its secret again: (hidden) keeps only what this cluster has stored for the same check and address. `rollcall export --with-secrets` prints the real values',
};

/** Copies a valid definition, with `(hidden)` in place of everything that can be a secret. */
export function hideSecrets(definition: object, isEditor = true): object {
  const [key, checks] = checksOf(definition);
  if (checks.length === 0) return hideInCheck(definition);
  return {
    ...definition,
    [key]: checks.map((check) => (isEditor ? hideFromEditor : hideFromOperator)(check)),
  };
}

/** Whether a valid definition has a value that `hideSecrets` would hide, and that is not hidden yet. */
export function hasVisibleSecret(definition: unknown): boolean {
  return checksOf(definition)[1]
    .flatMap(entriesOf)
    .some(([key, value]) => !isDeepStrictEqual(hideValue(key, value), value));
}

function hideFromOperator(check: unknown): object {
  return hideInCheck(Object(check));
}

function hideFromEditor(check: unknown): object {
  return Object.fromEntries(entriesOf(check).map(([key, value]) => [key, hideValue(key, value)]));
}

function hideValue(key: string, value: unknown): unknown {
  return classOf(key, value) === undefined ? hideWhole(value) : hideInSetting(key, value);
}

/** Hides the secrets in both versions of a definition. A mark for a changed secret would confirm a guess. */
export function hiddenChange<Change extends { before: string | null; after: string | null }>(
  change: Change,
  isEditor: boolean,
  marksChanges: boolean,
): Change {
  const [before, after] = [change.before, change.after].map((source) => source && JSON.parse(source));
  const [old, next] = [before, after].map((value) => value && hideSecrets(value, isEditor));
  const marked = marksChanges && before && after ? markChanged(next, before, after) : next;
  return { ...change, before: old && JSON.stringify(old), after: marked && JSON.stringify(marked) };
}

/** Writes `(hidden, changed)` where `after` differs from `before`, but looks the same when both are hidden. */
export function markChanged(shown: unknown, before: unknown, after: unknown): unknown {
  if (before === undefined || isDeepStrictEqual(before, after)) return shown;
  if (typeof shown === 'string') return markChangedParts(shown, String(before), String(after));
  const inner = (item: unknown, key: string | number) =>
    markChanged(item, Object(before)[key], Object(after)[key]);
  if (Array.isArray(shown))
    return Array.isArray(before) && Array.isArray(after)
      ? markChangedEntries(shown, before, after)
      : shown.map(inner);
  return isRecord(shown)
    ? Object.fromEntries(entriesOf(shown).map(([key, item]) => [key, inner(item, key)]))
    : shown;
}

/** If only the path of a URL or one field of a body has changed, its token has not. */
function markChangedParts(shown: string, before: string, after: string): string {
  const [parts, old, next] = [shown, before, after].map((text) => text.split(/([/?&#,])/));
  const isAligned = before !== after && parts!.length === old!.length && parts!.length === next!.length;
  const marked = parts!.map((part, at) =>
    isAligned && old![at] === next![at] ? part : part.replaceAll(hidden, '(hidden, changed)'),
  );
  return marked.join('');
}

/** Hidden texts all look alike, so one that is new or has moved needs the mark too. */
function markChangedEntries(
  shown: readonly unknown[],
  before: readonly unknown[],
  after: readonly unknown[],
): unknown[] {
  const matches = new Map(matchEntries(before, after).map((match) => [match.after, match]));
  return shown.map((item, at) => {
    const { before: from, isMoved } = matches.get(at) ?? {};
    const isNewHere = typeof item === 'string' && (from === undefined || isMoved);
    return markChanged(item, isNewHere ? null : before[from ?? -1], after[at]);
  });
}

/**
 * Replaces each `(hidden)` in `given`, which is not validated yet, with the value from the `stored` definition.
 * Returns an error for each value that cannot be kept. The result for a reviewer must not confirm a guess.
 */
export function keepSecrets(
  given: unknown,
  stored: unknown,
  isEditor = true,
  isFleetCheck = false,
  isReview = false,
): { value: unknown; errors: DefinitionProblem[] } {
  const [checksKey, checks] = isFleetCheck ? ['', [given]] : checksOf(given);
  const errors: DefinitionProblem[] = [];
  // The parser refuses a target with too many checks.
  if (checks.length > checksOfTargetMax || !checks.some((check) => hiddenKeysOf(check).length > 0))
    return { value: given, errors };
  const hasSameHosts = isDeepStrictEqual(entryOf(given, 'from')[1], entryOf(stored, 'from')[1]);
  const storedChecks = isFleetCheck ? [stored] : checksOf(stored)[1];
  const known = storedChecks.map((check) => ({ check, request: requestOf(hideFromEditor(check)) }));
  const filled = checks.map((check, at) => {
    const keys = hiddenKeysOf(check);
    if (keys.length === 0) return check;
    const request = requestOf(check);
    const same = known.filter((each) => hasSameHosts && isSameRequest(request, each.request, keys));
    const origin = same.length === 1 ? same[0] : same.find((each) => idOf(each.check) === idOf(check));
    const similar = isEditor ? undefined : storedChecks.find((each) => isSameCheck(each, check));
    const kept = keys.map((key) => {
      const secret = entryOf(origin?.check ?? similar, key)[1];
      const value = origin ? secret : fill(key, Object(check)[key], secret, !isReview);
      if (value === undefined || secret === undefined)
        errors.push(
          problem(isFleetCheck ? [key] : [checksKey, at, key], enterAgain[isEditor ? 'editor' : 'operator']),
        );
      return [key, value];
    });
    return Object.fromEntries([...entriesOf(check), ...kept]);
  });
  return { value: isFleetCheck ? filled[0] : { ...(given as object), [checksKey]: filled }, errors };
}

/** Only at `hiddenKeys`, which get their stored values, may the given request hide more than the shown one. */
function isSameRequest(
  given: Record<string, unknown>,
  shown: Record<string, unknown>,
  hiddenKeys: readonly string[],
): boolean {
  const covered = hiddenKeys.map(folded).filter((key) => covers(given[key], shown[key]));
  return isDeepStrictEqual(
    { ...given, ...Object.fromEntries(covered.map((key) => [key, shown[key]])) },
    shown,
  );
}

/**
 * Whether `given` is `value` with `(hidden)` for none, some or all of its parts. A file may hide what is no secret,
 * for example because an earlier release has exported it.
 */
function covers(given: unknown, value: unknown): boolean {
  if (typeof given === 'object' && given !== null) {
    const keys = Object.keys(given);
    return (
      typeof value === 'object' &&
      Array.isArray(given) === Array.isArray(value) &&
      keys.length === Object.keys(value ?? {}).length &&
      keys.every((key) => covers(Object(given)[key], Object(value)[key]))
    );
  }
  if (given === value || value === undefined || typeof value === 'object') return given === value;
  if (given === hidden) return true;
  // Within a URL, `(hidden)` stands for one segment or parameter, so that a shortened URL is noticed.
  const [parts, whole] = [given, value].map((text) => String(text).split(/([/?&#])/));
  const coversPart = (part: string, at: number) => {
    const [start = '', ...ends] = part.split(hidden);
    const other = whole![at]!;
    return (
      part === other ||
      (ends.length === 1 && other.startsWith(start) && other.slice(start.length).endsWith(ends[0]!))
    );
  };
  return parts!.length === whole!.length && parts!.every(coversPart);
}

/** Returns the value of a check's `key` with its secrets, or undefined if a hidden value is not where it was. */
function fill(key: string, given: unknown, stored: unknown, mayReadSecrets: boolean): unknown {
  const fillItem = (item: unknown, masked: unknown, shown: unknown, secret: unknown): unknown => {
    if (!hasHidden(item)) return item;
    if (covers(item, shown) || (mayReadSecrets && covers(item, secret))) return secret;
    if (folded(key) === 'http' && typeof item === 'string') return fillUrl(key, item, String(secret));
    const inner = (each: unknown, at: string | number) =>
      fillItem(each, Object(masked)[at], Object(shown)[at], Object(secret)[at]);
    if (Array.isArray(item) && Array.isArray(shown) && Array.isArray(masked)) {
      // An argument belongs to the option before it.
      const items = item.map((each, at) =>
        !hasHidden(each) || covers(masked[at - 1], shown[at - 1]) ? inner(each, at) : undefined,
      );
      if (items.includes(undefined)) return undefined;
      // After another word than before, a secret such as that of `--pin 1234` could be shown.
      const next = Object(hideInSetting(key, items));
      const isRevealed = item === given && item.some((each, at) => hasHidden(each) && next[at] !== shown[at]);
      return isRevealed ? undefined : items;
    }
    if (!isRecord(item) || !isRecord(shown)) return undefined;
    const entries = entriesOf(item).map(([name, each]) => [name, inner(each, name)]);
    return entries.some(([, each]) => each === undefined) ? undefined : Object.fromEntries(entries);
  };
  return fillItem(given, hideInSetting(key, given), hideInSetting(key, stored), stored);
}

/**
 * Fills a URL that has changed. Like a header, a parameter keeps its value under the same name. A hidden part of
 * the path has no name, so it needs the same path.
 */
function fillUrl(key: string, given: string, stored: string): string | undefined {
  const partsOf = (url: unknown) => String(url).split(/(?=[?&#])/);
  const [parts, secrets, shown] = [partsOf(given), partsOf(stored), partsOf(hideInSetting(key, stored))];
  if (secrets.length !== shown.length) return undefined;
  // A parameter may get another place, and so another separator.
  const bare = (part: string) => part.replace(/^[?&]/, '&');
  const filled = parts.map((part) => {
    if (!hasHidden(part)) return part;
    const [secret, ...others] = secrets.filter((_, at) => bare(shown[at]!) === bare(part));
    return secret === undefined || others.length > 0 ? undefined : part[0] + secret.slice(1);
  });
  if (filled.includes(undefined)) return undefined;
  const url = filled.join('');
  const next = partsOf(hideInSetting(key, url));
  return parts.every((part, at) => !hasHidden(part) || next[at] === part) ? url : undefined;
}

function isSameCheck(stored: unknown, given: unknown): boolean {
  const identityOf = (check: unknown) => [
    idOf(check),
    ...['http', 'proxy', 'snmp', 'tcp', 'udp'].map((key) =>
      String(entryOf(check, key)[1]).replace(/(?<=\/\/[^/?#]*)[/?#].*/s, ''),
    ),
    Object(entryOf(check, 'args')[1])[0],
  ];
  return isDeepStrictEqual(identityOf(hideFromOperator(stored)), identityOf(hideFromOperator(given)));
}

function hasHidden(value: unknown): boolean {
  return /\(hidden(?:, changed)?\)/.test(JSON.stringify(value));
}

function hiddenKeysOf(check: unknown): string[] {
  return entriesOf(check)
    .filter(([key, value]) => (classOf(key, value) ?? 'secret') === 'secret' && hasHidden(value))
    .map(([key]) => key);
}

/** Returns the paths of the values that a valid definition has written out, although they are hidden when shown. */
export function writtenSecrets(definition: object): string[] {
  const pathsIn = (value: unknown, shown: unknown, path: Path): string[] => {
    if (typeof value !== 'object' || value === null) return value === shown ? [] : [formatPath(path)];
    return Object.entries(value).flatMap(([key, item]) =>
      pathsIn(item, Object(shown)[key], [...path, Array.isArray(value) ? Number(key) : key]),
    );
  };
  return pathsIn(definition, hideSecrets(definition, false), []);
}

function idOf(check: unknown): unknown {
  return entryOf(check, 'id')[1] ?? entryOf(check, 'name')[1];
}

/** Returns the settings that decide what a check sends, where to, and what it reveals of the response. */
function requestOf(check: unknown): Record<string, unknown> {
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
