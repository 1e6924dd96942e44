/** Compares an HTTP response to `assert.body_regex`, `assert.body_not_regex` and `assert.url`. */
import { matchesStars } from '../../proto/parse/glob.ts';
import type { HttpResponse } from '../../proto/runtime/check-host.ts';
import type { HttpAssertion } from '../../proto/schema/definitions.ts';
import { matchesExpression, matchesLines } from '../expression-matcher.ts';
import { bodyAssertedBytesMax, type Failure, tooLong, uncheckedRest } from './http-assertion.ts';
import { bodyText } from './http-text.ts';

export interface LastUrl {
  readonly href: string;
  /** The URL without what may be secret. */
  readonly shown: string;
}

export async function expressionFailures(
  { bodyExpressions, url, bodyLacks }: HttpAssertion,
  response: HttpResponse,
  last: LastUrl,
  timeoutMs: number,
): Promise<Failure[]> {
  const failures: Failure[] = [];
  const fail = (text: string) => failures.push({ status: 'critical', text });
  const wrongUrl = url && (await urlFailure(url, last, timeoutMs));
  if (wrongUrl) fail(wrongUrl);
  // An incomplete body is a failure of its own.
  if (bodyExpressions === undefined || response.bodyError) return failures;
  const body = bodyText(response);
  const isTooLong = response.body.length > bodyAssertedBytesMax;
  for (const expression of bodyExpressions.wanted)
    if (!(await matchesLines(expression, body, timeoutMs)))
      fail(`body does not match "${expression}"${isTooLong ? `; ${tooLong}` : ''}`);
  for (const expression of bodyExpressions.unwanted)
    if (await matchesLines(expression, body, timeoutMs)) fail(`body matches "${expression}"`);
  if (isTooLong && bodyExpressions.unwanted.length > 0 && bodyLacks.length === 0)
    failures.push(uncheckedRest);
  return failures;
}

/** Compares the URL as a browser shows it: without a password, and without the parameter of `cache_bust`. */
async function urlFailure(
  { pattern, isExpression }: NonNullable<HttpAssertion['url']>,
  { href, shown }: LastUrl,
  timeoutMs: number,
): Promise<string | null> {
  const { origin, pathname, search } = new URL(href);
  const query = search.replace(/[?&]rollcall_cache_bust=[\d-]+$/, '');
  // `/app` must not match the `//app` of `https://app.example/login`.
  const start = /^\^?\/(?!\/)/.test(pattern) ? '' : origin;
  const matches = (rest: string) =>
    isExpression ? matchesExpression(pattern, start + rest, timeoutMs) : matchesWhole(pattern, origin, rest);
  const text = `URL is ${shown}${query && ' with a query'}, expected "${pattern}"`;
  if (!(await matches(pathname + query))) return text;
  // A login page has the wanted URL in its query, as in `/login?next=/cart`.
  const isAboutQuery = isExpression ? /=|\\\?|\[\?/.test(pattern) : /[=?]/.test(pattern);
  if (query === '' || isAboutQuery || (await matches(pathname))) return null;
  return `${text} before the query`;
}

function matchesWhole(pattern: string, origin: string, rest: string): boolean {
  // A URL has several spellings, such as with `:443` or with letters that are not percent-encoded.
  const spellings = [pattern, URL.parse(pattern)?.href ?? pattern];
  return spellings.some(
    (each) => matchesStars(each, origin + rest) || (rest === '/' && matchesStars(each, origin)),
  );
}
