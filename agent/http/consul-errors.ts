/** Errors in Consul's form. Consul responds to many wrong requests with status 500, and clients depend on it. */
import { type ErrorCode, ExpectedError, isExpected } from '../../proto/errors.ts';

export function error500(message: string, code: ErrorCode = 'BAD_REQUEST'): ExpectedError {
  return new ExpectedError(code, message, { status: 500 });
}

/** Several errors as one text. */
export function multiError(code: ErrorCode, reasons: readonly string[]): ExpectedError {
  const count = `${reasons.length} error${reasons.length === 1 ? '' : 's'} occurred:`;
  return error500(`${count}\n${reasons.map((reason) => `\t* ${reason}\n`).join('')}\n`, code);
}

/** For `catch`: throws the same error with status 500. Missing rights and the limits of a node keep their own status. */
export function rethrowAs500(error: unknown): never {
  if (!isExpected(error) || error.status === 403) throw error;
  if (error.code === 'RATE_LIMITED' || error.code === 'NODE_FULL') throw error;
  throw error500(error.message, error.code);
}
