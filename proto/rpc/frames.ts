/**
 * Frames carry many calls and streams over one byte stream:
 *
 *     length  u32   number of bytes that follow: 5 + body
 *     kind    u8
 *     id      u32   number of the call or stream, chosen by its caller; 0 if unused
 *     body          a value of `proto/encoding/codec.ts`, or nothing
 *
 * Numbers are big endian. Memory is allocated for received bytes only, never for the announced length.
 */
import { ExpectedError } from '../errors.ts';
import { freeBuffer } from '../runtime/listeners/free-buffer.ts';

/**
 * The number that identifies each kind of frame on the wire. New kinds can be added, but existing numbers
 * must never change.
 */
export const frameKinds = {
  hello: 1,
  proof: 2,
  rejection: 3,
  call: 4,
  answer: 5,
  failure: 6,
  message: 7,
  open: 8,
  item: 9,
  credit: 10,
  end: 11,
  cancel: 12,
  ping: 13,
  pong: 14,
  cluster: 15,
  closing: 16,
  large: 17,
  piece: 18,
} as const;

export type FrameKind = keyof typeof frameKinds;

const kindNames = new Map<number, FrameKind>(
  Object.entries(frameKinds).map(([name, number]) => [number, name as FrameKind]),
);

const lengthBytes = 4;
const kindAndIdBytes = 5;
export const headerBytes = lengthBytes + kindAndIdBytes;

/**
 * Maximum size of a frame in bytes. In practice this limits only calls and messages, because large answers
 * and stream items are split into several frames.
 */
export const frameBytesMax = 64 * 1024 * 1024;
/**
 * Maximum size of a frame that a client agent sends to a server. A Raft command has at most 8 MiB, so a
 * larger request could not succeed anyway.
 */
export const agentFrameBytesMax = 9 * 1024 * 1024;
/**
 * Maximum size of a frame during the handshake. It is small so that unauthenticated callers cannot use much
 * memory.
 */
export const handshakeFrameBytesMax = 4096;

export interface Frame {
  readonly kind: FrameKind;
  readonly id: number;
  /** A view of the received bytes. */
  readonly body: Uint8Array;
}

/**
 * A frame whose body is larger than this never shares its buffer with a later frame, so the code that handles
 * the frame may free the buffer.
 */
export const ownBufferBytesMin = 256 * 1024;

const nothing = new Uint8Array(0);

/**
 * Builds a frame. Throws TOO_LARGE if the frame would exceed `frameBytesMax`, because the other side would
 * reject it.
 */
export function encodeFrame(kind: FrameKind, id: number, body: Uint8Array = nothing): Uint8Array {
  if (body.length + headerBytes > frameBytesMax) {
    throw new ExpectedError(
      'TOO_LARGE',
      `a message of ${body.length} bytes is larger than the limit of ${frameBytesMax - headerBytes}`,
    );
  }
  const bytes = Buffer.allocUnsafe(headerBytes + body.length);
  bytes.writeUInt32BE(kindAndIdBytes + body.length, 0);
  bytes.writeUInt8(frameKinds[kind], lengthBytes);
  bytes.writeUInt32BE(id, lengthBytes + 1);
  bytes.set(body, headerBytes);
  return bytes;
}

/** Splits a byte stream into frames. After an error the stream cannot be used any more. */
export class FrameReader {
  /**
   * Whether to free pushed chunks as soon as they are copied into a frame. Set this only if no other code
   * uses the chunks.
   */
  freesChunks = false;
  bytesMax: number;
  /**
   * Emptied, but never replaced. Between two frames, V8 may move the array to the old generation. A discarded
   * array there would keep its chunks alive until the next full collection, and the smallest chunk can be
   * part of a buffer of 64 KiB.
   */
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  /**
   * Number of bytes to wait for: the size of the header until the frame's length is known, and then the size
   * of the whole frame.
   */
  #wanted = headerBytes;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Number of received bytes that have not been returned in a frame yet. */
  get pendingBytes(): number {
    return this.#bytes;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  /**
   * The next complete frame, or undefined. Throws PROTOCOL for an invalid frame and TOO_LARGE above the
   * limit.
   */
  next(): Frame | undefined {
    if (this.#bytes < this.#wanted) return undefined;
    let bytes = this.#joined();
    if (this.#wanted === headerBytes) {
      this.#wanted = lengthBytes + this.#checkedLength(bytes);
      if (this.#bytes < this.#wanted) return undefined;
      bytes = this.#joined();
    }
    const kind = kindNames.get(bytes.readUInt8(lengthBytes));
    if (kind === undefined) {
      throw new ExpectedError('PROTOCOL', `unknown frame kind ${bytes.readUInt8(lengthBytes)}`);
    }
    const frame = {
      kind,
      id: bytes.readUInt32BE(lengthBytes + 1),
      body: bytes.subarray(headerBytes, this.#wanted),
    };
    const rest = bytes.subarray(this.#wanted);
    this.#keep(frame.body.length > ownBufferBytesMin ? Buffer.from(rest) : rest);
    return frame;
  }

  /**
   * Joins the received chunks into one buffer. This happens twice per frame: when its header has arrived, and
   * when it is complete.
   */
  #joined(): Buffer {
    const first = this.#chunks[0]!;
    const whole =
      this.#chunks.length === 1
        ? Buffer.from(first.buffer, first.byteOffset, first.byteLength)
        : Buffer.concat(this.#chunks, this.#bytes);
    // Do not free the first chunk, because earlier frames may be views into it.
    if (this.freesChunks) for (const chunk of this.#chunks.slice(1)) freeBuffer(chunk);
    this.#chunks.length = 1;
    this.#chunks[0] = whole;
    return whole;
  }

  #checkedLength(bytes: Buffer): number {
    const length = bytes.readUInt32BE(0);
    if (length < kindAndIdBytes) throw new ExpectedError('PROTOCOL', `invalid frame length ${length}`);
    if (length + lengthBytes > this.bytesMax) {
      throw new ExpectedError(
        'TOO_LARGE',
        `a frame of ${length} bytes is larger than the limit of ${this.bytesMax}`,
      );
    }
    return length;
  }

  #keep(rest: Uint8Array): void {
    this.#chunks.length = 0;
    if (rest.length > 0) this.#chunks.push(rest);
    this.#bytes = rest.length;
    this.#wanted = headerBytes;
  }
}
