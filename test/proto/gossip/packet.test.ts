import { describe, expect, test } from 'vitest';
import { labelOf, noLabel } from '../../../proto/gossip/label.ts';
import { encodeMessage } from '../../../proto/gossip/memberlist-codec.ts';
import type { PacketMessage } from '../../../proto/gossip/messages.ts';
import {
  type DecryptOptions,
  decodePacket,
  encodeCompressed,
  encodePacket,
  type PacketOptions,
  packetBytesDefault,
  packetRoom,
  partOverhead,
  partsMax,
} from '../../../proto/gossip/packet.ts';
import { bytesOf, fromHex } from './golden.ts';

const bare: PacketOptions = { label: noLabel, crc: false, compress: false, seal: null };
const noEncryption: DecryptOptions = { label: noLabel, keys: [] };
const key = new Uint8Array(16).fill(5);
const nonce = new Uint8Array(12).fill(7);

const ping = {
  type: 'ping',
  seqNo: 1,
  node: 'web-3',
  sourceAddr: Uint8Array.of(10, 0, 0, 1),
  sourcePort: 8301,
  sourceNode: 'web-1',
} as const;
const nack = (seqNo: number): PacketMessage => ({ type: 'nackResp', seqNo });
const encodedPing = encodeMessage(ping);

/** Adds the same layer `times` times. */
function nested(times: number, wrap: (body: Uint8Array) => Uint8Array): Uint8Array {
  let body: Uint8Array = encodedPing;
  for (let i = 0; i < times; i++) body = wrap(body);
  return body;
}

function compoundOf(...parts: Uint8Array[]): Uint8Array {
  const lengths = parts.flatMap((part) => [part.length >> 8, part.length & 0xff]);
  return Uint8Array.from([7, parts.length, ...lengths, ...parts.flatMap((part) => [...part])]);
}

describe('every combination of layers is decoded', () => {
  const options = [noLabel, labelOf('blue')].flatMap((label) =>
    [true, false].flatMap((crc) =>
      [true, false].flatMap((compress) =>
        [null, { key, nonce }, { key, nonce, version: 0 as const }].map((seal) => ({
          label,
          crc,
          compress,
          seal,
        })),
      ),
    ),
  );
  test.each(options)('label $label, crc $crc, compress $compress, seal $seal.version', (how) => {
    const messages = [ping, nack(1), nack(2)];
    const opening = { ...noEncryption, label: how.label, keys: how.seal === null ? [] : [key] };
    for (const some of [messages, messages.slice(0, 1)]) {
      const packet = encodePacket(some.map(encodeMessage), how);
      expect(decodePacket(packet, opening)).toEqual({ messages: some, errors: [] });
    }
  });
});

describe('sending', () => {
  test('a packet is not compressed when that makes it larger', () => {
    const small = encodeMessage(nack(1));
    expect(encodePacket([small], { ...bare, compress: true })).toEqual(small);
    const pings = Array.from({ length: 10 }, () => encodedPing);
    const plain = encodePacket(pings, bare);
    expect(encodePacket(pings, { ...bare, compress: true }).length).toBeLessThan(plain.length);
  });

  test('a packet filled with broadcasts keeps to its maximum size, with label and encryption', () => {
    for (const label of [noLabel, labelOf('blue')]) {
      for (const version of [0, 1, null] as const) {
        const room = packetRoom({ label, sealVersion: version });
        const part = new Uint8Array(100).fill(8);
        const parts: Uint8Array[] = [];
        for (let used = 0; used + partOverhead + part.length <= room; used += partOverhead + part.length) {
          parts.push(part);
        }
        const seal = version === null ? null : { key, nonce, version };
        const packet = encodePacket(parts, { ...bare, label, seal, crc: true });
        expect(packet.length).toBeLessThanOrEqual(packetBytesDefault);
        expect(packet.length + partOverhead + part.length).toBeGreaterThan(packetBytesDefault - 16);
      }
    }
    const alone = packetRoom({ label: noLabel, sealVersion: null });
    expect(packetRoom({ label: noLabel, sealVersion: null, firstBytes: 66 })).toBe(alone - 66);
    expect(alone).toBe(1225);
  });

  test('packets that stock agents cannot decode are never encoded', () => {
    const many = Array.from({ length: partsMax + 1 }, () => encodedPing);
    expect(() => encodePacket([new Uint8Array(0)], bare)).toThrow('invariant');
    expect(() => encodePacket([encodedPing, new Uint8Array(0)], bare)).toThrow('invariant');
    expect(() => encodePacket([], bare)).toThrow('invariant');
    expect(() => encodePacket(many, bare)).toThrow('invariant');
    expect(() => encodePacket(many.slice(1), bare)).not.toThrow();
  });
});

