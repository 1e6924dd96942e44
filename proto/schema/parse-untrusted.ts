/** Validates a value that a caller has sent. */
import { z } from 'zod';

/**
 * Validates a value like `schema.safeParse`. If the validation itself throws, this returns a failed result instead of
 * throwing.
 */
export function parseUntrusted<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
): z.ZodSafeParseResult<z.output<Schema>> {
  try {
    return schema.safeParse(value);
  } catch {
    const error = new z.ZodError([{ code: 'custom', path: [], message: 'has a value of the wrong type' }]);
    return { success: false, error: error as z.ZodError<z.output<Schema>> };
  }
}
