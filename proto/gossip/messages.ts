/**
 * The messages of memberlist, and of Serf inside memberlist's user messages, with their fields as they are
 * sent (`docs/internals/gossip-protocol.md`). `memberlist-codec.ts` and `serf/serf-codec.ts` encode and
 * decode them.
 *
 * Byte fields of a decoded message are views into the packet: copy them to keep them. A field is null only
 * where memberlist distinguishes nil from empty. Text that is not valid UTF-8 is kept without loss
 * (`lossless-text.ts`).
 *
 * An IP address has 4 or 16 bytes. A member must pass it on with the same bytes, because memberlist compares
 * addresses byte by byte.
 */
import { assert } from '../assert.ts';
import { DecodeError } from './decode-error.ts';
import {
  bool,
  bytes,
  type Codec,
  i64,
  integer,
  list,
  mapCodec,
  message,
  nullable,
  omitEmpty,
  struct,
  text,
  u8,
  u16,
  u32,
  u64,
  type ValueOf,
} from './go-struct.ts';

/**
 * The highest incarnation number (32 bits). A member cannot refute a suspicion at this incarnation, because
 * there is no higher number.
 */
export const incarnationMax = 0xffff_ffff;

/**
 * Codec for the vector of protocol versions, which has 0 or 6 bytes. Any other length crashes memberlist
 * before 0.2.4, so it is rejected and never sent.
 */
const vsn: Codec<Uint8Array> = {
  zero: bytes.zero,
  write(writer, value) {
    assert(value.length === 0 || value.length === 6, `a version vector of ${value.length} bytes`);
    bytes.write(writer, value);
  },
  read(reader) {
    const value = bytes.read(reader);
    if (value.length !== 0 && value.length !== 6) throw new DecodeError('bad-vsn');
    return value;
  },
};

/**
 * The state of a member in a push/pull. An unrecognized state number is decoded as `unknown`, which is never
 * sent.
 */
type NodeStateName = 'alive' | 'suspect' | 'dead' | 'left' | 'unknown';

const stateNames: readonly NodeStateName[] = ['alive', 'suspect', 'dead', 'left'];

const nodeState: Codec<NodeStateName> = {
  zero: 'alive',
  write(writer, value) {
    assert(value !== 'unknown', 'cannot send an unknown state');
    writer.int(stateNames.indexOf(value));
  },
  read: (reader) => stateNames[i64.read(reader)] ?? 'unknown',
};

/**
 * The fields of a ping that say where to send the ack. Members older than memberlist 0.2.0 do not send them.
 */
const source = {
  /** IP address of 4 or 16 bytes. If it is empty, the ack goes to the source address of the packet. */
  SourceAddr: ['sourceAddr', omitEmpty(bytes)],
  SourceNode: ['sourceNode', omitEmpty(text)],
  SourcePort: ['sourcePort', omitEmpty(u16)],
} as const;

const suspectOrDead = {
  From: ['from', text],
  Incarnation: ['incarnation', u32],
  Node: ['node', text],
} as const;

/** memberlist's messages that are a single struct. */
export const memberlistStructs = {
  /**
   * A direct ping. `node` is the name of the member that should reply. If `node` is empty, whichever member
   * receives the ping replies.
   */
  ping: message('ping', { Node: ['node', text], SeqNo: ['seqNo', u32], ...source }),
  /** A request to ping another member. */
  indirectPing: message('indirectPing', {
    /** Whether the receiver should reply with a nack if the pinged member does not answer. */
    Nack: ['nack', bool],
    Node: ['node', text],
    /** Port of the member to ping. 0 means the same port as the receiver's. */
    Port: ['port', u16],
    SeqNo: ['seqNo', u32],
    ...source,
    Target: ['target', bytes],
  }),
  /** The reply to a ping. Its payload is the sender's network coordinate (`coordinate.ts`), or null. */
  ackResp: message('ackResp', { Payload: ['payload', nullable(bytes)], SeqNo: ['seqNo', u32] }),
  /** Response to an indirect ping request: the pinged member did not answer. */
  nackResp: message('nackResp', { SeqNo: ['seqNo', u32] }),
  suspect: message('suspect', suspectOrDead),
  alive: message('alive', {
    /**
     * IP address of the member. Forward it unchanged, because the 4-byte and 16-byte forms of one address
     * count as different addresses.
     */
    Addr: ['addr', bytes],
    Incarnation: ['incarnation', u32],
    /** Encoded tags (`tags.ts`). */
    Meta: ['meta', bytes],
    Node: ['node', text],
    /** Gossip port of the member. 0 means the same port as the receiver's. */
    Port: ['port', u16],
    /**
     * Protocol versions of memberlist (minimum, maximum, current), then of Serf. 6 bytes, or empty when the
     * sender has none.
     */
    Vsn: ['vsn', vsn],
  }),
  /**
   * Announces that `node` is gone. If `from` equals `node`, the member is leaving voluntarily. Otherwise the
   * member `from` has declared it dead.
   */
  dead: message('dead', suspectOrDead),
  /** Response to a stream that could not be decoded. TCP only. */
  err: message('err', { Error: ['error', text] }),
};

