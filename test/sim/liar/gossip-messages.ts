/**
 * Generates gossip messages from the codecs of memberlist, Serf and rollcall. The zero value of a codec gives
 * its fields and their types.
 */
import { textToIp } from '../../../agent/gossip/core/members/addresses.ts';
import { encodeStreamMessage } from '../../../proto/gossip/memberlist-codec.ts';
import {
  memberlistStructs,
  type PacketMessage,
  type PushPull,
  pushNodeState,
  type StreamMessage,
  serfStructs,
} from '../../../proto/gossip/messages.ts';
import {
  decodeRollcallMessage,
  encodeRollcallMessage,
  rollcallMark,
} from '../../../proto/gossip/rollcall-messages.ts';
import { encodeFilter } from '../../../proto/gossip/serf/query-filter.ts';
import { encodeSerf } from '../../../proto/gossip/serf/serf-codec.ts';
import { encodeTags } from '../../../proto/gossip/serf/tags.ts';
import type { Values } from './values.ts';

const msgpackNil = 0xc0;
const rollcallZeros = Array.from({ length: 32 }, (_, type) => type).flatMap(
  (type) => decodeRollcallMessage(Uint8Array.of(rollcallMark, type, msgpackNil)).message ?? [],
);
const { err: _, ...packetStructs } = memberlistStructs;
/** The messages that change the state of a member are listed again, so that they are drawn more often. */
const memberlistZeros = [
  ...Object.values(packetStructs),
  ...(['alive', 'alive', 'alive', 'alive', 'suspect', 'dead', 'dead'] as const).map(
    (type) => packetStructs[type],
  ),
].map(({ zero }) => zero);
const serfZeros = [
  ...Object.values(serfStructs),
  ...(['serf.leave', 'serf.leave', 'serf.userEvent', 'serf.query'] as const).map((type) => serfStructs[type]),
].map(({ zero }) => zero);
const eventNames = ['rollcall:check', 'rollcall:agent-stalled', 'rollcall:agent-resumed', 'consul:event:a'];
const queryNames = [
  'rollcall:members',
  'rollcall:health',
  ...['conflict', 'ping', 'install-key', 'use-key', 'remove-key', 'list-keys'].map((name) => `_serf_${name}`),
];
const optionalTags = ['id', 'id', 'rc_port', 'rc_expect', 'rc_level', 'rc_copy_of', 'rc_exit', 'rc_http'];

export function packetMessage(values: Values): PacketMessage {
  const { random } = values;
  if (random.chance(0.6)) return filled(random.pick(memberlistZeros), values);
  if (random.chance(0.2)) return rollcallMessage(values);
  const inner = encodeSerf(filled(random.pick(serfZeros), values));
  if (random.chance(0.8)) return { type: 'user', payload: inner };
  // A relayed message arrives from the address of an honest member.
  const { name: destName, address } = random.pick(values.known.members);
  const to = { destName, destAddr: textToIp(address.host), destPort: address.port, destZone: '' };
  return { type: 'user', payload: encodeSerf({ type: 'serf.relay', ...to, inner }) };
}

export function streamMessage(values: Values): StreamMessage {
  return values.random.chance(0.7) ? pushPull(values) : rollcallMessage(values);
}

export function pushPull(values: Values): PushPull {
  const { random, known } = values;
  const nodes = values.some(() => filled(pushNodeState.zero, values));
  // The same lie about a whole group of members.
  if (nodes.length > 0 && random.chance(0.3)) {
    for (const { name, tags } of random.pick([known.members, known.invented]))
      nodes.push({ ...nodes[0]!, name, meta: encodeTags(changedTags(tags, values)) });
  }
  const userState = encodeSerf(filled(serfStructs['serf.pushPull'].zero, values));
  return { type: 'pushPull', join: random.chance(0.5), nodes, userState };
}

export function rollcallMessage(values: Values): Extract<PacketMessage, { type: 'user' }> {
  return { type: 'user', payload: encodeRollcallMessage(filled(values.random.pick(rollcallZeros), values)) };
}

/** Returns a message with the fields of `zero`. */
export function filled<Message extends object>(zero: Message, values: Values): Message {
  const type = 'type' in zero ? zero.type : '';
  const entries = Object.entries(zero).map(([field, value]) => {
    const special = specialFields[`${type}.${field}`] ?? specialFields[field];
    return [field, special === undefined ? plainField(field, value, values) : special(values)];
  });
  return Object.fromEntries(entries);
}

