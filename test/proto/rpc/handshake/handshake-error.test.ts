import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import {
  decodeObject,
  decodeRejection,
  encodeHandshakeError,
  HandshakeError,
  toHandshakeError,
} from '../../../../proto/rpc/handshake/handshake-error.ts';

test('a rejection is sent with its code and reason', () => {
  const refusal = new HandshakeError(
    'foreign_cluster',
    'FOREIGN_CLUSTER',
    'the agents belong to different clusters: a and b',
  );
  expect(decodeRejection(encodeHandshakeError(refusal))).toMatchObject({
    code: 'FOREIGN_CLUSTER',
    message: 'rejected by the other side: the agents belong to different clusters: a and b',
  });
});

test('oversized and invalid frames have different reasons; bugs are thrown', () => {
  expect(toHandshakeError(new ExpectedError('TOO_LARGE')).reason).toBe('oversized');
  expect(toHandshakeError(new ExpectedError('PROTOCOL')).reason).toBe('invalid');
  expect(() => toHandshakeError(new TypeError('bug'))).toThrow(TypeError);
});

test('a body that must be an object is checked', () => {
  expect(decodeObject(encode({ a: 1 }))).toEqual({ a: 1 });
  for (const body of [encode([1]), encode(null), encode('x'), new Uint8Array([0xc1, 0])]) {
    expect(() => decodeObject(body)).toThrow(HandshakeError);
  }
});
