/** Compares an HTTP response to the `assert` key of a check. */
import type { HttpResponse } from '../../proto/check-host.ts';
import type { HttpAssertion, JsonExpectation } from '../../proto/schema/definitions.ts';
import { textOf } from '../output-buffer.ts';

const dayMs = 86_400_000;
/** Longer values are truncated in the output. */
const shownLengthMax = 200;
export const bodyAssertedBytesMax = 1_048_576;
const tooLong = 'the body is longer than 1 MiB, and only its first MiB is checked';

export interface Failure {
  readonly status: 'warning' | 'critical';
  readonly text: string;
}

export interface TimedResponse {
  readonly response: HttpResponse;
  readonly latencyMs: number;
  /** Time of the response, Unix milliseconds. */
  readonly wallMs: number;
}

/** Everything in which the response differs from the assertion. */
export function assertResponse(assertion: HttpAssertion | null, timed: TimedResponse): Failure[] {
  if (assertion === null) return [];
  const { response, latencyMs, wallMs } = timed;
  const { bodyError } = response;
  return [
    ...statusFailures(assertion, response),
    ...headerFailures(assertion, response),
    ...(bodyError && needsBody(assertion)
      ? [failure(`the body is incomplete: ${bodyError.message}`)]
      : [...bodyFailures(assertion, response), ...jsonFailures(assertion, response)]),
    ...latencyFailures(assertion, latencyMs),
    ...certificateFailures(assertion, response, wallMs),
  ];
}

export function needsBody(assertion: HttpAssertion | null): boolean {
  if (assertion === null) return false;
  return assertion.json.length + assertion.bodyContains.length + assertion.bodyLacks.length > 0;
}

export function needsCertificate(assertion: HttpAssertion | null): boolean {
  return (assertion?.certificateWarningDays ?? assertion?.certificateCriticalDays ?? null) !== null;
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
    const value = response.headers[name];
    if (value === undefined) return [failure(`header ${name} is missing`)];
    return matches(pattern, value)
      ? []
      : [failure(`header ${name} is "${truncate(value)}", expected "${pattern}"`)];
  });
}

/** `*` matches any text. Upper and lower case are equal, as in most headers. */
function matches(pattern: string, value: string): boolean {
  const literals = pattern.toLowerCase().split('*');
  const text = value.toLowerCase();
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

function bodyFailures({ bodyContains, bodyLacks }: HttpAssertion, response: HttpResponse): Failure[] {
  if (bodyContains.length + bodyLacks.length === 0) return [];
  const body = textOf(response.body);
  const isTooLong = response.body.length > bodyAssertedBytesMax;
  const missing = bodyContains.filter((text) => !body.includes(text));
  const unwanted = bodyLacks.filter((text) => body.includes(text));
  return [
    ...missing.map((text) => failure(`body lacks "${text}"${isTooLong ? `; ${tooLong}` : ''}`)),
    ...unwanted.map((text) => failure(`body contains "${text}"`)),
    // The unwanted text may be in the part that is not checked.
    ...(isTooLong && bodyLacks.length > 0 ? [{ status: 'warning', text: tooLong } as const] : []),
  ];
}

function jsonFailures({ json }: HttpAssertion, response: HttpResponse): Failure[] {
  if (json.length === 0) return [];
  if (response.body.length > bodyAssertedBytesMax) return [failure(tooLong)];
  let root: unknown;
  try {
    root = JSON.parse(textOf(response.body));
  } catch {
    return [failure('body is not JSON')];
  }
  return json.flatMap((expected) => {
    const value = valueAt(root, expected.path);
    const difference = value === undefined ? 'is missing' : compareJson(expected, value);
    return difference === null ? [] : [failure(`${expected.text} ${difference}`)];
  });
}

function valueAt(root: unknown, path: JsonExpectation['path']): unknown {
  let value = root;
  for (const key of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return undefined;
    value = (value as Record<string | number, unknown>)[key];
  }
  return value;
}

function compareJson({ equals, not, min, max }: JsonExpectation, value: unknown): string | null {
  const is = `is ${truncate(JSON.stringify(value))}`;
  if (equals !== undefined && value !== equals) return `${is}, expected ${JSON.stringify(equals)}`;
  if (not !== undefined && value === not) return `${is}, expected another value`;
  if (min === undefined && max === undefined) return null;
  if (typeof value !== 'number') return `${is}, expected a number`;
  if (min !== undefined && value < min) return `${is}, expected at least ${min}`;
  return max !== undefined && value > max ? `${is}, expected at most ${max}` : null;
}

function latencyFailures({ warningMs, criticalMs }: HttpAssertion, latencyMs: number): Failure[] {
  const text = `the response took ${Math.round(latencyMs)} ms`;
  if (criticalMs !== null && latencyMs >= criticalMs) return [failure(text)];
  return warningMs !== null && latencyMs >= warningMs ? [{ status: 'warning', text }] : [];
}

function certificateFailures(
  assertion: HttpAssertion,
  { certificate }: HttpResponse,
  wallMs: number,
): Failure[] {
  if (!needsCertificate(assertion)) return [];
  const { certificateWarningDays, certificateCriticalDays } = assertion;
  if (certificate === null) return [failure('there is no certificate')];
  const days = (certificate.validToMs - wallMs) / dayMs;
  const owner = certificate.isAuthority ? ` of the authority ${certificate.subject}` : '';
  const text = `the certificate${owner} is valid for ${Math.floor(days)} more days`;
  if (certificateCriticalDays !== null && days <= certificateCriticalDays) return [failure(text)];
  const isWarning = certificateWarningDays !== null && days <= certificateWarningDays;
  return isWarning ? [{ status: 'warning', text }] : [];
}

function truncate(text: string): string {
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text;
}
