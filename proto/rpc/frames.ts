/**
 * Frames carry many calls and streams over one byte stream:
 *
 *     length  u32   number of bytes that follow: 5 + body
 *     kind    u8
 *     id      u32   number of the call or stream, chosen by its caller; 0 if unused
 *     body          a value of `proto/codec.ts`, or nothing
 *
 * Numbers are big endian. Memory is allocated for received bytes only, never for the announced length.
 */
import { ExpectedError } from '../errors.ts';
import { freeBuffer } from '../listeners/free-buffer.ts';

/** These numbers are the wire format. New ones can be added; existing ones never change. */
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

/** For calls and messages. Large answers and items are sent in pieces. */
export const frameBytesMax = 64 * 1024 * 1024;
/** For the requests of a client agent. The largest Raft command has 8 MiB, so a larger request could not succeed anyway. */
export const agentFrameBytesMax = 9 * 1024 * 1024;
/** Limit before the handshake is complete, so that unknown callers cannot use much memory. */
export const handshakeFrameBytesMax = 4096;

export interface Frame {
  readonly kind: FrameKind;
  readonly id: number;
  /** A view of the received bytes. */
  readonly body: Uint8Array;
}

/** No later frame shares the buffer of a frame whose body is larger than this, so its reader may free that buffer. */
export const ownBufferBytesMin = 256 * 1024;

const nothing = new Uint8Array(0);

/** Throws TOO_LARGE when the other side would reject the body. */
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
  /** Set it if nobody else uses the pushed chunks. Their memory is then freed as soon as they are copied into a frame. */
  freesChunks = false;
  #bytesMax: number;
  #chunks: Uint8Array[] = [];
  #bytes = 0;
  /** Total bytes of the current frame; only the header until the length is known. */
  #wanted = headerBytes;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Bytes of an incomplete frame. */
  get pendingBytes(): number {
    return this.#bytes;
  }

  set bytesMax(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  /** The next complete frame, or undefined. Throws PROTOCOL for an invalid frame and TOO_LARGE above the limit. */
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

  /** Joins the received chunks: once for the header and once for the complete frame. */
  #joined(): Buffer {
    const first = this.#chunks[0]!;
    const whole =
      this.#chunks.length === 1
        ? Buffer.from(first.buffer, first.byteOffset, first.byteLength)
        : Buffer.concat(this.#chunks, this.#bytes);
    // Earlier frames may be views of the first chunk.
    if (this.freesChunks) for (const chunk of this.#chunks.slice(1)) freeBuffer(chunk);
    this.#chunks = [whole];
    return whole;
  }

  #checkedLength(bytes: Buffer): number {
    const length = bytes.readUInt32BE(0);
    if (length < kindAndIdBytes) throw new ExpectedError('PROTOCOL', `invalid frame length ${length}`);
    if (length + lengthBytes > this.#bytesMax) {
      throw new ExpectedError(
        'TOO_LARGE',
        `a frame of ${length} bytes is larger than the limit of ${this.#bytesMax}`,
      );
    }
    return length;
  }

  #keep(rest: Uint8Array): void {
    this.#chunks = rest.length === 0 ? [] : [rest];
    this.#bytes = rest.length;
    this.#wanted = headerBytes;
  }
}
