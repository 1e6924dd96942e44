/**
 * TCP streams: each side sends one message with optional layers around it:
 *
 *     label (client only) | encryption with a length | compression | message
 *
 * The decoder gets the data in chunks and tells when the message is complete. Timeouts are up to the owner of
 * the socket.
 */
import { assert } from '../assert.ts';
import { freeBuffer } from '../runtime/listeners/free-buffer.ts';
import { DecodeError, type DecodeErrorReason } from './decode-error.ts';
import { open, type Seal, seal, sealedLength } from './encryption.ts';
import { GrowingBuffer } from './growing-buffer.ts';
import { skipLabel, withLabel } from './label.ts';
import { plainBytes } from './lossless-text.ts';
import { encodeStreamMessage, messageType } from './memberlist-codec.ts';
import type { Err, StreamMessage } from './messages.ts';
import { ValueScanner } from './msgpack-scan.ts';
import { type DecryptOptions, decodeCompressed, encodeCompressed, type PacketOptions } from './packet.ts';
import { BodyReader, type StreamLimits, streamLimits } from './stream-body.ts';

const sealHeaderBytes = 5;
const messageTypes: ReadonlySet<number> = new Set(Object.values(messageType));

export type StreamSide = 'client' | 'server';

export interface StreamOptions extends Pick<PacketOptions, 'label' | 'seal' | 'lzwInitialClear'> {
  /**
   * Which side of the connection sends this message. Only the client sends the label. The server's response
   * does not contain the label, but its encryption uses the label as additional authenticated data.
   */
  readonly sender: StreamSide;
  /** Whether to compress. As in memberlist, the compressed form is sent even if it is larger. */
  readonly compress: boolean;
}

export function encodeStream(message: StreamMessage, options: StreamOptions): Uint8Array {
  let body = encodeStreamMessage(message);
  if (options.compress) body = encodeCompressed(body, options.lzwInitialClear);
  if (options.seal !== null) body = sealed(body, options.seal, options.label);
  return options.sender === 'server' ? body : withLabel(options.label, body);
}

/**
 * Returns the error message to send back when a stream could not be decrypted. Other errors get no reply, so
 * the result is undefined.
 */
export function errorReply(reason: DecodeErrorReason): Err | undefined {
  switch (reason) {
    case 'not-encrypted':
      return { type: 'err', error: 'this agent accepts only encrypted streams' };
    case 'no-keys':
      return { type: 'err', error: 'this agent does not encrypt gossip' };
    case 'wrong-key':
      return { type: 'err', error: 'this agent does not have the key of this stream' };
    default:
      return undefined;
  }
}

export type StreamProgress =
  | { readonly state: 'incomplete' }
  | { readonly state: 'complete'; readonly message: StreamMessage }
  | { readonly state: 'invalid'; readonly reason: DecodeErrorReason };

const incomplete: StreamProgress = { state: 'incomplete' };

/**
 * Decodes the message of one TCP stream. Call `push` with each chunk while the state is `incomplete`. Later
 * chunks are ignored.
 */
export class StreamDecoder {
  readonly #sender: StreamSide;
  readonly #options: DecryptOptions;
  readonly #limits: StreamLimits;
  /**
   * The bytes received so far. The buffer grows only as data arrives, never because of a length that the
   * message claims.
   */
  readonly #buffer: GrowingBuffer;
  #length = 0;
  /**
   * Position at which the message starts, after the client's label. It is -1 while the label is incomplete.
   */
  #start: number;
  readonly #body: BodyReader;
  #scanner: ValueScanner | undefined;
  #progress: StreamProgress = incomplete;

  /** `sender` is the role of the remote side, whose data this decoder reads. */
  constructor(sender: StreamSide, options: DecryptOptions, limits: StreamLimits = streamLimits) {
    this.#sender = sender;
    this.#options = options;
    this.#limits = limits;
    this.#buffer = new GrowingBuffer(limits.bytesMax);
    this.#body = new BodyReader(limits);
    this.#start = sender === 'client' ? -1 : 0;
  }

