/** Compares an HTTP response to the `assert` key of a check. */

import { decodeHTML } from 'entities/decode';
import { isRecord, ownValue } from '../../proto/encoding/type-guards.ts';
import { matchesStars } from '../../proto/parse/glob.ts';
import { tryParseJson } from '../../proto/parse/try-parse-json.ts';
import type { CertificateFacts, HttpResponse } from '../../proto/runtime/check-host.ts';
import type { CheckCause } from '../../proto/schema/check-cause.ts';
import type { HttpAssertion, JsonExpectation } from '../../proto/schema/definitions.ts';
import { causeWith, findingAbout } from '../findings.ts';
import type { Metric } from '../perfdata.ts';
import { daysLeft, defaultWarningDays, needsCertificate, validityText } from './certificate-expiry.ts';
import { bodyText, headerText } from './http-text.ts';

/** Maximum number of characters of a header, body or JSON value that are quoted in the check's output. */
const shownLengthMax = 200;
const measuredMax = 16;
export const bodyAssertedBytesMax = 1_048_576;
export const tooLong = 'the body is longer than 1 MiB, and only its first MiB is checked';

export interface Failure {
  readonly status: 'warning' | 'critical';
  readonly text: string;
  /** See `CheckCause.findings`. Default: `content`. */
  readonly finding?: string;
  /** Set if the answer itself was right, as when it was slow or its certificate expires soon. */
  readonly isRightAnswer?: boolean;
}

/** A warning, because an unwanted text may be in the part of the body that was not read. */
export const uncheckedRest: Failure = { status: 'warning', text: tooLong, finding: 'too long' };

export interface TimedResponse {
  readonly response: HttpResponse;
  readonly latencyMs: number;
  /** Time of the response, Unix milliseconds. */
  readonly wallMs: number;
}

/** Returns all the ways in which the response fails the assertion, and adds the asserted numbers to `metrics`. */
export function assertResponse(
  assertion: HttpAssertion | null,
  timed: TimedResponse,
  metrics: Metric[] = [],
): Failure[] {
  if (assertion === null) return [];
  const { response, latencyMs, wallMs } = timed;
  return [
    ...answerFailures(assertion, response, metrics),
    ...latencyFailures(assertion, latencyMs),
    ...certificateFailures(assertion, response, wallMs),
  ];
}

/** Returns what is wrong with the status, the headers and the body. */
export function answerFailures(
  assertion: HttpAssertion | null,
  response: HttpResponse,
  metrics: Metric[] = [],
): Failure[] {
  if (assertion === null) return [];
  const { bodyError } = response;
  return [
    ...statusFailures(assertion, response),
    ...headerFailures(assertion, response),
    ...(bodyError && needsBody(assertion)
      ? [incompleteBody(bodyError)]
      : [
          ...bodyFailures(assertion, response),
          ...wholeBodyFailures(assertion, response),
          ...jsonFailures(assertion, response, metrics),
        ]),
  ];
}

/** Returns the cause of a result that is not passing, from the status of its response and the failed assertions. */
export function causeOfResponse(
  httpStatus: number,
  failures: readonly Pick<Failure, 'finding' | 'isRightAnswer'>[],
): CheckCause {
  const isRight = failures.length > 0 && httpStatus < 500 && failures.every((each) => each.isRightAnswer);
  const findings = failures.map(({ finding = 'content' }) => finding);
  if (httpStatus < 200 || httpStatus > 299) findings.push('status');
  return causeWith(findings, isRight ? 'poor-answer' : 'wrong-answer');
}

export function incompleteBody({ message }: Error): Failure {
  return failure(`the body is incomplete: ${message}`);
}

export function needsBody(assertion: HttpAssertion | null): boolean {
  if (assertion === null) return false;
  if (assertion.bodyExpressions !== undefined) return true;
  const { json, bodyContains, bodyLacks, bodyIsOneOf, bodyIsNoneOf, bodyPatterns } = assertion;
  return [json, bodyContains, bodyLacks, bodyIsOneOf, bodyIsNoneOf, bodyPatterns].some(
    ({ length }) => length > 0,
  );
}

