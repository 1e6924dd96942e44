/**
 * The gossip messages that rollcall adds to Serf's protocol. They are sent as memberlist user messages, and
 * only to members whose tags show that they understand them. Each consists of a first byte that no Serf
 * message begins with (`rollcallMark`), a message number, and a MessagePack struct.
 */

import { type Decoded, DecodeError, decodeOrError } from './decode-error.ts';
import {
  bool,
  bytes,
  type Codec,
  message,
  readOrZero,
  text,
  u16,
  u32,
  u64,
  type ValueOf,
} from './go-struct.ts';
import { bucketCount, checkMessageSize } from './message-limits.ts';
import { MsgpackReader, MsgpackWriter } from './msgpack.ts';

/** First byte of the payload. Serf's message types are 0 to 9. */
export const rollcallMark = 0xe7;

/** Fields with the sender's next Lamport times for user events, membership and queries. */
const clocks = {
  EventLTime: ['eventLtime', u64],
  LTime: ['ltime', u64],
  QueryLTime: ['queryLtime', u64],
} as const;

/** The codec of each message, keyed by its message number. */
const structs = {
  /**
   * Response to the indirect ping request with this `seqNo`: the host of the pinged member refuses TCP
   * connections to the gossip port.
   */
  1: message('rollcall.portClosed', { From: ['from', text], SeqNo: ['seqNo', u32] }),
  /** Digest of the sender's member list. The receiver replies with `rollcall.buckets`. TCP only. */
  2: message('rollcall.digest', { Digest: ['digest', bytes], ...clocks }),
  /**
   * Reply to `rollcall.digest`. The member list is divided into buckets, and `buckets` contains the hash of
   * each. If both digests are equal, `same` is true and `buckets` is empty.
   */
  3: message('rollcall.buckets', { Buckets: ['buckets', bytes], ...clocks, Same: ['same', bool] }),
  /**
   * The states of the members in some buckets of the sender's member list (the list is divided into buckets,
   * so that only the differing parts are exchanged). The receiver replies with its own states for the same
   * buckets. TCP only.
   */
  4: message('rollcall.nodeStates', {
    /** Bitmap of the included buckets, with one bit per bucket. */
    Buckets: ['buckets', bytes],
    /** Whether recent user events are included. */
    Events: ['events', bool],
    /** An encoded push/pull message with the members in the buckets that `buckets` selects. */
    Table: ['pushPull', bytes],
  }),
  /**
   * Tells the receiver that its packets arrive from this address, which differs from the address that it
   * advertises.
   */
  5: message('rollcall.observedAddress', {
    Addr: ['addr', bytes],
    From: ['from', text],
    Port: ['port', u16],
  }),
};

export type RollcallMessage = ValueOf<(typeof structs)[keyof typeof structs]>;
export type RollcallDigest = Extract<RollcallMessage, { type: 'rollcall.digest' }>;
export type RollcallNodeStates = Extract<RollcallMessage, { type: 'rollcall.nodeStates' }>;

const structByNumber = new Map<number, Codec<RollcallMessage>>(
  Object.entries(structs).map(([number, codec]) => [Number(number), codec]),
);

const numberOf = new Map([...structByNumber].map(([number, codec]) => [codec.zero.type, number]));

export function encodeRollcallMessage(message: RollcallMessage): Uint8Array {
  const number = numberOf.get(message.type)!;
  const writer = new MsgpackWriter();
  writer.byte(rollcallMark);
  writer.byte(number);
  structByNumber.get(number)!.write(writer, message);
  return writer.bytes;
}

export function decodeRollcallMessage(payload: Uint8Array): Decoded<RollcallMessage> {
  return decodeOrError(() => {
    if (payload[0] !== rollcallMark) throw new DecodeError('unknown-type');
    const body = structByNumber.get(payload[1] ?? 0);
    if (body === undefined) throw new DecodeError('unknown-type');
    checkMessageSize(body.zero.type, payload.length);
    const decoded = readOrZero(new MsgpackReader(payload, 2), body);
    if (decoded.type === 'rollcall.nodeStates' && decoded.buckets.length > bucketCount / 8)
      throw new DecodeError('too-large');
    return decoded;
  });
}