  push(chunk: Uint8Array): StreamProgress {
    if (this.#progress.state !== 'incomplete') return this.#progress;
    try {
      this.#length += chunk.length;
      if (this.#length > this.#limits.bytesMax) throw new DecodeError('too-large');
      this.#progress = this.#read(this.#buffer.append(chunk));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#progress = { state: 'invalid', reason: error.reason };
    }
    if (this.#progress.state !== 'incomplete') this.#buffer.clear();
    return this.#progress;
  }

  /**
   * Call this when the connection has closed. Frees the buffer and returns the decode error, or undefined if
   * the message was complete or nothing was sent.
   */
  end(): DecodeErrorReason | undefined {
    this.#buffer.clear();
    if (this.#progress.state === 'invalid') return this.#progress.reason;
    return this.#progress.state === 'complete' || this.#length === 0 ? undefined : 'truncated';
  }

  #read(bytes: Uint8Array): StreamProgress {
    if (this.#start < 0) this.#start = skipLabel(bytes, this.#options.label);
    if (this.#start < 0 || bytes.length === this.#start) return incomplete;
    const framed = bytes.subarray(this.#start);
    const { keys } = this.#options;
    if (framed[0] === messageType.encrypt) {
      if (keys.length === 0) throw new DecodeError('no-keys');
      return this.#readSealed(framed);
    }
    // The server may speak another protocol, such as HTTP. Do not report its response as missing encryption.
    if (this.#sender === 'server' && !messageTypes.has(framed[0]!)) throw new DecodeError('unknown-type');
    if (keys.length > 0) throw new DecodeError('not-encrypted');
    if (framed[0] === messageType.compress) return this.#readCompressed(framed);
    const message = this.#body.read(framed);
    return message === undefined ? incomplete : { state: 'complete', message };
  }

  #readSealed(framed: Uint8Array): StreamProgress {
    if (framed.length < sealHeaderBytes) return incomplete;
    const length = new DataView(framed.buffer, framed.byteOffset).getUint32(1);
    if (length > this.#limits.bytesMax) throw new DecodeError('too-large');
    const end = sealHeaderBytes + length;
    if (framed.length < end) return incomplete;
    const aad = Buffer.concat([framed.subarray(0, sealHeaderBytes), this.#options.label]);
    const plain = open(framed.subarray(sealHeaderBytes, end), this.#options.keys, aad);
    const message =
      plain[0] === messageType.compress ? this.#completeCompressed(plain) : this.#complete(plain);
    return { state: 'complete', message };
  }

  #readCompressed(framed: Uint8Array): StreamProgress {
    this.#scanner ??= new ValueScanner(1, this.#limits.bytesMax);
    const end = this.#scanner.scan(framed);
    if (end < 0) return incomplete;
    return { state: 'complete', message: this.#completeCompressed(framed.subarray(0, end)) };
  }

  #completeCompressed(compressed: Uint8Array): StreamMessage {
    const bytes = decodeCompressed(compressed, this.#limits.bytesMax);
    try {
      return this.#complete(bytes);
    } finally {
      // Free the buffer right away. A few KiB can decompress to 20 MiB, and if gossip is not encrypted,
      // anybody can send such a message.
      freeBuffer(new Uint8Array(bytes.buffer));
    }
  }

  /** Decodes a message that must be complete. */
  #complete(bytes: Uint8Array): StreamMessage {
    const message = this.#body.read(bytes);
    if (message === undefined) throw new DecodeError('truncated');
    return message;
  }
}

function sealed(body: Uint8Array, how: Seal, label: Uint8Array): Uint8Array {
  const length = sealedLength(body.length, how.version ?? 1);
  assert(length <= streamLimits.bytesMax, `a sealed stream of ${length} bytes`);
  const header = new Uint8Array(sealHeaderBytes);
  header[0] = messageType.encrypt;
  new DataView(header.buffer).setUint32(1, length);
  return plainBytes(Buffer.concat([header, seal(body, how, Buffer.concat([header, label]))]));
}
