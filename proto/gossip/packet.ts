/**
 * UDP packets: one or more messages with optional layers around them:
 *
 *     label | encryption | checksum | compression | compound
 *
 * Decoding never throws: it returns the messages that could be decoded, and the errors.
 *
 * The checksum is only for receivers with memberlist protocol 5. A compound holds several messages.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../assert.ts';
import { DecodeError, type DecodeErrorReason } from './decode-error.ts';
import { open, type Seal, type SealVersion, seal, sealOverhead } from './encryption.ts';
import { labelOverhead, skipLabel, withLabel } from './label.ts';
import { compress, decompress } from './lzw.ts';
import { compressBody, decodeMessage, messageType, readMessage } from './memberlist-codec.ts';
import type { PacketMessage } from './messages.ts';
import { MsgpackReader, MsgpackWriter } from './msgpack.ts';

/**
 * Default maximum size of a UDP payload that rollcall sends, including label, encryption and checksum. With
 * the IPv6 header (40 bytes) and the UDP header (8 bytes), it fits an MTU of 1,280, which is the minimum for
 * IPv6 and is common in VPNs. Larger incoming packets are accepted, because memberlist sends 1,400 bytes and
 * more.
 */
export const packetBytesDefault = 1232;
/** Bytes that each message adds to a compound message, for its length field. */
export const partOverhead = 2;
/** Maximum number of messages in one compound message. memberlist up to 0.2.3 cannot decode more. */
export const partsMax = 127;

/** Limit for all decompressed data of a packet. Valid packets have less than 2 KB. */
const decompressedBytesMax = 256 * 1024;
const layersMax = 8;
const messagesMax = 1024;

const crcBytes = 5;
const compoundHeadBytes = 2;

export interface PacketOptions {
  /** The cluster's label (see `label.ts`), or empty if it has none. */
  readonly label: Uint8Array;
  /** Whether to add a checksum. Set it only for receivers that support memberlist protocol 5. */
  readonly crc: boolean;
  /** Whether to try compression. The compressed form is sent only if it is smaller. */
  readonly compress: boolean;
  readonly seal: Seal | null;
  /** Whether compressed data begins with an LZW clear code (see `compress` in `lzw.ts`). Default: true. */
  readonly lzwInitialClear?: boolean;
}

export interface DecryptOptions {
  readonly label: Uint8Array;
  /** Gossip keys, which are tried in order. If there are none, packets must be unencrypted. */
  readonly keys: readonly Uint8Array[];
}

export interface DecodedPacket {
  readonly messages: readonly PacketMessage[];
  /**
   * One error for each part that could not be decoded. A packet that is invalid as a whole has one error and
   * no messages.
   */
  readonly errors: readonly DecodeErrorReason[];
}

/**
 * Returns how many bytes of a packet remain for piggybacked broadcasts, after its first messages have taken
 * `firstBytes` bytes. Each broadcast also needs `partOverhead`. Room for a checksum is always reserved.
 */
export function packetRoom(options: {
  readonly label: Uint8Array;
  /** Encryption format version, or null if packets are not encrypted. */
  readonly sealVersion: SealVersion | null;
  readonly firstBytes?: number;
  readonly packetBytesMax?: number;
}): number {
  const { label, sealVersion, firstBytes = 0, packetBytesMax = packetBytesDefault } = options;
  const sealing = sealVersion === null ? 0 : sealOverhead(sealVersion);
  return packetBytesMax - firstBytes - compoundHeadBytes - crcBytes - sealing - labelOverhead(label);
}

/** Builds a UDP packet from 1 to `partsMax` messages that `encodeMessage` has encoded. */
export function encodePacket(messages: readonly Uint8Array[], options: PacketOptions): Uint8Array {
  let body = messages.length === 1 ? messages[0]! : compound(messages);
  assert(body.length > 0, 'an empty message crashes stock agents');
  if (options.compress) {
    const compressed = encodeCompressed(body, options.lzwInitialClear);
    if (compressed.length < body.length) body = compressed;
  }
  if (options.crc) body = withCrc(body);
  if (options.seal !== null) body = seal(body, options.seal, options.label);
  return withLabel(options.label, body);
}

export function decodePacket(packet: Uint8Array, options: DecryptOptions): DecodedPacket {
  const reader = new PacketReader();
  reader.attempt(() => {
    const start = skipLabel(packet, options.label);
    if (start < 0) throw new DecodeError(packet.length === 0 ? 'empty' : 'truncated');
    // Use a plain Uint8Array view, even if the socket passed a Buffer.
    let body = new Uint8Array(packet.buffer, packet.byteOffset + start, packet.length - start);
    if (options.keys.length > 0) body = decrypt(body, options);
    reader.read(verifyCrc(body), 0);
  });
  return { messages: reader.messages, errors: reader.errors };
}

