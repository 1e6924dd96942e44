/** Schemas and conversions that settings of several subjects use. */
import { z } from 'zod';
import { assert } from '../../../proto/assert.ts';
import { parseDuration } from '../../../proto/text/duration.ts';

/** A string rule. The function returns an error message, or ''. */
export function text(wrong: (value: string) => string, noText?: string) {
  return z.string(noText).superRefine((value, context) => {
    const message = wrong(value);
    if (message !== '') context.addIssue({ code: 'custom', message });
  });
}

/** A duration in Go's syntax, at least `min`. */
export function duration(minMs: number, min: string) {
  const form = 'must be a duration such as "30s", "5m" or "1h30m"';
  return text((value) => {
    const parsed = parseDuration(value);
    if (!parsed.ok) return `${form}, not "${value}"`;
    return parsed.ms < minMs ? `must be at least ${min}` : '';
  }, form);
}

/** Converts a valid duration. */
export function toMs(given: string): number {
  const parsed = parseDuration(given);
  assert(parsed.ok, `"${given}" is not a duration`);
  return parsed.ms;
}

/** Both limits are inclusive. */
export function integer(min: number, max?: number) {
  const schema = z.number().int().min(min);
  return max === undefined ? schema : schema.max(max);
}