function failure(text: string): Failure {
  return { status: 'critical', text };
}

function statusFailures({ statuses }: HttpAssertion, { status }: HttpResponse): Failure[] {
  if (statuses === null || statuses.some(({ from, to }) => status >= from && status <= to)) return [];
  const expected = statuses.map(({ from, to }) => (from === to ? `${from}` : `${from}-${to}`)).join(', ');
  return [failure(`status is ${status}, expected ${expected}`)];
}

function headerFailures({ headers }: HttpAssertion, response: HttpResponse): Failure[] {
  return headers.flatMap(({ name, pattern }) => {
    const received = ownValue(response.headers, name);
    if (received === undefined) return [failure(`header ${name} is missing`)];
    const value = headerText(received);
    // Compare case-insensitively, because case does not matter in most header values.
    return matchesStars(pattern.toLowerCase(), value.toLowerCase())
      ? []
      : [failure(`header ${name} is "${truncate(value)}", expected "${pattern}"`)];
  });
}

function bodyFailures({ bodyContains, bodyLacks }: HttpAssertion, response: HttpResponse): Failure[] {
  if (bodyContains.length + bodyLacks.length === 0) return [];
  const body = bodyText(response);
  // People copy the text from a browser, which shows `&amp;` as `&`.
  const forms = [body, compactJson(body) ?? decodeHTML(body)];
  // It also shows a line break or `&nbsp;` as one space.
  const hasSpace = [...bodyContains, ...bodyLacks].some((text) => text.includes(' '));
  if (hasSpace && /html/i.test(response.headers['content-type'] ?? ''))
    forms.push(forms[1]!.replace(/\s{2,}|[^\S ]/g, ' '));
  const contains = (text: string) => forms.some((form) => form.includes(text));
  const caseHint = (text: string) =>
    forms.some((form) => form.toLowerCase().includes(text.toLowerCase()))
      ? ' (upper and lower case differ)'
      : '';
  const isTooLong = response.body.length > bodyAssertedBytesMax;
  const missing = bodyContains.filter((text) => !contains(text));
  const unwanted = bodyLacks.filter(contains);
  return [
    ...missing.map((text) =>
      failure(`body lacks "${text}"${caseHint(text)}${isTooLong ? `; ${tooLong}` : ''}`),
    ),
    ...unwanted.map((text) => failure(`body contains "${text}"`)),
    ...(isTooLong && bodyLacks.length > 0 ? [uncheckedRest] : []),
  ];
}

/**
 * Rewrites JSON without the spaces and escapes that differ between servers: `{"city": "K\u00f6ln"}` becomes
 * `{"city":"Köln"}`. Returns null for any other body, and for JSON that is nested too deeply to be written.
 */
