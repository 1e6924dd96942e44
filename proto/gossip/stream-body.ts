/**
 * Decodes the message of a TCP stream incrementally, as its bytes arrive. The message has no length prefix,
 * so the reader finds its end from its parts: the type byte and the struct, and for a push/pull also the node
 * count and user state length in its header.
 */

import { DecodeError } from './decode-error.ts';
import type { Codec, ValueOf } from './go-struct.ts';
import { decodeStruct, messageType, pushPullHeader, userHeader } from './memberlist-codec.ts';
import { type PushNodeState, pushNodeState, type StreamMessage } from './messages.ts';
import { MsgpackReader } from './msgpack.ts';
import { ValueScanner } from './msgpack-scan.ts';

export interface StreamLimits {
  /** Maximum number of members in a push/pull. */
  readonly nodesMax: number;
  /** Maximum size in bytes of the user state of a push/pull, or of one user message. */
  readonly userBytesMax: number;
  /**
   * Maximum number of bytes that one side of a stream may send. It applies both before and after
   * decompression.
   */
  readonly bytesMax: number;
}

export const streamLimits: StreamLimits = {
  nodesMax: 0x1_0000,
  userBytesMax: 20 * 1024 * 1024,
  bytesMax: 20 * 1024 * 1024,
};

/** Maximum size in bytes of a single struct, such as a header or one node state. */
const structBytesMax = 0x1_0000;

const structTypes: ReadonlySet<number> = new Set([messageType.ping, messageType.ackResp, messageType.err]);

/**
 * Reads one stream message. Whenever more data arrives, call `read` again with all bytes from the start.
 * `read` throws `DecodeError` for invalid data.
 */
export class BodyReader {
  readonly #limits: StreamLimits;
  readonly #nodes: PushNodeState[] = [];
  #position = 1;
  #scanner: ValueScanner | undefined;
  #pushPullHeader: ValueOf<typeof pushPullHeader> | undefined;
  #userHeader: ValueOf<typeof userHeader> | undefined;

  constructor(limits: StreamLimits) {
    this.#limits = limits;
  }

  /** Returns the message, or undefined while it is incomplete. */
  read(bytes: Uint8Array): StreamMessage | undefined {
    const type = bytes[0];
    if (type === undefined) return undefined;
    if (type === messageType.pushPull) return this.#readPushPull(bytes);
    if (type === messageType.user) return this.#readUser(bytes);
    if (!structTypes.has(type)) throw new DecodeError('unknown-type');
    const struct = this.#nextStruct(bytes);
    return struct && (decodeStruct(type, new MsgpackReader(struct)) as StreamMessage);
  }

  #readPushPull(bytes: Uint8Array): StreamMessage | undefined {
    this.#pushPullHeader ??= this.#next(bytes, pushPullHeader);
    const header = this.#pushPullHeader;
    if (header === undefined) return undefined;
    if (header.nodes > this.#limits.nodesMax) throw new DecodeError('too-many');
    while (this.#nodes.length < header.nodes) {
      const node = this.#next(bytes, pushNodeState);
      if (node === undefined) return undefined;
      this.#nodes.push(node);
    }
    const userState = this.#raw(bytes, header.userStateLength);
    return userState && { type: 'pushPull', join: header.join, nodes: this.#nodes, userState };
  }

  #readUser(bytes: Uint8Array): StreamMessage | undefined {
    this.#userHeader ??= this.#next(bytes, userHeader);
    const header = this.#userHeader;
    if (header === undefined) return undefined;
    if (header.length === 0) throw new DecodeError('empty');
    const payload = this.#raw(bytes, header.length);
    return payload && { type: 'user', payload };
  }

  #next<T>(bytes: Uint8Array, codec: Codec<T>): T | undefined {
    const struct = this.#nextStruct(bytes);
    return struct && codec.read(new MsgpackReader(struct));
  }

  /** Returns the bytes of the next struct, or undefined while it is incomplete. */
  #nextStruct(bytes: Uint8Array): Uint8Array | undefined {
    this.#scanner ??= new ValueScanner(this.#position, structBytesMax);
    const end = this.#scanner.scan(bytes);
    if (end < 0) return undefined;
    const struct = copyOf(bytes, this.#position, end);
    this.#position = end;
    this.#scanner = undefined;
    return struct;
  }

  #raw(bytes: Uint8Array, length: number): Uint8Array | undefined {
    if (length > this.#limits.userBytesMax) throw new DecodeError('too-large');
    const end = this.#position + length;
    return bytes.length < end ? undefined : copyOf(bytes, this.#position, end);
  }
}

/**
 * Copies a range of bytes, because the decoded message is still used after the stream's buffer has been
 * freed.
 */
function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return new Uint8Array(bytes.subarray(start, end));
}