describe('receiving with encryption on', () => {
  const opening: DecryptOptions = { ...noEncryption, keys: [key] };

  test('missing encryption and a wrong key are different errors', () => {
    const foreign = encodePacket([encodedPing], { ...bare, seal: { key: new Uint8Array(32), nonce } });
    const refusalsOf = (packet: Uint8Array) => decodePacket(packet, opening).errors;
    expect(refusalsOf(encodedPing)).toEqual(['not-encrypted']);
    expect(refusalsOf(encodeMessage(nack(1)))).toEqual(['not-encrypted']);
    expect(refusalsOf(bytesOf('join-reply-large').subarray(0, 1400))).toEqual(['not-encrypted']);
    expect(refusalsOf(foreign)).toEqual(['wrong-key']);
  });

  test('a packet whose label was changed cannot be decrypted', () => {
    const packet = encodePacket([encodedPing], { ...bare, label: labelOf('blue'), seal: { key, nonce } });
    packet[2] = 'g'.charCodeAt(0);
    const other = decodePacket(packet, { ...opening, label: labelOf('glue') });
    expect(other.errors).toEqual(['wrong-key']);
  });
});

describe('hostile packets', () => {
  const reading = (packet: Uint8Array) => decodePacket(packet, noEncryption);

  test('an invalid part does not affect the others', () => {
    const parts = [encodeMessage(nack(1)), fromHex('63'), fromHex('04'), encodeMessage(nack(2))];
    expect(reading(compoundOf(...parts))).toEqual({
      messages: [nack(1), nack(2)],
      errors: ['unknown-type', 'truncated'],
    });
  });

  test('complete parts of a truncated compound are decoded', () => {
    const whole = compoundOf(encodeMessage(nack(1)), encodeMessage(nack(2)));
    expect(reading(whole.subarray(0, -1))).toMatchObject({ messages: [nack(1)], errors: ['truncated'] });
    expect(reading(whole.subarray(0, 3))).toMatchObject({ messages: [], errors: ['truncated'] });
    expect(reading(whole.subarray(0, 1))).toMatchObject({ messages: [], errors: ['truncated'] });
  });

  test('nested layers are decoded up to a limit', () => {
    for (const wrap of [encodeCompressed, compoundOf]) {
      expect(reading(nested(8, (body) => wrap(body))).messages).toEqual([ping]);
      expect(reading(nested(9, (body) => wrap(body)))).toMatchObject({
        messages: [],
        errors: ['too-deep'],
      });
    }
  });

  test('a thousand compression bombs cost no more than one', () => {
    const bomb = encodeCompressed(new Uint8Array(300_000).fill(8));
    expect(reading(bomb).errors).toEqual(['bomb']);
    const hundred = compoundOf(...Array.from({ length: 100 }, () => bomb));
    expect(reading(hundred).errors).toEqual(Array(100).fill('bomb'));
    // After the first error nothing is decompressed any more, not even valid parts.
    expect(reading(compoundOf(bomb, encodeCompressed(encodedPing))).messages).toEqual([]);
    const half = encodeCompressed(new Uint8Array(200_000).fill(8));
    expect(reading(compoundOf(half, half)).errors).toEqual(['bomb']);
  });

  test('the number of messages per packet is limited', () => {
    const full = compoundOf(...Array.from({ length: 255 }, () => encodeMessage(nack(1))));
    const packet = compoundOf(...Array.from({ length: 9 }, () => full));
    const { messages, errors } = reading(packet);
    expect(messages.length + errors.length).toBeLessThan(1024 + 10);
    expect(new Set(errors)).toEqual(new Set(['too-many']));
  });

  test.each([
    ['', 'empty'],
    ['0c', 'truncated'],
    ['0c00000000', 'empty'],
    ['f4', 'bad-label'],
    ['07', 'truncated'],
    ['09', 'truncated'],
    ['0982a4416c676f01a3427566a100', 'bad-compression'],
    ['0a00000001', 'unknown-type'],
  ])('%s gives the error %s', (hex, reason) => {
    expect(reading(fromHex(hex))).toEqual({ messages: [], errors: [reason] });
  });

  test('a truncated label', () => {
    const packet = decodePacket(fromHex('f404626c'), { ...noEncryption, label: labelOf('blue') });
    expect(packet.errors).toEqual(['truncated']);
  });
});

test('a packet in a larger buffer is decoded, and its fields are not Buffers', () => {
  const buffer = Buffer.concat([Buffer.alloc(10, 0xff), encodedPing, Buffer.alloc(10, 0xff)]);
  const { messages } = decodePacket(buffer.subarray(10, 10 + encodedPing.length), noEncryption);
  expect(messages).toEqual([ping]);
  expect((messages[0] as typeof ping).sourceAddr.constructor).toBe(Uint8Array);
});
