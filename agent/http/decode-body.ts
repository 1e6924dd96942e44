/** Checks a request body with a schema. Imports zod, so only files that are loaded on demand may import it; others use `parseBody`. */
import type { z } from 'zod';
import { ExpectedError } from '../../proto/errors.ts';
import { type DecodeOptions, decode } from '../../proto/schema/definitions/decode.ts';

/** Keys may have any of Consul's spellings. Throws the first error in Consul's words. */
export function decodeBody<Schema extends z.ZodType>(
  schema: Schema,
  body: unknown,
  options?: DecodeOptions,
): z.output<Schema> {
  const { raw, problems } = decode(schema, body, options);
  if (raw !== undefined && problems.length === 0) return raw;
  throw new ExpectedError('BAD_REQUEST', problems[0]?.consul ?? 'Request decode failed');
}
