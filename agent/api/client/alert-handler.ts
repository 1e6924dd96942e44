/** The options of `Client.handleAlerts`, and one call of its handler. */
import { durationRule, durationText, parseDuration } from '../../../proto/time/duration.ts';
import { reasonOf } from './errors.ts';
import type { Alert } from './event-types.ts';
import { type AttemptResult, attemptTimeoutMs } from './retries.ts';

/** `signal` aborts at the timeout, but not when the subscriber is stopped. Pass it on, for example to `fetch`. */
export type AlertHandler = (alert: Alert, signal: AbortSignal) => unknown;

export interface HandlerOptions {
  /** How long one call of the handler may take: a duration such as `30s`. Default `1m`. */
  readonly timeout?: string | undefined;
  /** Number of failed calls after which an alert is skipped. Default: no limit, which 0 also means. */
  readonly attempts?: number | undefined;
}

/** A timer with a longer delay would fire at once. */
const timerMsMax = 2 ** 31 - 1;

/** Throws a `TypeError` for an invalid value. */
export function parseHandlerOptions({ timeout, attempts = 0 }: HandlerOptions): {
  timeoutMs: number;
  attempts: number;
} {
  if (!(attempts >= 0 && Math.floor(attempts) === attempts))
    throw new TypeError('The option "attempts" of handleAlerts() must be a whole number.');
  if (timeout === undefined) return { timeoutMs: attemptTimeoutMs, attempts };
  const parsed = parseDuration(String(timeout));
  if (!parsed.ok || parsed.ms <= 0)
    throw new TypeError(`The option "timeout" of handleAlerts() ${durationRule}.`);
  return { timeoutMs: Math.min(parsed.ms, timerMsMax), attempts };
}

/** Does not wait for a handler after its timeout, because a hung one may never end. */
export async function callHandler(
  handler: AlertHandler,
  alert: Alert,
  timeoutMs: number,
): Promise<AttemptResult> {
  const timeout = new AbortController();
  const { promise, resolve } = Promise.withResolvers<AttemptResult>();
  const timer = setTimeout(() => {
    const message = `did not end within ${durationText(timeoutMs, 'exact')}`;
    resolve({ kind: 'failed', message });
    timeout.abort(new DOMException(`the handler ${message}`, 'TimeoutError'));
  }, timeoutMs);
  Promise.try(handler, alert, timeout.signal).then(
    () => resolve({ kind: 'ok' }),
    (error: unknown) => resolve({ kind: 'failed', message: `failed (${reasonOf(error)})` }),
  );
  return promise.finally(() => clearTimeout(timer));
}
