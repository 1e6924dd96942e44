/**
 * Fuzzes the decoders with random data and with recorded packets that are mutated, joined, truncated and
 * wrapped. No decoder may throw, and every decoded message can be encoded again, because members pass
 * messages on.
 *
 * `ROLLCALL_FUZZ=1000000` sets the number of inputs, `ROLLCALL_FUZZ_SEED` repeats a run.
 */
import { expect, test } from 'vitest';
import { decodeOrError } from '../../proto/gossip/decode-error.ts';
import { seal } from '../../proto/gossip/encryption.ts';
import { labelOf, noLabel } from '../../proto/gossip/label.ts';
import { encodeMessage, encodeStreamMessage } from '../../proto/gossip/memberlist-codec.ts';
import type { PacketMessage, SerfMessage, StreamMessage } from '../../proto/gossip/messages.ts';
import {
  type DecryptOptions,
  decodeCompressed,
  decodePacket,
  encodeCompressed,
} from '../../proto/gossip/packet.ts';
import { decodePingPayload } from '../../proto/gossip/serf/coordinate.ts';
import { decodeFilter } from '../../proto/gossip/serf/query-filter.ts';
import { decodeSerf, encodeSerf } from '../../proto/gossip/serf/serf-codec.ts';
import { decodeTags } from '../../proto/gossip/serf/tags.ts';
import { StreamDecoder } from '../../proto/gossip/stream.ts';
import { streamLimits } from '../../proto/gossip/stream-body.ts';
import { fromHex, probes, toHex, vectors } from '../proto/gossip/golden.ts';

const inputs = Number(process.env.ROLLCALL_FUZZ ?? 100_000);
const seed = Number(process.env.ROLLCALL_FUZZ_SEED ?? Date.now() % 1_000_000);

const key = fromHex('000102030405060708090a0b0c0d0e0f');
const openings: readonly DecryptOptions[] = [
  { label: noLabel, keys: [] },
  { label: noLabel, keys: [key] },
  { label: labelOf('blue'), keys: [] },
];
const limits = { ...streamLimits, bytesMax: 1024 * 1024 };

/** Bytes with a meaning: message types, MessagePack headers, limits of number ranges. */
const specialBytes = [
  0, 1, 2, 6, 7, 8, 9, 10, 12, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0, 0xc1, 0xc4, 0xc6, 0xca,
];
const specialHighBytes = [0xcb, 0xcc, 0xcf, 0xd3, 0xd9, 0xda, 0xdb, 0xdc, 0xdd, 0xde, 0xdf, 0xe0, 0xf4, 0xff];

test(`${inputs} hostile inputs, seed ${seed}`, { timeout: 90_000 + 10 * inputs }, () => {
  console.log(`ROLLCALL_FUZZ=${inputs} ROLLCALL_FUZZ_SEED=${seed}`);
  const random = randomFrom(seed);
  const packets = corpusOf('udp');
  const streams = corpusOf('tcp');

  const outcomes = new Map<string, number>();
  for (let i = 0; i < inputs; i++) {
    const asPacket = random(3) > 0;
    // Sometimes a stream is decoded as a packet, and the reverse.
    const input = mutated(asPacket === random(20) > 0 ? packets : streams, random);
    try {
      const outcome = asPacket ? throughPacket(input, random) : throughStream(input, random);
      outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    } catch (error) {
      throw new Error(`input ${i} of seed ${seed}: ${toHex(input)}`, { cause: error });
    }
  }
  console.log(Object.fromEntries([...outcomes].sort(([, a], [, b]) => b - a)));
  // The inputs must reach the inner decoders.
  for (const outcome of ['understood', 'truncated', 'bad-type', 'bad-compression', 'bad-crc']) {
    expect(outcomes.get(outcome)).toBeGreaterThan(inputs / 10_000);
  }
});

function throughPacket(input: Uint8Array, random: RandomInt): string {
  const opening = anOpening(random);
  const sealed = opening.keys.length > 0 && input.length > 0 && random(2) === 0 ? sealedWith(input) : input;
  const { messages, errors } = decodePacket(labelled(sealed, opening, random), opening);
  expect(messages.length + errors.length).toBeLessThan(1500);
  for (const message of messages) repeatMessage(message);
  return errors[0] ?? 'understood';
}

function throughStream(bare: Uint8Array, random: RandomInt): string {
  const opening = anOpening(random);
  const input = labelled(bare, opening, random);
  const decoder = new StreamDecoder(random(2) === 0 ? 'client' : 'server', opening, limits);
  let progress = decoder.push(new Uint8Array(0));
  for (let at = 0; at < input.length && progress.state === 'incomplete';) {
    const end = at + 1 + random(random(2) === 0 ? 8 : 4096);
    progress = decoder.push(input.subarray(at, end));
    at = end;
  }
  const refused = decoder.end();
  if (progress.state !== 'complete') return refused ?? 'nothing';
  repeatStreamMessage(progress.message);
  return 'understood';
}

