import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ipToText, sameBytes, textToIp } from '../../../../../agent/gossip/core/members/addresses.ts';
import { unmapIPv4 } from '../../../../../proto/parse/address.ts';

test.each([
  ['127.0.0.1', [127, 0, 0, 1]],
  ['::', new Array(16).fill(0)],
  ['::1', [...new Array(15).fill(0), 1]],
  ['fe80:0:0:0:1::1', [0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1]],
  ['2001:db8::1:0:0:1', [0x20, 1, 0xd, 0xb8, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1]],
  ['2001:db8:0:1:1:1:1:1', [0x20, 1, 0xd, 0xb8, 0, 0, 0, 1, 0, 1, 0, 1, 0, 1, 0, 1]],
])('%s is converted to its bytes', (host, bytes) => {
  expect([...textToIp(host)]).toEqual(bytes);
});

test.each([
  '127.0.0.1',
  '::',
  '::1',
  '2001:db8::1',
  '2001:db8:0:1:1:1:1:1',
  'fe80::1:0:0:1',
  '1::',
  '1:0:0:2::3',
])('%s is written as in RFC 5952', (host) => {
  expect(ipToText(textToIp(host))).toBe(host);
});

test('an IPv4-mapped address becomes an IPv4 address', () => {
  const mapped = Uint8Array.from([...new Array(10).fill(0), 0xff, 0xff, 10, 1, 2, 3]);
  expect(ipToText(mapped)).toBe('10.1.2.3');
  expect(unmapIPv4('::ffff:10.1.2.3')).toBe('10.1.2.3');
  expect(unmapIPv4('::ffff:1')).toBe('::ffff:1');
  expect([...textToIp('::ffff:10.1.2.3')]).toEqual([10, 1, 2, 3]);
});

test('the zone of an IPv6 address is not sent', () => {
  expect([...textToIp('fe80::2%eth0')].slice(-1)).toEqual([2]);
});

test('an address with a wrong number of bytes is not converted to text', () => {
  for (const length of [0, 3, 5, 15, 17]) expect(ipToText(new Uint8Array(length))).toBeUndefined();
  expect(() => textToIp('example.com')).toThrow('not an IP address');
});

test('every address is the same after conversion to bytes and back', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 16, maxLength: 16 }), (bytes) => {
      const host = ipToText(bytes)!;
      expect(ipToText(textToIp(host))).toBe(host);
    }),
  );
});

test('bytes are compared by value', () => {
  expect(sameBytes(Uint8Array.of(1, 2), Uint8Array.of(1, 2))).toBe(true);
  expect(sameBytes(Uint8Array.of(1, 2), Uint8Array.of(1, 3))).toBe(false);
  expect(sameBytes(Uint8Array.of(1), Uint8Array.of(1, 0))).toBe(false);
});