type Struct<Name extends keyof typeof memberlistStructs> = ValueOf<(typeof memberlistStructs)[Name]>;

export type Ping = Struct<'ping'>;
export type IndirectPing = Struct<'indirectPing'>;
export type AckResp = Struct<'ackResp'>;
export type Suspect = Struct<'suspect'>;
export type Alive = Struct<'alive'>;
export type Dead = Struct<'dead'>;
export type Err = Struct<'err'>;
export type StructMessage = Struct<keyof typeof memberlistStructs>;

/** State of one member in a push/pull. */
export const pushNodeState = struct({
  Addr: ['addr', bytes],
  Incarnation: ['incarnation', u32],
  Meta: ['meta', bytes],
  Name: ['name', text],
  Port: ['port', u16],
  State: ['state', nodeState],
  Vsn: ['vsn', vsn],
});
export type PushNodeState = ValueOf<typeof pushNodeState>;

/** A full state exchange, with the state of every member that the sender knows. TCP only. */
export interface PushPull {
  readonly type: 'pushPull';
  readonly join: boolean;
  readonly nodes: readonly PushNodeState[];
  /** A Serf message (`serf.pushPull`), still encoded; may be empty. */
  readonly userState: Uint8Array;
}

/** A memberlist user message. Its payload is an encoded Serf message, which is passed on unchanged. */
export interface User {
  readonly type: 'user';
  readonly payload: Uint8Array;
}

export type PacketMessage = Exclude<StructMessage, Err> | User;

export type StreamMessage = PushPull | Ping | AckResp | Err | User;

/** User events with the same Lamport time. */
const recentEvents = struct({
  Events: ['events', list(struct({ Name: ['name', text], Payload: ['payload', nullable(bytes)] }))],
  LTime: ['ltime', u64],
});
export type RecentEvents = ValueOf<typeof recentEvents>;

/** Bits of `SerfQuery.flags`. */
export const queryFlagAck = 1;
export const queryFlagNoBroadcast = 2;
/** Bit of `SerfQueryResponse.flags` that marks the message as a mere ack of the query, not an answer. */
export const responseFlagAck = 1;

/** Answer to a name conflict query: the member that the responding node knows under the disputed name. */
const conflictMember = struct({
  Addr: ['addr', bytes],
  DelegateCur: ['delegateCur', u8],
  DelegateMax: ['delegateMax', u8],
  DelegateMin: ['delegateMin', u8],
  Name: ['name', text],
  Port: ['port', u16],
  ProtocolCur: ['protocolCur', u8],
  ProtocolMax: ['protocolMax', u8],
  ProtocolMin: ['protocolMin', u8],
  /** Serf's member status: 0 none, 1 alive, 2 leaving, 3 left, 4 failed. */
  Status: ['status', integer(0, 4) as Codec<0 | 1 | 2 | 3 | 4>],
  Tags: ['tags', mapCodec(text)],
});
export type ConflictMember = ValueOf<typeof conflictMember>;

/**
 * The payload of a response to a name conflict query. `member` is null if the responder does not know the
 * name.
 */
interface SerfConflictResponse {
  readonly type: 'serf.conflictResponse';
  readonly member: ConflictMember | null;
}

/**
 * Codec for a conflict response. On the wire, the body is the member itself or nil, not a struct with a
 * `member` field.
 */
const conflictResponse: Codec<SerfConflictResponse> = {
  zero: { type: 'serf.conflictResponse', member: null },
  write: (writer, { member }) => nullable(conflictMember).write(writer, member),
  read: (reader) => ({ type: 'serf.conflictResponse', member: conflictMember.read(reader) }),
};

