/** Compares an HTTP response to `assert.body_regex`, `assert.body_not_regex` and `assert.url`. */
import { matchesStars } from '../../proto/parse/glob.ts';
import type { HttpResponse } from '../../proto/runtime/check-host.ts';
import type { HttpAssertion } from '../../proto/schema/definitions.ts';
import { matchesExpression } from '../expression-matcher.ts';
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
  if (url !== undefined && !(await matchesUrl(url, last.href, timeoutMs)))
    fail(`URL is ${last.shown}, expected "${url.pattern}"`);
  // An incomplete body is a failure of its own.
  if (bodyExpressions === undefined || response.bodyError) return failures;
  const body = bodyText(response);
  const isTooLong = response.body.length > bodyAssertedBytesMax;
  for (const expression of bodyExpressions.wanted)
    if (!(await matchesExpression(expression, body, timeoutMs)))
      fail(`body does not match "${expression}"${isTooLong ? `; ${tooLong}` : ''}`);
  for (const expression of bodyExpressions.unwanted)
    if (await matchesExpression(expression, body, timeoutMs)) fail(`body matches "${expression}"`);
  if (isTooLong && bodyExpressions.unwanted.length > 0 && bodyLacks.length === 0)
    failures.push(uncheckedRest);
  return failures;
}

/** Compares the URL as a browser shows it: without a password, and without the parameter of `cache_bust`. */
async function matchesUrl(
  { pattern, isExpression }: NonNullable<HttpAssertion['url']>,
  href: string,
  timeoutMs: number,
): Promise<boolean> {
  const { origin, pathname, search } = new URL(href);
  const rest = pathname + search.replace(/[?&]rollcall_cache_bust=[\d-]+$/, '');
  if (isExpression) return matchesExpression(pattern, origin + rest, timeoutMs);
  return matchesStars(pattern, origin + rest) || (rest === '/' && matchesStars(pattern, origin));
}
