/**
 * Discord serves the URL that it shows for a webhook with version 6 of its API, whose `Retry-After` counts
 * milliseconds. From version 8 on, that header counts seconds.
 */
import { type Answer, fieldsOf } from './http-result.ts';

/** A pause up to this length is taken as it is, because it costs little if it was meant in milliseconds. */
const plausibleSeconds = 60;

export function withDiscordVersion(url: string): string {
  return url.replace(
    /^(https?:\/\/(?:\w+\.)?discord(?:app)?\.com\/api)(?:\/v[1-7])?(?=\/webhooks\/)/i,
    '$1/v10',
  );
}

/**
 * Returns the answer with `Retry-After` in seconds. It goes by the path, because the request may pass a proxy. A
 * long pause counts as milliseconds unless the rest of the answer confirms it. If that is wrong, the next attempts
 * are refused too, and the outbox makes its pauses longer.
 */
export function withDiscordPause(url: string, answer: Answer): Answer {
  const stated = Number(answer.headers['retry-after']);
  if (!/\/api(?:\/v\d+)?\/webhooks\/\d+\//.test(url) || !(stated > plausibleSeconds)) return answer;
  // Only seconds have fractions.
  const inBody = Number(fieldsOf(answer).retry_after);
  const isConfirmed = [inBody % 1 > 0 ? inBody : 0, Number(answer.headers['x-ratelimit-reset-after'])].some(
    (seconds) => seconds >= stated - 1,
  );
  return isConfirmed
    ? answer
    : { ...answer, headers: { ...answer.headers, 'retry-after': String(stated / 1_000) } };
}
