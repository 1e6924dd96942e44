/** Encodes an expected error with code, message, status and data. */
import { decode, encode } from '../codec.ts';
import { type ErrorCode, ExpectedError, errorCodes, isExpected } from '../errors.ts';

/** Any other error is a bug on this side; the other side only gets INTERNAL. */
export function encodeError(error: unknown): Uint8Array {
  const expected = isExpected(error) ? error : new ExpectedError('INTERNAL');
  return encode([expected.code, expected.message, expected.status, expected.data]);
}

/** An unknown code of a newer version becomes INTERNAL and keeps its message. */
export function decodeError(body: Uint8Array): ExpectedError {
  const failure = decode(body);
  const [code, message, status, data] = Array.isArray(failure) ? failure : [];
  const known = errorCodes.includes(code) ? (code as ErrorCode) : 'INTERNAL';
  return new ExpectedError(known, typeof message === 'string' ? message : undefined, {
    data,
    ...(typeof status === 'number' ? { status } : {}),
  });
}
