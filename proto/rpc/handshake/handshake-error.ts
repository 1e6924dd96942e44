/**
 * Why a connection was rejected or closed: a short reason for the counters and a message for the log. Port scans, foreign
 * clusters and wrong keys have different reasons.
 */
import { decode, encode } from '../../codec.ts';
import { type ErrorCode, ExpectedError, errorCodes, isExpected, messageOf } from '../../errors.ts';

export const handshakeErrorReasons = [
  /** The bytes are not rollcall RPC. */
  'invalid',
  'oversized',
  /** The stream ended inside a frame or before the handshake was complete. */
  'incomplete',
  /** No data arrived before the timeout. */
  'timeout',
  /** No common protocol version. */
  'protocol',
  'foreign_cluster',
  /** The keys differ, or only one side has a key. */
  'encrypt_key',
  /** Another process uses the id of a connected server: its data directory or its machine was copied. */
  'id_in_use',
  'too_many_connections',
  /** The other side does not read what we send. */
  'slow_reader',
  /** TLS is required and was not used, or the certificate is invalid. */
  'tls',
] as const;

export type HandshakeErrorReason = (typeof handshakeErrorReasons)[number];

export class HandshakeError extends ExpectedError {
  readonly reason: HandshakeErrorReason;

  constructor(reason: HandshakeErrorReason, code: ErrorCode, detail: string) {
    super(code, detail);
    this.reason = reason;
  }
}

/** Adds the reason to an error of `FrameReader` or the codec. */
export function toHandshakeError(error: unknown): HandshakeError {
  if (error instanceof HandshakeError) return error;
  if (!isExpected(error)) throw error;
  return new HandshakeError(error.code === 'TOO_LARGE' ? 'oversized' : 'invalid', error.code, error.message);
}

export function encodeHandshakeError(error: HandshakeError): Uint8Array {
  return encode({ code: error.code, message: error.message });
}

/** The reason why the other side rejected us. */
export function decodeRejection(body: Uint8Array): ExpectedError {
  const { code, message } = decodeObject(body);
  const known = errorCodes.includes(code as ErrorCode) ? (code as ErrorCode) : 'PROTOCOL';
  return new ExpectedError(known, `rejected by the other side: ${String(message ?? 'no reason given')}`);
}

/** Decodes the body of a frame that must be an object. Throws a `HandshakeError` otherwise. */
export function decodeObject(body: Uint8Array): Record<string, unknown> {
  let value: unknown;
  try {
    value = decode(body);
  } catch (error) {
    throw new HandshakeError('invalid', 'PROTOCOL', messageOf(error));
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new HandshakeError('invalid', 'PROTOCOL', 'invalid frame body: expected an object');
  }
  return value as Record<string, unknown>;
}
