/**
 * Parses how long an event may wait for a cursor before the leader warns that its subscriber is stuck or
 * gone.
 */
import { ExpectedError } from '../errors.ts';
import { parseDuration } from '../time/duration.ts';

/** Returns milliseconds, or null for `never`. Throws BAD_REQUEST with `name`, the name of the parameter. */
export function parseWarnAfter(text: string, name: string): number | null {
  if (text === 'never') return null;
  const parsed = parseDuration(text);
  if (parsed.ok && parsed.ms >= 1_000) return parsed.ms;
  throw new ExpectedError(
    'BAD_REQUEST',
    `Invalid ${name}: it must be "never", or a duration of at least 1s, such as "5m" or "26h"`,
  );
}
