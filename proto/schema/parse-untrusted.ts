/** Validates a value that a caller has sent. */
import * as z from 'zod';

/** Maximum number of errors that are reported. Wording an error costs far more than finding it. */
export const issuesMax = 100;

/**
 * Validates a value like `schema.safeParse`, but reports only the first `issuesMax` errors. With
 * `abortEarly`, a list or object is not read beyond its first value of a wrong type. With `jitless`, zod
 * generates no code for objects. If the validation itself throws, this returns a failed result instead of
 * throwing.
 */
export function parseUntrusted<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  { abortEarly = false, jitless = false } = {},
): z.ZodSafeParseResult<z.output<Schema>> {
  try {
    // This is what `safeParse` does, which has no option to limit the errors.
    const context = { async: false, abortEarly, jitless };
    const parsed = schema._zod.run({ value, issues: [] }, context) as z.core.ParsePayload<z.output<Schema>>;
    if (parsed.issues.length === 0) return { success: true, data: parsed.value };
    const issues = parsed.issues
      .slice(0, issuesMax)
      .map((issue) => z.util.finalizeIssue(issue, context, z.config()));
    return { success: false, error: new z.ZodRealError(issues) as z.ZodError<z.output<Schema>> };
  } catch {
    const error = new z.ZodError([{ code: 'custom', path: [], message: 'has a value of the wrong type' }]);
    return { success: false, error: error as z.ZodError<z.output<Schema>> };
  }
}
