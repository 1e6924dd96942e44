/**
 * Validates a request body with a schema. This module imports zod, so only modules that are loaded on demand
 * may import it. All other modules use `parseBody`.
 */

import type { z } from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';
import { type DecodeOptions, decode } from '../../../proto/schema/definitions/decode.ts';
import { refuseForeignBody } from './consul/foreign-data.ts';

/** Consul's Go client sends many fields also when they are empty, and each release adds some. */
export const ofGoClient: DecodeOptions = { unknownKeys: 'ignoredIfEmpty' };

/**
 * Validates and converts `body` with `schema`. Keys may have any spelling that Consul accepts. Throws the
 * first error, in Consul's wording.
 */
export function decodeBody<Schema extends z.ZodType>(
  schema: Schema,
  body: unknown,
  options?: DecodeOptions,
): z.output<Schema> {
  refuseForeignBody(body);
  const { raw, problems } = decode(schema, body, { abortEarly: true, ...options });
  if (raw !== undefined && problems.length === 0) return raw;
  throw new ExpectedError('BAD_REQUEST', problems[0]?.consul ?? 'Request decode failed');
}
