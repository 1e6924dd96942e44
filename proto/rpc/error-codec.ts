/** Encodes an expected error with code, message, status and data. */
import { decode, encode } from '../encoding/codec.ts';
import { type ErrorCode, ExpectedError, errorCodes, isExpected } from '../errors.ts';

/**
 * Encodes an error for the other side. An error that is not an `ExpectedError` is a local bug, and is sent as
 * INTERNAL without details.
 */
export function encodeError(error: unknown): Uint8Array {
  const expected = isExpected(error) ? error : new ExpectedError('INTERNAL');
  return encode([expected.code, expected.message, expected.status, expected.data]);
}

/**
 * Decodes an error from the other side. An unknown code, which a newer version may send, becomes INTERNAL and
 * keeps its message.
 */
export function decodeError(body: Uint8Array): ExpectedError {
  const failure = decode(body);
  const [code, message, status, data] = Array.isArray(failure) ? failure : [];
  const known = errorCodes.includes(code) ? (code as ErrorCode) : 'INTERNAL';
  return new ExpectedError(known, typeof message === 'string' ? message : undefined, {
    data,
    ...(typeof status === 'number' ? { status } : {}),
  });
}
