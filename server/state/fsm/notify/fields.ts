/**
 * The fields that several tables of the notifier share. Their limits are generous, because only the leader writes
 * these tables, and its writes must never be refused.
 */

import * as z from 'zod';
import { boundedMap, customLimits, shortenedTo } from '../../../../proto/schema/bounded.ts';
import { resultCause } from '../../../../proto/schema/result-cause.ts';

/** The name of the event log as a receiver. No configured receiver can have this name. */
export const eventLogReceiver = '(events)';

export const text = shortenedTo(1024 * 1024);
/** Schema of a number that may also be infinite, because an infinite time stands for "never". */
export const number = z.custom<number>((value) => typeof value === 'number', 'must be a number');
customLimits.add(number);
export const texts = boundedMap(text, 1_024);
export const severity = z.enum(['critical', 'warning']);

export function list<Item extends z.ZodType>(item: Item): z.ZodReadonly<z.ZodArray<Item>> {
  return z.array(item).max(1_000_000).readonly();
}

export const alertFields = {
  node: text,
  service: text,
  serviceName: text.optional(),
  check: text,
  name: text,
  status: text,
  output: text,
  resultCause: resultCause.optional(),
  sinceWallMs: number,
  resolvedWallMs: number.nullable(),
  healthyMs: number.optional(),
  isDurationUncertain: z.boolean().optional(),
  host: text.optional(),
  labels: texts,
  offset: number,
};

/**
 * The names of the findings of a warning, and short hashes of those in its output. See
 * `server/notify/decide/alerts/warnings.ts`.
 */
export const findings = z.array(text).max(100).readonly();
