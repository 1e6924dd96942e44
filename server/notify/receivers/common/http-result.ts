/** What an HTTP answer means for a notification. */
import { tryParseJson } from '../../../../proto/text/try-parse-json.ts';
import type { DeliveryResult } from '../../notification.ts';
import type { ReceiverResponse } from '../host.ts';

export interface Answer extends ReceiverResponse {
  /** The beginning of the body for people: one line, without secrets. */
  excerpt(): string;
}

/** A longer `Retry-After` would hold back an alert for too long. */
export const retryAfterMsMax = 900_000;

/**
 * Only errors about the content are final. All others, such as a wrong token, end when an operator corrects the configuration or the
 * other side, and the notification is still needed then.
 */
export function resultOf({ status, headers, excerpt }: Answer, nowWallMs: number): DeliveryResult {
  if (status >= 200 && status < 300) return { kind: 'delivered', detail: `HTTP ${status}` };
  if (status >= 300 && status < 400) {
    const reason = `HTTP ${status}: redirected${targetOf(headers.location)}, which is not followed; set the final URL`;
    return { kind: 'retry', reason };
  }
  if (status === 413) {
    return { kind: 'rejected', reason: 'HTTP 413: the message is too large, also after it was shortened' };
  }
  const text = excerpt();
  const reason = text === '' ? `HTTP ${status}` : `HTTP ${status}: ${text}`;
  if (status === 400 || status === 422) return { kind: 'rejected', reason };
  const afterMs = retryAfterMs(headers['retry-after'], nowWallMs);
  return {
    kind: 'retry',
    reason,
    ...(afterMs !== null && { afterMs }),
    ...(status === 401 && { unauthorized: true }),
    ...(status === 429 && { rateLimited: true }),
  };
}

/** The fields of an answer in JSON; none for any other answer. */
export function fieldsOf({ body }: Answer): Readonly<Record<string, unknown>> {
  const value = tryParseJson(body);
  return typeof value === 'object' ? { ...value } : {};
}

export function isPage({ body }: Answer): boolean {
  return body.trimStart().startsWith('<');
}

/** In the errors of chat servers and the pages of proxies. */
const failureWords =
  /error|fail|invalid|denied|not.found|no_|unavailable|maintenance|(?:log|sign).?(?:in|on)\b|password/i;

/**
 * For status 2xx without the expected confirmation, such as `"ok"`. Only an answer that names a failure is retried: after any other one,
 * each attempt may add a copy.
 */
export function unconfirmed(
  answer: Answer,
  expected: string,
): Exclude<DeliveryResult, { kind: 'delivered' }> {
  const fields = fieldsOf(answer);
  const { ok, success, result, status, error } = fields;
  const hasFailed =
    Object.keys(fields).length === 0
      ? failureWords.test(answer.body)
      : Boolean(error) || [ok, success, result, status].some((value) => value === false || value === 'error');
  const reason = `HTTP ${answer.status}, but the answer is not ${expected}: ${answer.excerpt()}`;
  return { kind: hasFailed ? 'retry' : 'rejected', reason };
}

/** Without the path, which may contain a token. */
function targetOf(location = ''): string {
  return URL.canParse(location) ? ` to ${new URL(location).origin}` : '';
}

/** The header has seconds, of Discord also with fractions, or a date. */
function retryAfterMs(value: string | undefined, nowWallMs: number): number | null {
  if (value === undefined) return null;
  const ms = /^\s*\d+(?:\.\d+)?\s*$/.test(value) ? Number(value) * 1_000 : Date.parse(value) - nowWallMs;
  return Number.isNaN(ms) ? null : Math.min(Math.max(0, ms), retryAfterMsMax);
}
