/** Schemas and conversions that several files in `settings/` share. */
import * as z from 'zod';
import { assert } from '../../../proto/assert.ts';
import { durationRule, parseDuration } from '../../../proto/time/duration.ts';

/**
 * Returns a schema for a string with its own validation. The function `wrong` returns an error message, or ''
 * if the string is valid. `noText` is the message for a value that is not a string.
 */
export function text(wrong: (value: string) => string, noText?: string) {
  return z.string(noText).superRefine((value, context) => {
    const message = wrong(value);
    if (message !== '') context.addIssue({ code: 'custom', message });
  });
}

/**
 * Schema for a duration in Go's syntax of at least `minMs`. `min` is that minimum as text, for the error
 * message.
 */
export function duration(minMs: number, min: string) {
  return text((value) => {
    const parsed = parseDuration(value);
    if (!parsed.ok) return `${durationRule}, not "${value}"`;
    return parsed.ms < minMs ? `must be at least ${min}` : '';
  }, durationRule);
}

/** Converts a validated duration text to milliseconds. */
export function toMs(given: string): number {
  const parsed = parseDuration(given);
  assert(parsed.ok, `"${given}" is not a duration`);
  return parsed.ms;
}

/** Schema for an integer from `min` to `max`, both inclusive. */
export function integer(min: number, max?: number) {
  const schema = z.number().int().min(min);
  return max === undefined ? schema : schema.max(max);
}
