/** What an HTTP answer means for a notification. */
import type { DeliveryResult } from '../../notification.ts';
import type { ReceiverResponse } from '../host.ts';

export interface Answer extends ReceiverResponse {
  /** The beginning of the body for people: one line, without secrets. */
  excerpt(): string;
}

/** A longer `Retry-After` would hold back an alert for too long. */
const retryAfterMsMax = 900_000;

/**
 * Only errors about the content are final. All others, such as a wrong token, end when an operator corrects the configuration or the
 * other side, and the notification is still needed then.
 */
export function resultOf({ status, headers, excerpt }: Answer, nowMs: number): DeliveryResult {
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
  const afterMs = retryAfterMs(headers['retry-after'], nowMs);
  return afterMs === null ? { kind: 'retry', reason } : { kind: 'retry', reason, afterMs };
}

/** Without the path, which may contain a token. */
function targetOf(location = ''): string {
  return URL.canParse(location) ? ` to ${new URL(location).origin}` : '';
}

/** The header has seconds, of Discord also with fractions, or a date. */
function retryAfterMs(value: string | undefined, nowMs: number): number | null {
  if (value === undefined) return null;
  const ms = /^\s*\d+(?:\.\d+)?\s*$/.test(value) ? Number(value) * 1_000 : Date.parse(value) - nowMs;
  return Number.isNaN(ms) ? null : Math.min(Math.max(0, ms), retryAfterMsMax);
}
