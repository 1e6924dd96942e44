import { ExpectedError } from '../../../../proto/errors.ts';
import { maintenanceMsMax } from '../../../../proto/schema/limits.ts';
import { parseDuration } from '../../../../proto/time/duration.ts';
import type { ApiRequest } from '../request.ts';

/**
 * Returns `?for=` of a maintenance route in milliseconds, or undefined without that parameter. Throws
 * BAD_REQUEST for an invalid value. That includes an empty value, so that an unset variable in a script does
 * not start maintenance without an end.
 */
export function parseTimeLimit({ query }: ApiRequest, enable: boolean): number | undefined {
  const text = query.get('for');
  if (text === null) return undefined;
  if (!enable) throw new ExpectedError('BAD_REQUEST', 'The parameter "for" needs enable=true');
  const parsed = parseDuration(text);
  if (parsed.ok && parsed.ms >= 1_000 && parsed.ms <= maintenanceMsMax) return Math.round(parsed.ms);
  throw new ExpectedError(
    'BAD_REQUEST',
    'Invalid value of "for": it must be a duration between 1s and 366d, such as 1h',
  );
}
