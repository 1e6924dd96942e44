import { expect, test } from 'vitest';
import {
  type CheckEvent,
  checkEventName,
  decodeCheckEvent,
  encodeCheckEvent,
  payloadBytesMax,
} from '../../../../agent/gossip/events/check-event.ts';
import { encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';

const event: CheckEvent = {
  node: 'web-1',
  service: 'shop',
  serviceName: 'store',
  check: 'service:shop',
  from: 'passing',
  to: 'critical',
  cause: 'check',
  output: 'HTTP 503',
  observedAtWallMs: Date.UTC(2026, 10, 22, 3, 12),
  omitted: 3,
};

test('an event survives encoding, and the payload is readable JSON', () => {
  const payload = encodeCheckEvent(event)!;
  expect(decodeCheckEvent(payload)).toEqual(event);
  expect(JSON.parse(Buffer.from(payload).toString())).toMatchObject({
    Node: 'web-1',
    Check: 'service:shop',
    To: 'critical',
    Omitted: 3,
  });
  const plain = { ...event, service: '', serviceName: '', omitted: 0, output: '' };
  expect(decodeCheckEvent(encodeCheckEvent(plain)!)).toEqual(plain);
});

test.each([
  ['plain', 'x'.repeat(4_096)],
  ['escapes', '"\n\u0001'.repeat(1_000)],
  ['of four bytes', '🔥'.repeat(1_000)],
  ['a lone surrogate', '\ud800'.repeat(1_000)],
])('long output is cut at a character: %s', (_name, output) => {
  const payload = encodeCheckEvent({ ...event, output })!;
  expect(payload.length).toBeLessThanOrEqual(payloadBytesMax);
  expect(payload.length).toBeGreaterThan(payloadBytesMax - 8);
  const read = decodeCheckEvent(payload)!;
  expect(read.output.endsWith('…')).toBe(true);
  expect(output.startsWith(read.output.slice(0, -1))).toBe(true);
});

test('output that fits is not cut', () => {
  const bytesMax = payloadBytesMax - encodeCheckEvent({ ...event, output: 'x' })!.length + 1;
  for (const [length, isCut] of [
    [bytesMax, false],
    [bytesMax + 1, true],
  ] as const) {
    const read = decodeCheckEvent(encodeCheckEvent({ ...event, output: 'y'.repeat(length) })!)!;
    expect(read.output.includes('…')).toBe(isCut);
  }
});

test('an encoded event fits into the 512 bytes of a user event', () => {
  const payload = encodeCheckEvent({ ...event, output: 'x'.repeat(1_000) })!;
  const name = checkEventName;
  const userEvent = { type: 'serf.userEvent', ltime: 2 ** 40, name, payload, cc: false } as const;
  expect(encodeSerf(userEvent).length).toBeLessThanOrEqual(512);
});

test('an event with an id that is too long cannot be encoded', () => {
  expect(encodeCheckEvent({ ...event, check: 'c'.repeat(500) })).toBeUndefined();
});

test('invalid payloads are rejected', () => {
  const valid = JSON.parse(Buffer.from(encodeCheckEvent(event)!).toString()) as object;
  const bad: unknown[] = [
    null,
    [],
    { ...valid, To: 'broken' },
    { ...valid, Node: '' },
    { ...valid, At: 'now' },
    { ...valid, At: 1e300 },
    { ...valid, Omitted: -1 },
    { ...valid, Output: 'x'.repeat(10_000) },
  ];
  for (const value of bad) expect(decodeCheckEvent(Buffer.from(JSON.stringify(value)))).toBeUndefined();
  expect(decodeCheckEvent(Buffer.from([0xff, 0x00]))).toBeUndefined();
});