/** Serf's messages except `serf.relay`. */
export const serfStructs = {
  /** A leave intent. With `prune`, receivers also remove the member from their member lists. */
  'serf.leave': message('serf.leave', {
    LTime: ['ltime', u64],
    Node: ['node', text],
    Prune: ['prune', bool],
  }),
  'serf.join': message('serf.join', { LTime: ['ltime', u64], Node: ['node', text] }),
  'serf.pushPull': message('serf.pushPull', {
    EventLTime: ['eventLtime', u64],
    /**
     * Recent user events. Serf sends null for each empty slot of its event buffer, but these slots may also
     * be left out.
     */
    Events: ['events', list(nullable(recentEvents))],
    LTime: ['ltime', u64],
    LeftMembers: ['leftMembers', list(text)],
    QueryLTime: ['queryLtime', u64],
    /** The Lamport time of the last join or leave intent for each member, keyed by member name. */
    StatusLTimes: ['statusLtimes', mapCodec(u64)],
  }),
  'serf.userEvent': message('serf.userEvent', {
    /**
     * Whether the event may be coalesced: if several events have the same name, only the newest has to be
     * delivered.
     */
    CC: ['cc', bool],
    LTime: ['ltime', u64],
    Name: ['name', text],
    Payload: ['payload', nullable(bytes)],
  }),
  'serf.query': message('serf.query', {
    /** Address for responses. */
    Addr: ['addr', bytes],
    /** Encoded filters (`query-filter.ts`). A node answers only if it matches all of them. */
    Filters: ['filters', list(bytes, { nilWhenEmpty: true })],
    Flags: ['flags', u32],
    /** Random ID of the query. Serf generates 31 bits, but any 32-bit value is accepted. */
    ID: ['id', u32],
    LTime: ['ltime', u64],
    Name: ['name', text],
    Payload: ['payload', nullable(bytes)],
    Port: ['port', u16],
    RelayFactor: ['relayFactor', u8],
    /** Name of the node that sent the query. Empty if the sender is older than Serf 0.9.0. */
    SourceNode: ['sourceNode', text],
    Timeout: ['timeoutNs', i64],
  }),
  'serf.queryResponse': message('serf.queryResponse', {
    Flags: ['flags', u32],
    From: ['from', text],
    ID: ['id', u32],
    LTime: ['ltime', u64],
    Payload: ['payload', nullable(bytes)],
  }),
  'serf.conflictResponse': conflictResponse,
  /** The payload of a keyring query. `key` is the raw key, or empty for `list`. */
  'serf.keyRequest': message('serf.keyRequest', { Key: ['key', bytes] }),
  /** The payload of a response to a keyring query. Keys are in base64. */
  'serf.keyResponse': message('serf.keyResponse', {
    /** The responder's keys for a `list` query, and null for other queries. */
    Keys: ['keys', nullable(list(text))],
    Message: ['message', text],
    /** The responder's primary key. Empty if the responder is older than Serf 0.9.4. */
    PrimaryKey: ['primaryKey', text],
    Result: ['result', bool],
  }),
};

type SerfStruct<Name extends keyof typeof serfStructs> = ValueOf<(typeof serfStructs)[Name]>;

export type SerfLeave = SerfStruct<'serf.leave'>;
export type SerfJoin = SerfStruct<'serf.join'>;
export type SerfPushPull = SerfStruct<'serf.pushPull'>;
export type SerfUserEvent = SerfStruct<'serf.userEvent'>;
export type SerfQuery = SerfStruct<'serf.query'>;
export type SerfQueryResponse = SerfStruct<'serf.queryResponse'>;
export type SerfKeyResponse = SerfStruct<'serf.keyResponse'>;
export type SerfStructMessage = SerfStruct<keyof typeof serfStructs>;

/** Asks the receiver to forward `inner`, as a user message, to the destination address. */
export interface SerfRelay {
  readonly type: 'serf.relay';
  readonly destAddr: Uint8Array;
  readonly destPort: number;
  /** IPv6 zone, normally empty. */
  readonly destZone: string;
  /** Node name of the destination. Empty if the sender is older than Serf 0.9.0. */
  readonly destName: string;
  /** An encoded Serf message. */
  readonly inner: Uint8Array;
}

export type SerfMessage = SerfStructMessage | SerfRelay;
