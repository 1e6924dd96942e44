/**
 * Decides from an HTTP response whether a notification was delivered, should be retried, or was rejected for
 * good.
 */
import { tryParseJson } from '../../../../../proto/parse/try-parse-json.ts';
import type { DeliveryResult } from '../../../notification.ts';
import type { ReceiverResponse } from '../host.ts';

export interface Answer extends ReceiverResponse {
  /** Returns the beginning of the body for error messages, as one line and with secrets removed. */
  excerpt(): string;
}

/** Upper limit for a receiver's `Retry-After`. Waiting longer would delay an alert too much. */
export const retryAfterMsMax = 900_000;

/**
 * Maps an HTTP status to a delivery result. Only errors about the message's content are final. Other errors,
 * such as a wrong token, are retried, because an operator can fix them and the notification is still needed
 * then.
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
    // Discord and ntfy block an address that keeps calling with a wrong token, or a deleted webhook.
    ...([401, 403, 404, 410].includes(status) && { unauthorized: true }),
    ...(status === 429 && { rateLimited: true }),
  };
}

/** Returns the fields of a JSON response, or an empty object if the response is not JSON. */
export function fieldsOf({ body }: Answer): Readonly<Record<string, unknown>> {
  const value = tryParseJson(body);
  return typeof value === 'object' ? { ...value } : {};
}

export function isPage({ body }: Answer): boolean {
  return body.trimStart().startsWith('<');
}

/**
 * Words that indicate a failure in the error texts of chat servers, and in the error or login pages of
 * proxies.
 */
const failureWords =
  /error|fail|invalid|denied|not.found|no_|unavailable|maintenance|(?:log|sign).?(?:in|on)\b|password/i;

/**
 * Returns the result for a 2xx response that lacks the expected confirmation, such as `"ok"`. The
 * notification is retried only if the response mentions a failure. Otherwise it may have arrived, and each
 * retry could create a duplicate.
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

/**
 * Describes the URL of a redirect for an error message. The path is left out because it may contain a token.
 */
function targetOf(location = ''): string {
  return URL.canParse(location) ? ` to ${new URL(location).origin}` : '';
}

/**
 * Parses a `Retry-After` header into milliseconds, or returns null. The header holds either a date or
 * seconds, which Discord sends with fractions.
 */
function retryAfterMs(value: string | undefined, nowWallMs: number): number | null {
  if (value === undefined) return null;
  const ms = /^\s*\d+(?:\.\d+)?\s*$/.test(value) ? Number(value) * 1_000 : Date.parse(value) - nowWallMs;
  return Number.isNaN(ms) ? null : Math.min(Math.max(0, ms), retryAfterMsMax);
}
