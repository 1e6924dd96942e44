/**
 * Encodes and decodes memberlist's messages: a type byte and a MessagePack struct. `packet.ts` (UDP) and
 * `stream.ts` (TCP) add labels, encryption and compression.
 */
import { assert } from '../assert.ts';
import { type Decoded, DecodeError, decodeOrError } from './decode-error.ts';
import { bool, bytes, type Codec, encodeWithType, integer, readOrZero, struct, u64 } from './go-struct.ts';
import { checkMessageSize } from './message-limits.ts';
import {
  memberlistStructs,
  type PacketMessage,
  type PushPull,
  pushNodeState,
  type StreamMessage,
  type StructMessage,
} from './messages.ts';
import { MsgpackReader, MsgpackWriter } from './msgpack.ts';

/** First byte of every message and wrapper. */
export const messageType = {
  ping: 0,
  indirectPing: 1,
  ackResp: 2,
  suspect: 3,
  alive: 4,
  dead: 5,
  pushPull: 6,
  compound: 7,
  user: 8,
  compress: 9,
  encrypt: 10,
  nackResp: 11,
  hasCrc: 12,
  err: 13,
  hasLabel: 244,
} as const;

/** Header of a push/pull message. The node states and the user state follow it. */
export const pushPullHeader = struct({
  Join: ['join', bool],
  Nodes: ['nodes', u64],
  UserStateLen: ['userStateLength', u64],
});

/** Header that precedes a user message on TCP. */
export const userHeader = struct({ UserMsgLen: ['length', u64] });

/** The body of a compressed message. */
export const compressBody = struct({ Algo: ['algorithm', integer(0, 0xff)], Buf: ['buffer', bytes] });

const structByType = new Map<number, Codec<StructMessage>>(
  Object.values(memberlistStructs).map((codec) => [messageType[codec.zero.type], codec]),
);

/** Encodes a message for a UDP packet. */
export function encodeMessage(message: PacketMessage): Uint8Array {
  if (message.type !== 'user') return encodeStruct(message);
  assert(message.payload.length > 0, 'an empty user message');
  const encoded = new Uint8Array(1 + message.payload.length);
  encoded[0] = messageType.user;
  encoded.set(message.payload, 1);
  return encoded;
}

/** Encodes a message for a TCP stream. */
export function encodeStreamMessage(message: StreamMessage): Uint8Array {
  switch (message.type) {
    case 'pushPull':
      return encodePushPull(message);
    case 'user': {
      const writer = new MsgpackWriter(message.payload.length + 32);
      writer.byte(messageType.user);
      userHeader.write(writer, { length: message.payload.length });
      writer.raw(message.payload);
      return writer.bytes;
    }
    default:
      return encodeStruct(message);
  }
}

/** Decodes one message of a UDP packet. As in memberlist, extra bytes after the struct are ignored. */
export function decodeMessage(encoded: Uint8Array): Decoded<PacketMessage> {
  return decodeOrError(() => readMessage(encoded));
}

/** Like `decodeMessage`, but throws `DecodeError`. */
export function readMessage(encoded: Uint8Array): PacketMessage {
  const type = encoded[0];
  if (type === undefined) throw new DecodeError('empty');
  if (type === messageType.user) {
    if (encoded.length === 1) throw new DecodeError('empty');
    return { type: 'user', payload: encoded.subarray(1) };
  }
  if (type === messageType.err) throw new DecodeError('unknown-type');
  return decodeStruct(type, new MsgpackReader(encoded, 1)) as PacketMessage;
}

/**
 * Decodes the struct of a message with the given type byte. Throws `DecodeError` if messages of that type are
 * not a single struct.
 */
export function decodeStruct(type: number, reader: MsgpackReader): StructMessage {
  const codec = structByType.get(type);
  if (codec === undefined) throw new DecodeError('unknown-type');
  checkMessageSize(codec.zero.type, reader.length);
  return readOrZero(reader, codec);
}

function encodeStruct(message: StructMessage): Uint8Array {
  const codec = memberlistStructs[message.type] as Codec<StructMessage>;
  return encodeWithType(messageType[message.type], codec, message);
}

function encodePushPull(message: PushPull): Uint8Array {
  const writer = new MsgpackWriter(64 + message.nodes.length * 160 + message.userState.length);
  writer.byte(messageType.pushPull);
  pushPullHeader.write(writer, {
    join: message.join,
    nodes: message.nodes.length,
    userStateLength: message.userState.length,
  });
  for (const node of message.nodes) pushNodeState.write(writer, node);
  writer.raw(message.userState);
  return writer.bytes;
}
