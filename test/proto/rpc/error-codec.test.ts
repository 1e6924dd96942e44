import { expect, test } from 'vitest';
import { encode } from '../../../proto/encoding/codec.ts';
import { ExpectedError, errorCodes } from '../../../proto/errors.ts';
import { decodeError, encodeError } from '../../../proto/rpc/error-codec.ts';

test('every error code keeps its message and status', () => {
  for (const code of errorCodes) {
    const sent = new ExpectedError(code, `about ${code}`, { data: { n: 1 } });
    const { message, status, data } = sent;
    expect(decodeError(encodeError(sent))).toMatchObject({ code, message, status, data });
  }
});

test('the details of a bug are not sent', () => {
  expect(decodeError(encodeError(new TypeError('secret')))).toMatchObject({
    code: 'INTERNAL',
    message: 'internal error',
  });
});

test('unknown error codes arrive as INTERNAL', () => {
  expect(decodeError(encode(['FROM_THE_FUTURE', 'words', 418, null]))).toMatchObject({
    code: 'INTERNAL',
    message: 'words',
    status: 418,
  });
  expect(decodeError(encode('nonsense')).code).toBe('INTERNAL');
});
