/**
 * Reads the frames of a handshake one at a time. It limits the memory that an unauthenticated caller can use,
 * and recognises other protocols, such as HTTP, by their first bytes.
 */
import type { ByteStream } from '../byte-stream.ts';
import { type Frame, type FrameKind, FrameReader, handshakeFrameBytesMax } from '../frames.ts';
import { decodeRejection, HandshakeError, invalidInput, toHandshakeError } from './handshake-error.ts';

/**
 * Maximum number of unread bytes before the handshake is complete. The limit is larger than the handshake
 * itself, because the other side may send requests right after its last handshake frame.
 */
const waitingBytesMax = 1024 * 1024;

export class HandshakeReader {
  readonly #magic: Buffer;
  /**
   * The connection keeps using this reader after the handshake. It holds any bytes that have already arrived.
   */
  readonly frames = new FrameReader(handshakeFrameBytesMax);
  /** The bytes of the preamble (the magic bytes) received so far, or null once the preamble is complete. */
  #preamble: Buffer | null = Buffer.alloc(0);
  #failure: Error | undefined;
  #wake: () => void = () => {};

  constructor(stream: ByteStream, magic: Buffer) {
    this.#magic = magic;
    stream.receive({
      onData: (chunk) => this.#receive(chunk),
      onDrain: () => {},
      onClose: (error) => {
        const how = error === undefined ? 'the other side closed the connection' : error.message;
        this.fail(
          new HandshakeError('incomplete', 'CONNECTION_LOST', `${how} before the handshake was complete`),
        );
      },
    });
  }

  /**
   * Waits for the next frame, which must be of this kind. Rejects if another frame arrives or the handshake
   * has failed.
   */
  async next(kind: FrameKind): Promise<Frame> {
    for (;;) {
      const frame = this.#preamble === null ? this.#readFrame() : undefined;
      if (frame?.kind === kind) return frame;
      if (frame?.kind === 'rejection') throw decodeRejection(frame.body);
      if (frame !== undefined)
        throw invalidInput(`received a frame of kind ${frame.kind} instead of ${kind}`);
      if (this.#failure !== undefined) throw this.#failure;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /**
   * Ends the handshake with an error. Frames received before are still returned; only the first error counts.
   */
  fail(reason: Error): void {
    this.#failure ??= reason;
    this.#wake();
  }

  #readFrame(): Frame | undefined {
    try {
      return this.frames.next();
    } catch (error) {
      throw toHandshakeError(error);
    }
  }

  #receive(chunk: Uint8Array): void {
    if (this.#preamble === null) {
      this.frames.push(chunk);
    } else {
      this.#receivePreamble(Buffer.concat([this.#preamble, chunk]));
    }
    if (this.frames.pendingBytes > waitingBytesMax) {
      this.fail(
        new HandshakeError(
          'oversized',
          'TOO_LARGE',
          'received too much data before the handshake was complete',
        ),
      );
    }
    this.#wake();
  }

  #receivePreamble(bytes: Buffer): void {
    const length = Math.min(bytes.length, this.#magic.length);
    if (!bytes.subarray(0, length).equals(this.#magic.subarray(0, length))) {
      this.fail(invalidInput(`expected rollcall RPC, but received ${describeProtocol(bytes)}`));
    } else if (bytes.length < this.#magic.length) {
      this.#preamble = bytes;
    } else {
      this.#preamble = null;
      this.frames.push(bytes.subarray(this.#magic.length));
    }
  }
}

/** Guesses from the first bytes which protocol the other side speaks, for the error message. */
function describeProtocol(bytes: Buffer): string {
  if (bytes[0] === 0x16) return 'TLS';
  if (/^[A-Z]{3,7} ?/.test(bytes.toString('latin1', 0, 8)) && !bytes.toString('latin1').startsWith('ROLL')) {
    return 'HTTP or another text protocol';
  }
  if (bytes.toString('latin1', 0, 4) === 'ROLL') return `handshake version ${bytes[4]}`;
  return 'unknown bytes';
}