/** Wraps `body` in a compress message, for UDP and TCP. */
export function encodeCompressed(body: Uint8Array, initialClear = true): Uint8Array {
  const buffer = compress(body, initialClear);
  const writer = new MsgpackWriter(buffer.length + 16);
  writer.byte(messageType.compress);
  compressBody.write(writer, { algorithm: 0, buffer });
  return writer.bytes;
}

/**
 * Unwraps a compress message and returns its content. Throws `DecodeError` if the data is invalid or
 * decompresses to more than `bytesMax` bytes.
 */
export function decodeCompressed(encoded: Uint8Array, bytesMax: number): Uint8Array {
  const { algorithm, buffer } = compressBody.read(new MsgpackReader(encoded, 1));
  if (algorithm !== 0) throw new DecodeError('bad-compression');
  return decompress(buffer, bytesMax);
}

class PacketReader {
  readonly messages: PacketMessage[] = [];
  readonly errors: DecodeErrorReason[] = [];
  #bytesLeft = decompressedBytesMax;

  /**
   * Runs `read` and records a `DecodeError` instead of throwing it, so that the other parts of the packet are
   * still decoded.
   */
  attempt(read: () => void): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.errors.push(error.reason);
    }
  }

  read(body: Uint8Array, depth: number): void {
    if (depth > layersMax) throw new DecodeError('too-deep');
    if (body[0] === messageType.compound) this.#readCompound(body, depth);
    else if (body[0] === messageType.compress) {
      this.read(this.#decompress(body), depth + 1);
    } else this.messages.push(readMessage(body));
  }

  /**
   * Decompresses one part of the packet, and subtracts its size from the bytes that the packet may still
   * decompress to. After a failure no bytes remain, so a packet with many decompression bombs costs no more
   * than a packet with one.
   */
  #decompress(body: Uint8Array): Uint8Array {
    const bytesLeft = this.#bytesLeft;
    this.#bytesLeft = 0;
    const decompressed = decodeCompressed(body, bytesLeft);
    this.#bytesLeft = bytesLeft - decompressed.length;
    return decompressed;
  }

  /**
   * Decodes the parts of a compound message. If the message is truncated, the parts before the cut are still
   * decoded.
   */
  #readCompound(body: Uint8Array, depth: number): void {
    const count = body[1];
    if (count === undefined) throw new DecodeError('truncated');
    let start = 2 + count * 2;
    if (start > body.length) throw new DecodeError('truncated');
    for (let i = 0; i < count; i++) {
      const end = start + body[2 + i * 2]! * 256 + body[3 + i * 2]!;
      if (end > body.length) throw new DecodeError('truncated');
      if (this.messages.length + this.errors.length >= messagesMax) throw new DecodeError('too-many');
      const part = body.subarray(start, end);
      this.attempt(() => this.read(part, depth + 1));
      start = end;
    }
  }
}

function compound(messages: readonly Uint8Array[]): Uint8Array {
  assert(messages.length > 0 && messages.length <= partsMax, `a compound of ${messages.length} parts`);
  let length = 2;
  for (const message of messages) length += 2 + message.length;
  const body = new Uint8Array(length);
  body[0] = messageType.compound;
  body[1] = messages.length;
  let start = 2 + 2 * messages.length;
  for (const [i, message] of messages.entries()) {
    assert(message.length > 0, 'an empty message crashes stock agents');
    assert(message.length <= 0xffff, `a part of ${message.length} bytes`);
    body[2 + 2 * i] = message.length >> 8;
    body[3 + 2 * i] = message.length & 0xff;
    body.set(message, start);
    start += message.length;
  }
  return body;
}

function withCrc(body: Uint8Array): Uint8Array {
  const framed = new Uint8Array(crcBytes + body.length);
  framed[0] = messageType.hasCrc;
  new DataView(framed.buffer).setUint32(1, crc32(body));
  framed.set(body, crcBytes);
  return framed;
}

/** Verifies and removes the checksum, if there is one. */
function verifyCrc(body: Uint8Array): Uint8Array {
  if (body[0] !== messageType.hasCrc) return body;
  if (body.length < crcBytes) throw new DecodeError('truncated');
  const covered = body.subarray(crcBytes);
  const expected = new DataView(body.buffer, body.byteOffset).getUint32(1);
  if (covered.length === 0) throw new DecodeError('empty');
  if (crc32(covered) !== expected) throw new DecodeError('bad-crc');
  return covered;
}

function decrypt(body: Uint8Array, { keys, label }: DecryptOptions): Uint8Array {
  try {
    return open(body, keys, label);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    // An unencrypted ping has the same first byte as an encrypted packet. If the bytes are a valid plain
    // message, report that encryption is missing instead of reporting a wrong key.
    throw decodeMessage(body).message === undefined ? error : new DecodeError('not-encrypted');
  }
}