function compactJson(body: string): string | null {
  // A failed parse is expensive, because V8 looks for the line of the error in the whole page.
  if (!/^\s*[[{"]/.test(body)) return null;
  try {
    return JSON.stringify(JSON.parse(body));
  } catch {
    return null;
  }
}

function wholeBodyFailures(assertion: HttpAssertion, response: HttpResponse): Failure[] {
  const { bodyIsOneOf, bodyIsNoneOf, bodyPatterns } = assertion;
  if (bodyIsOneOf.length + bodyIsNoneOf.length + bodyPatterns.length === 0) return [];
  const body = bodyText(response).trim();
  const isTooLong = response.body.length > bodyAssertedBytesMax;
  const is = `body is ${truncate(JSON.stringify(body))}`;
  const texts: string[] = [];
  if (bodyIsOneOf.length > 0 && (isTooLong || !bodyIsOneOf.includes(body))) {
    texts.push(`${is}, expected ${alternatives(bodyIsOneOf)}`);
  }
  if (bodyIsNoneOf.includes(body)) texts.push(`${is}, expected another one`);
  for (const pattern of bodyPatterns) {
    // The end of an overlong body was not read, so only a pattern that ends with `*` can match it.
    const isMatch = matchesStars(pattern, body) && (!isTooLong || pattern.endsWith('*'));
    if (!isMatch) texts.push(`body does not match "${pattern}"`);
  }
  return texts.map((text) => failure(isTooLong ? `${text}; ${tooLong}` : text));
}

function alternatives(values: readonly unknown[]): string {
  return values.map((value) => JSON.stringify(value)).join(' or ');
}

function jsonFailures({ json }: HttpAssertion, response: HttpResponse, metrics: Metric[]): Failure[] {
  if (json.length === 0) return [];
  if (response.body.length > bodyAssertedBytesMax) return [failure(tooLong)];
  const root = tryParseJson(bodyText(response));
  if (root === undefined) return [failure('body is not JSON')];
  return json.flatMap((expected) => {
    let found: Found[] = [['$', root]];
    // An API that answers with either a list or `{"error": …}` may well have that key in the items of the list.
    const entersLists = expected.exists !== false;
    for (const [at, key] of expected.path.entries()) {
      const next = found.map((each) => valuesUnder(each, key, entersLists));
      // After a `*`, a component that reports only an error must not pass because the others have the key.
      const lacking =
        key !== null &&
        expected.path.slice(0, at).includes(null) &&
        found.find((_, n) => next[n]!.length === 0);
      if (lacking && compareMissing(expected))
        return [failure(`${truncate(`${lacking[0]}.${key}`)} is missing`)];
      found = next.flat();
    }
    const missing = found.length === 0 && compareMissing(expected);
    if (missing) return [failure(`${expected.text} ${missing}`)];
    measure(expected, found, metrics);
    for (const [status, wanted] of [
      ['critical', expected],
      ['warning', expected.warning ?? {}],
    ] as const)
      for (const [place, value] of found) {
        const difference = compareJson(wanted, value);
        if (difference !== null)
          return [
            {
              status,
              text: `${expected.path.includes(null) ? truncate(place) : expected.text} ${difference}`,
              finding: findingAbout('value', place, truncate(JSON.stringify(value))),
            },
          ];
      }
    return [];
  });
}

type Found = readonly [path: string, value: unknown];

/** Follows one step of a path. With `entersLists`, a name after a list means that key in each item that has it. */
function valuesUnder([path, value]: Found, key: string | number | null, entersLists: boolean): Found[] {
  if (typeof value === 'string' && key === 'length') return [[`${path}.length`, [...value].length]];
  if (typeof value !== 'object' || value === null) return [];
  const under = (name: string | number): Found => [
    Array.isArray(value) && name !== 'length' ? `${path}[${name}]` : `${path}.${name}`,
    Object(value)[name],
  ];
  if (key === null) return Object.keys(value).map(under);
  if (Object.hasOwn(value, key)) return [under(key)];
  if (key === 'length') return [[`${path}.length`, Object.keys(value).length]];
  if (!entersLists || !Array.isArray(value) || typeof key === 'number') return [];
  return value.flatMap((item, at): Found[] =>
    isRecord(item) && Object.hasOwn(item, key) ? [[`${path}[${at}].${key}`, item[key]]] : [],
  );
}

/** Adds the numbers that have a limit to `metrics`, each named by its path. */
function measure(expected: JsonExpectation, found: readonly Found[], metrics: Metric[]): void {
  const [warning = '', critical = ''] = [expected.warning ?? {}, expected].map(
    ({ above, below, min = above, max = below }) =>
      (min ?? max) === undefined ? '' : `${min ?? '~'}:${max ?? ''}`,
  );
  if (warning + critical === '' && typeof expected.equals !== 'number') return;
  for (const [path, given] of found.slice(0, measuredMax - metrics.length)) {
    const [name, value] = [truncate(path), numberOf(given)];
    if (Number.isFinite(value) && !metrics.some((each) => each.name === name))
      metrics.push({ name, value, unit: '', warning, critical, min: null, max: null });
  }
}

/** Many APIs put large and decimal numbers in strings. Returns NaN for any other value. */
function numberOf(value: unknown): number {
  return typeof value === 'number' || (typeof value === 'string' && /^-?\d+(?:\.\d+)?$/.test(value))
    ? Number(value)
    : Number.NaN;
}

/** Returns null if the expectation allows its value to be missing. */
export function compareMissing({ path, text, exists, noneOf, ...others }: JsonExpectation): string | null {
  const isOptional =
    exists === false || (!exists && noneOf !== undefined && Object.keys(others).length === 0);
  return isOptional ? null : 'is missing';
}

function compareJson(expected: Partial<JsonExpectation>, value: unknown): string | null {
  const { equals, not, oneOf, noneOf, pattern, exists } = expected;
  const is = `is ${truncate(JSON.stringify(value))}`;
  if (equals !== undefined && value !== equals) return `${is}, expected ${JSON.stringify(equals)}`;
  if (oneOf?.every((allowed) => value !== allowed)) return `${is}, expected ${alternatives(oneOf)}`;
  if (value === not || noneOf?.some((forbidden) => value === forbidden))
    return `${is}, expected another value`;
  if (exists === (value === null)) return `${is}, expected ${exists ? 'a value' : 'no value'}`;
  if (
    pattern !== undefined &&
    !matchesStars(pattern, typeof value === 'string' ? value : JSON.stringify(value))
  ) {
    return `${is}, expected "${pattern}"`;
  }
  const range = missedRange(expected, value);
  return range === null ? null : `${is}, expected ${range}`;
}

function missedRange({ min, max, above, below }: Partial<JsonExpectation>, value: unknown): string | null {
  if ((min ?? max ?? above ?? below) === undefined) return null;
  const number = numberOf(value);
  if (Number.isNaN(number)) return 'a number';
  if (min !== undefined && number < min) return `at least ${min}`;
  if (above !== undefined && number <= above) return `more than ${above}`;
  if (below !== undefined && number >= below) return `less than ${below}`;
  return max !== undefined && number > max ? `at most ${max}` : null;
}

function latencyFailures({ warningMs, criticalMs }: HttpAssertion, latencyMs: number): Failure[] {
  const isCritical = criticalMs !== null && latencyMs >= criticalMs;
  if (!isCritical && (warningMs === null || latencyMs < warningMs)) return [];
  const text = `the response took ${Math.round(latencyMs)} ms`;
  return [{ status: isCritical ? 'critical' : 'warning', text, finding: 'slow', isRightAnswer: true }];
}

function certificateFailures(
  assertion: HttpAssertion,
  { certificate }: HttpResponse,
  wallMs: number,
): Failure[] {
  if (!needsCertificate(assertion)) return [];
  const { certificateWarningDays, certificateCriticalDays } = assertion;
  if (certificate === null) return [failure('there is no certificate')];
  const days = daysLeft(certificate, wallMs);
  if (certificateCriticalDays !== null && days <= certificateCriticalDays)
    return [{ ...expiryWarning(certificate, wallMs), status: 'critical' }];
  const isWarning = certificateWarningDays !== null && days <= certificateWarningDays;
  return isWarning ? [expiryWarning(certificate, wallMs)] : [];
}

/**
 * Applies the default warning of `tls` to the certificate of the URL and to that of each redirect. Each has its
 * own lifetime, so the one that expires first need not be the one whose renewal has failed. `except` is as in
 * `HttpSpec.watchesCertificates`.
 */
export function expiryWarnings(
  url: string,
  except: readonly string[],
  { response, wallMs }: TimedResponse,
): Failure[] {
  const { certificate, certificates = certificate === null ? [] : [certificate] } = response;
  const warnings = certificates
    .filter((each) => daysLeft(each, wallMs) <= defaultWarningDays(each))
    .filter(({ host = new URL(url).host }) => !except.includes(host))
    .map((each) => expiryWarning(each, wallMs));
  return [...new Map(warnings.map((each) => [each.text, each])).values()];
}

function expiryWarning(certificate: CertificateFacts, wallMs: number): Failure {
  const owner = certificate.isAuthority ? ` of the authority ${certificate.subject}` : '';
  const place = certificate.host === undefined ? '' : ` at ${certificate.host}`;
  const days = daysLeft(certificate, wallMs);
  return {
    status: 'warning',
    text: `the certificate${owner}${place} ${validityText(days)}`,
    finding: findingAbout('certificate', certificate.isAuthority, certificate.host, days < 0),
    isRightAnswer: days >= 0,
  };
}

function truncate(text: string): string {
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text;
}
