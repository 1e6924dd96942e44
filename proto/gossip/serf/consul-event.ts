/**
 * Encodes and decodes Consul's events. They are Serf user events named `consul:event:NAME`, whose payload
 * contains the event's ID, its filters and the user's own payload (`docs/internals/gossip-protocol.md`,
 * Consul). Other events that begin with `consul:` are internal to Consul.
 */
import { decodeUntrusted, encode } from '../../encoding/codec.ts';
import { isRecord } from '../../encoding/type-guards.ts';

export const consulPrefix = 'consul:';
export const consulEventPrefix = `${consulPrefix}event:`;

export interface ConsulEvent {
  /** A UUID. */
  readonly id: string;
  readonly name: string;
  readonly payload: Uint8Array;
  /**
   * Regular expressions for the node name, the name of a service of the node, and a tag of that service; ''
   * for any.
   */
  readonly nodeFilter: string;
  readonly serviceFilter: string;
  readonly tagFilter: string;
  readonly version: number;
}

/** Serf's maximum size of a user event, in bytes. */
const bytesMax = 9_216;
/** An event has 15 values. The rest is room for keys of later versions. */
const valuesMax = 256;

/** Returns the payload of the user event. As in Consul, empty fields are left out. */
export function encodeConsulEvent(event: ConsulEvent): Uint8Array {
  const { id, name, nodeFilter, payload, serviceFilter, tagFilter, version } = event;
  const fields: ReadonlyArray<readonly [key: string, value: unknown, isEmpty: boolean]> = [
    ['ID', id, false],
    ['n', name, false],
    ['nf', nodeFilter, nodeFilter === ''],
    ['p', payload, payload.length === 0],
    ['sf', serviceFilter, serviceFilter === ''],
    ['tf', tagFilter, tagFilter === ''],
    ['v', version, false],
  ];
  // Encoding a Map takes two bytes less than encoding an object, which matters because events are limited to
  // 512 bytes.
  return encode(new Map(fields.filter(([, , isEmpty]) => !isEmpty).map(([key, value]) => [key, value])));
}

/** Decodes the payload of a user event, or returns undefined if it is invalid. Unknown keys are ignored. */
export function decodeConsulEvent(payload: Uint8Array): ConsulEvent | undefined {
  const body = decoded(payload);
  if (!isRecord(body)) return undefined;
  const { ID: id, n: name, nf: nodeFilter = '', p = null, sf: serviceFilter = '', tf: tagFilter = '' } = body;
  const { v: version = 1 } = body;
  const bytes = p === null ? new Uint8Array(0) : bytesOf(p);
  if (typeof id !== 'string' || typeof name !== 'string' || bytes === undefined) return undefined;
  if (typeof nodeFilter !== 'string' || typeof serviceFilter !== 'string') return undefined;
  if (typeof tagFilter !== 'string' || typeof version !== 'number' || !Number.isFinite(version))
    return undefined;
  return { id, name, payload: bytes, nodeFilter, serviceFilter, tagFilter, version };
}

/**
 * Returns a copy of a byte field, not a view into the packet. A string is accepted too, because old
 * MessagePack codecs send bytes as text.
 */
function bytesOf(value: unknown): Uint8Array | undefined {
  if (typeof value === 'string') return new Uint8Array(Buffer.from(value, 'utf8'));
  return value instanceof Uint8Array ? new Uint8Array(value) : undefined;
}

function decoded(payload: Uint8Array): unknown {
  try {
    return decodeUntrusted(payload, { bytesMax, valuesMax });
  } catch {
    return undefined;
  }
}
