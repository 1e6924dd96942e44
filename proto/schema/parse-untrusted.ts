/** Validates a value that a caller has sent. */
import { z } from 'zod';

/** As `schema.safeParse`, but an exception during the validation is also a result that says that the value is invalid. */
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
