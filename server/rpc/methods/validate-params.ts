/** Validates RPC parameters. Commands are validated on the leader. */
import type { z } from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';

/** Returns the value without unknown keys. Throws BAD_REQUEST with the first errors, in one line. */
export function validateParams<S extends z.ZodType>(schema: S, value: unknown): z.output<S> {
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const errors = parsed.error.issues
    .slice(0, 5)
    .map(({ path, message }) => `${path.join('.') || 'request'}: ${message}`);
  throw new ExpectedError('BAD_REQUEST', errors.join('; ').slice(0, 1_000));
}
