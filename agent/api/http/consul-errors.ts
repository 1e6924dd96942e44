/**
 * Creates an error with HTTP status 500. Consul responds to many invalid requests with that status, and
 * clients depend on it.
 */
import { type ErrorCode, ExpectedError, isExpected } from '../../../proto/errors.ts';

export function error500(message: string, code: ErrorCode = 'BAD_REQUEST'): ExpectedError {
  return new ExpectedError(code, message, { status: 500 });
}

/**
 * Combines several reasons into one error with status 500, formatted as Consul does ("2 errors occurred: …").
 */
export function multiError(code: ErrorCode, reasons: readonly string[]): ExpectedError {
  const count = `${reasons.length} error${reasons.length === 1 ? '' : 's'} occurred:`;
  return error500(`${count}\n${reasons.map((reason) => `\t* ${reason}\n`).join('')}\n`, code);
}

/**
 * A `catch` handler that rethrows an `ExpectedError` with status 500. Permission errors, RATE_LIMITED and
 * NODE_FULL keep their status.
 */
export function rethrowAs500(error: unknown): never {
  if (!isExpected(error) || error.status === 403) throw error;
  if (error.code === 'RATE_LIMITED' || error.code === 'NODE_FULL') throw error;
  throw error500(error.message, error.code);
}
