/**
 * The errors with which an RPC connection is rejected or closed. Each has a short reason and a message for
 * the log. The reasons tell apart, for example, port scans, agents of another cluster and wrong gossip keys.
 */

import { decodeUntrusted, encode } from '../../encoding/codec.ts';
import { type ErrorCode, ExpectedError, errorCodes, isExpected, messageOf } from '../../errors.ts';
import { inputLimits } from '../input-limits.ts';

export type HandshakeErrorReason =
  /** The bytes are not rollcall RPC. */
  | 'invalid'
  | 'oversized'
  /** The stream ended inside a frame or before the handshake was complete. */
  | 'incomplete'
  /** No data arrived before the timeout. */
  | 'timeout'
  /** No common protocol version. */
  | 'protocol'
  | 'foreign_cluster'
  /** The gossip keys of the two sides differ, or only one side has a key. */
  | 'encrypt_key'
  /**
   * Another process uses the ID of a server that is already connected. This happens if the server's data
   * directory or whole machine was copied.
   */
  | 'id_in_use'
  | 'too_many_connections'
  /** The other side does not read what we send. */
  | 'slow_reader'
  /** TLS is required and was not used, or the certificate is invalid. */
  | 'tls';

export class HandshakeError extends ExpectedError {
  readonly reason: HandshakeErrorReason;

  constructor(reason: HandshakeErrorReason, code: ErrorCode, detail: string) {
    super(code, detail);
    this.reason = reason;
  }
}

/** The error for received bytes that are not valid rollcall RPC. */
export function invalidInput(detail: string): HandshakeError {
  return new HandshakeError('invalid', 'PROTOCOL', detail);
}

/**
 * Converts an error from `FrameReader` or the codec into a `HandshakeError` with the matching reason.
 * Rethrows unexpected errors.
 */
export function toHandshakeError(error: unknown): HandshakeError {
  if (error instanceof HandshakeError) return error;
  if (!isExpected(error)) throw error;
  return new HandshakeError(error.code === 'TOO_LARGE' ? 'oversized' : 'invalid', error.code, error.message);
}

export function encodeHandshakeError(error: HandshakeError): Uint8Array {
  return encode({ code: error.code, message: error.message });
}

/** Decodes a `rejection` frame into an error that says why the other side rejected the connection. */
export function decodeRejection(body: Uint8Array): ExpectedError {
  const { code, message } = decodeObject(body);
  const known = errorCodes.includes(code as ErrorCode) ? (code as ErrorCode) : 'PROTOCOL';
  return new ExpectedError(known, `rejected by the other side: ${String(message ?? 'no reason given')}`);
}

/** Decodes the body of a frame that must be an object. Throws a `HandshakeError` otherwise. */
export function decodeObject(body: Uint8Array): Record<string, unknown> {
  let value: unknown;
  try {
    value = decodeUntrusted(body, inputLimits.small);
  } catch (error) {
    throw invalidInput(messageOf(error));
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw invalidInput('invalid frame body: expected an object');
  }
  return value as Record<string, unknown>;
}