/** Mostly without encryption and label, which would hide the rest. */
function anOpening(random: RandomInt): DecryptOptions {
  return openings[random(8) > 0 ? 0 : random(openings.length)]!;
}

function labelled(input: Uint8Array, opening: DecryptOptions, random: RandomInt): Uint8Array {
  if (opening.label.length === 0 || random(4) === 0) return input;
  return Uint8Array.from([0xf4, opening.label.length, ...opening.label, ...input]);
}

function repeatMessage(message: PacketMessage): void {
  encodeMessage(message);
  if (message.type === 'user') repeatSerf(message.payload, 0);
  if (message.type === 'ackResp') decodePingPayload(message.payload);
  if (message.type === 'alive') decodeTags(message.meta);
}

function repeatStreamMessage(message: StreamMessage): void {
  if (message.type !== 'pushPull') {
    if (message.type !== 'user') encodeStreamMessage(message);
    else repeatSerf(message.payload, 0);
    return;
  }
  const nodes = message.nodes.filter((node) => node.state !== 'unknown');
  encodeStreamMessage({ ...message, nodes });
  for (const node of nodes) decodeTags(node.meta);
  repeatSerf(message.userState, 0);
}

function repeatSerf(encoded: Uint8Array, depth: number): void {
  const { message } = decodeSerf(encoded);
  if (message === undefined) return;
  const again = decodeSerf(encodeSerf(message));
  expect(again.error).toBeUndefined();
  for (const inner of payloadsOf(message)) if (depth < 3) repeatSerf(inner, depth + 1);
  if (message.type === 'serf.query') for (const filter of message.filters) decodeFilter(filter);
}

function payloadsOf(message: SerfMessage): Uint8Array[] {
  switch (message.type) {
    case 'serf.query':
    case 'serf.queryResponse':
      return message.payload === null ? [] : [message.payload];
    case 'serf.relay':
      return [message.inner];
    default:
      return [];
  }
}

function mutated(corpus: readonly Uint8Array[], random: RandomInt): Uint8Array {
  if (random(20) === 0) return Uint8Array.from({ length: random(200) }, () => random(256));
  const pick = () => corpus[random(corpus.length)]!;
  let bytes = Uint8Array.from(pick());
  for (let step = random(4); step >= 0; step--) {
    const at = random(bytes.length + 1);
    switch (random(16)) {
      case 0:
        bytes = bytes.slice(0, at);
        break;
      case 1:
        bytes = Uint8Array.from([
          ...bytes.subarray(0, Math.min(at, 2000)),
          ...pick().subarray(random(50), 2000),
        ]);
        break;
      case 2:
        bytes = Uint8Array.from([...bytes.subarray(0, at), random(256), ...bytes.subarray(at, at + 2000)]);
        break;
      case 3:
        if (bytes.length > 0) bytes = new Uint8Array(encodeCompressed(bytes.subarray(0, 2000)));
        break;
      case 4:
        bytes = Uint8Array.from([7, 2, at >> 8, at, 1, 0, ...bytes.subarray(0, 2000)]);
        break;
      case 5:
        bytes = bytes.slice(random(6));
        break;
      default: {
        const all = random(2) === 0 ? specialBytes : specialHighBytes;
        if (at < bytes.length)
          bytes[at] = random(3) === 0 ? bytes[at]! ^ (1 << random(8)) : all[random(all.length)]!;
      }
    }
  }
  return bytes;
}

/** A mutation behind a checksum is always rejected, so the content without checksum is added as well. */
function corpusOf(transport: 'udp' | 'tcp'): Uint8Array[] {
  const whole = [...vectors, ...probes]
    .filter((vector) => vector.transport === transport)
    .map(({ hex }) => fromHex(hex));
  return [...whole, ...whole.flatMap(insides)];
}

/** Removes a checksum or compression. */
function insides(packet: Uint8Array): Uint8Array[] {
  const body = packet[0] === 12 ? packet.subarray(5) : packet;
  const inflated = decodeOrError(() => decodeCompressed(body, 100_000)).message;
  return [body, inflated].flatMap((inside) => (inside === undefined || inside === packet ? [] : [inside]));
}

function sealedWith(plaintext: Uint8Array): Uint8Array {
  return seal(plaintext, { key, nonce: new Uint8Array(12) }, noLabel);
}

/** An integer from 0 to n − 1. */
type RandomInt = (n: number) => number;

/** The random number generator Mulberry32. */
function randomFrom(start: number): RandomInt {
  let state = start >>> 0;
  return (n) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * n);
  };
}
