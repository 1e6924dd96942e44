/**
 * The schema of a duration. This file must not import Node.js modules, because the web page uses the types of
 * schemas that contain durations.
 */
import * as z from 'zod';
import { durationFromNanoseconds, durationRule, parseDuration } from '../../time/duration.ts';

/** Duration in Go's syntax, converted to milliseconds. A number is in nanoseconds, as in Consul's JSON. */
export const duration = z
  .union([z.string(), z.number()], { error: durationRule })
  .transform((value, context) => {
    if (typeof value === 'number') return durationFromNanoseconds(value);
    const parsed = parseDuration(value);
    if (parsed.ok) return parsed.ms;
    context.issues.push({
      code: 'custom',
      message: `${durationRule} (${parsed.message})`,
      input: value,
      params: { consul: `Request decode failed: ${parsed.message}` },
    });
    return z.NEVER;
  })
  .meta({ description: 'A duration such as "10s", "1m30s", "500ms" or "7d".', examples: ['10s'] });
