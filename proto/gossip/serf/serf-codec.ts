/**
 * Encodes and decodes Serf's messages. They are sent as memberlist user messages, as the user state of a
 * push/pull, and as payloads of internal queries and their responses.
 */
import { assert } from '../../assert.ts';
import { type Decoded, DecodeError, decodeOrError } from '../decode-error.ts';
import { bytes, type Codec, readOrZero, struct, text, u16 } from '../go-struct.ts';
import { checkMessageSize } from '../message-limits.ts';
import {
  type SerfMessage,
  type SerfQuery,
  type SerfRelay,
  type SerfStructMessage,
  serfStructs,
} from '../messages.ts';
import { MsgpackReader, MsgpackWriter } from '../msgpack.ts';

/** First byte of every Serf message. */
export const serfType = {
  'serf.leave': 0,
  'serf.join': 1,
  'serf.pushPull': 2,
  'serf.userEvent': 3,
  'serf.query': 4,
  'serf.queryResponse': 5,
  'serf.conflictResponse': 6,
  'serf.keyRequest': 7,
  'serf.keyResponse': 8,
  'serf.relay': 9,
} as const;

/** Names of the internal queries that crash stock Serf agents if their payload contains no key. */
const keyQueries = new Set(['_serf_install-key', '_serf_use-key', '_serf_remove-key']);

const relayHeader = struct({
  DestAddr: ['address', struct({ IP: ['ip', bytes], Port: ['port', u16], Zone: ['zone', text] })],
  DestName: ['node', text],
});

const structByType = new Map<number, Codec<SerfStructMessage>>(
  Object.values(serfStructs).map((codec) => [serfType[codec.zero.type], codec]),
);

/** Encodes a Serf message. The result does not include memberlist's `user` type byte. */
export function encodeSerf(message: SerfMessage): Uint8Array {
  const writer = new MsgpackWriter();
  writer.byte(serfType[message.type]);
  if (message.type === 'serf.relay') {
    assert(message.inner.length > 0, 'an empty relayed message');
    const { destAddr: ip, destPort: port, destZone: zone } = message;
    relayHeader.write(writer, { address: { ip, port, zone }, node: message.destName });
    writer.raw(message.inner);
    return writer.bytes;
  }
  if (message.type === 'serf.query')
    assert(!crashesStockAgents(message), 'a query that crashes stock agents');
  (serfStructs[message.type] as Codec<SerfStructMessage>).write(writer, message);
  return writer.bytes;
}

/** Decodes a Serf message. Extra bytes after the body are ignored, but count toward the size limit. */
export function decodeSerf(encoded: Uint8Array): Decoded<SerfMessage> {
  return decodeOrError(() => readSerf(encoded));
}

function readSerf(encoded: Uint8Array): SerfMessage {
  const type = encoded[0];
  if (type === undefined) throw new DecodeError('empty');
  const reader = new MsgpackReader(encoded, 1);
  if (type === serfType['serf.relay']) return readRelay(encoded, reader);
  const codec = structByType.get(type);
  if (codec === undefined) throw new DecodeError('unknown-type');
  checkMessageSize(codec.zero.type, encoded.length);
  const message = readOrZero(reader, codec);
  // Reject a query that would crash stock Serf agents, so that this agent never forwards it to them.
  if (message.type === 'serf.query' && crashesStockAgents(message)) throw new DecodeError('bad-query');
  return message;
}

function readRelay(encoded: Uint8Array, reader: MsgpackReader): SerfRelay {
  checkMessageSize('serf.relay', encoded.length);
  const { address, node } = readOrZero(reader, relayHeader);
  const inner = encoded.subarray(reader.position);
  if (inner.length === 0) throw new DecodeError('empty');
  return {
    type: 'serf.relay',
    destAddr: address.ip,
    destPort: address.port,
    destZone: address.zone,
    destName: node,
    inner,
  };
}

/**
 * Whether the query would make Serf 0.9 panic: it has an empty filter, or it is a keyring query without a
 * key.
 */
function crashesStockAgents(message: SerfQuery): boolean {
  if (message.filters.some((filter) => filter.length === 0)) return true;
  return keyQueries.has(message.name) && (message.payload === null || message.payload.length === 0);
}