function plainField(field: string, zero: unknown, values: Values): unknown {
  if (field === 'type') return zero;
  if (typeof zero === 'boolean') return values.random.chance(0.5);
  if (typeof zero === 'string') return values.text(`.${field}`);
  if (typeof zero === 'number') return Math.min(values.number(`.${field}`), maximumOf(field));
  if (/addr|target/i.test(field)) return textToIp(values.address().host);
  if (zero instanceof Uint8Array) return values.random.bytes(values.random.pick([8, 16, 32]));
  return values.some(() => values.text(`.${field}`));
}

function maximumOf(field: string): number {
  if (/ltime|Ns$/i.test(field)) return Number.MAX_SAFE_INTEGER;
  if (/port/i.test(field)) return 0xffff;
  return field === 'relayFactor' ? 0xff : 0xffff_ffff;
}

/** The fields with a format that their zero value does not show. */
const specialFields: Readonly<Record<string, (values: Values) => unknown>> = {
  meta: (values) => encodeTags(changedTags(values.member().tags, values)),
  vsn: ({ random }) =>
    random.chance(0.9) ? Uint8Array.of(1, 5, 2, 2, 5, 4) : random.bytes(6).map((byte) => byte % 6),
  state: ({ random }) => random.pick(['alive', 'alive', 'suspect', 'dead', 'left']),
  // A `dead` message from the member itself means that the member has left.
  from: (values) => values.random.pick([values.member(), values.random.pick(values.known.members)]).name,
  payload,
  pushPull: (values) => encodeStreamMessage(pushPull(values)),
  filters: (values) => values.some(() => encodeFilter({ kind: 'nodes', nodes: [values.member().name] })),
  statusLtimes: (values) =>
    new Map(values.some(() => [values.member().name, values.number('ltime')] as const)),
  member: (values) => ({
    ...filled({ name: '', addr: null, port: 0 }, values),
    ...{ delegateCur: 4, delegateMax: 5, delegateMin: 2, protocolCur: 2, protocolMax: 5, protocolMin: 1 },
    status: values.random.int(0, 5),
    tags: changedTags(values.member().tags, values),
  }),
  'serf.userEvent.name': ({ random }) => random.pick(eventNames),
  'serf.query.name': ({ random }) => random.pick(queryNames),
  'serf.pushPull.events': (values) =>
    values.some(() => ({
      ltime: values.number('ltime'),
      events: [filled(serfStructs['serf.userEvent'].zero, values)],
    })),
};

function changedTags(real: Readonly<Record<string, string>>, values: Values): Map<string, string> {
  const { random, known } = values;
  const tags = new Map(Object.entries(real));
  if (random.chance(0.3)) return tags;
  for (const key of values.some(() => random.pick([...tags.keys(), ...optionalTags]))) {
    if (random.chance(0.25)) tags.delete(key);
    else if (key === 'id') tags.set(key, random.pick([...known.members, ...known.invented]).tags.id!);
    else tags.set(key, values.text(`.${key}`));
  }
  return tags;
}

/** The payload of an event, a query or a response. These formats have no schema. */
function payload(values: Values): Uint8Array {
  const { random } = values;
  const json = (value: unknown) => Buffer.from(JSON.stringify(value));
  const event = () =>
    json({
      ...filled({ Node: '', Service: '', ServiceName: '', Check: '', At: 0, Ms: 0 }, values),
      ...{ From: values.text('status'), To: values.text('status'), Cause: 'check' },
    });
  const report = () => ({
    ...filled({ id: '', incarnation: 0, agoMs: 0 }, values),
    state: random.pick(['alive', 'suspect', 'failed', 'leaving', 'left']),
  });
  return random.pick<() => Uint8Array>([
    event,
    event,
    event,
    () => json(values.some(report)),
    () => json([values.member().name]),
    () => Buffer.from(values.member().name),
    () => encodeSerf(filled(serfStructs['serf.keyRequest'].zero, values)),
    () => encodeSerf(filled(serfStructs['serf.conflictResponse'].zero, values)),
  ])();
}
