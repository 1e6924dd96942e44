/**
 * Errors of the decoders. Invalid packets are normal on a network, so the functions that decode whole packets
 * and streams catch a `DecodeError` and return its reason, which is then counted.
 */

export const decodeErrorReasons = [
  /** A packet or a message inside it has no content. */
  'empty',
  /** The data ends before the message is complete. */
  'truncated',
  /** The label is missing, unexpected or a different one. */
  'bad-label',
  /** The message is not encrypted, although this agent has gossip keys. */
  'not-encrypted',
  /** The message is encrypted, but this agent has no gossip keys. */
  'no-keys',
  /** Encrypted with another key, or changed on the way. */
  'wrong-key',
  'bad-crc',
  /** Invalid LZW data. */
  'bad-compression',
  /** The data decompresses to more than the size limit. */
  'bomb',
  /**
   * Wrapper messages (such as compound or compressed messages) or MessagePack values are nested too deeply.
   */
  'too-deep',
  /** Too many messages, members or elements. */
  'too-many',
  /** Too many bytes. */
  'too-large',
  'unknown-type',
  /** A value has another type than its field. */
  'bad-type',
  /** A number does not fit its field. */
  'out-of-range',
  /**
   * The list of protocol versions (`Vsn`) has neither 0 nor 6 bytes. Such a list crashes old memberlist
   * versions.
   */
  'bad-vsn',
  /** A query that would crash stock Serf agents if this agent forwarded it. */
  'bad-query',
] as const;

export type DecodeErrorReason = (typeof decodeErrorReasons)[number];

export class DecodeError extends Error {
  override readonly name = 'DecodeError';
  readonly reason: DecodeErrorReason;

  constructor(reason: DecodeErrorReason) {
    super(reason);
    this.reason = reason;
  }
}

export type Decoded<T> =
  | { readonly message: T; readonly error?: undefined }
  | { readonly message?: undefined; readonly error: DecodeErrorReason };

/**
 * Runs `decode` and returns its message, or the reason if it throws a `DecodeError`. Other exceptions are
 * bugs and are not caught.
 */
export function decodeOrError<T>(decode: () => T): Decoded<T> {
  try {
    return { message: decode() };
  } catch (error) {
    if (error instanceof DecodeError) return { error: error.reason };
    throw error;
  }
}
