/** Converts IP addresses between the bytes in gossip messages and text. */

import { isIPv4, isIPv6 } from 'node:net';
import { assert } from '../../../../proto/assert.ts';
import { unmapIPv4 } from '../../../../proto/parse/address.ts';

const mappedPrefix = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];

/**
 * Formats a 4- or 16-byte IP address as text, or returns undefined for any other length. An IPv4-mapped
 * address is written as IPv4.
 */
export function ipToText(addr: Uint8Array): string | undefined {
  if (addr.length === 4) return addr.join('.');
  if (addr.length !== 16) return undefined;
  if (mappedPrefix.every((byte, index) => addr[index] === byte)) return addr.subarray(12).join('.');
  const groups: number[] = [];
  for (let i = 0; i < 16; i += 2) groups.push((addr[i]! << 8) | addr[i + 1]!);
  return compress(groups);
}

/**
 * Converts an IP address to bytes: 16 bytes for IPv6, and 4 bytes for IPv4, including IPv4-mapped addresses
 * such as `::ffff:10.0.0.1`.
 */
export function textToIp(host: string): Uint8Array {
  const plain = unmapIPv4(host);
  if (isIPv4(plain)) return Uint8Array.from(plain.split('.'), Number);
  assert(isIPv6(plain), `${host} is not an IP address`);
  const bare = plain.split('%')[0]!;
  const [head = '', tail] = bare.split('::');
  const left = groupsOf(head);
  const right = tail === undefined ? [] : groupsOf(tail);
  const groups = [...left, ...new Array<number>(8 - left.length - right.length).fill(0), ...right];
  const bytes = new Uint8Array(16);
  groups.forEach((group, index) => {
    bytes[2 * index] = group >> 8;
    bytes[2 * index + 1] = group & 0xff;
  });
  return bytes;
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

function groupsOf(text: string): number[] {
  if (text === '') return [];
  return text.split(':').flatMap((part) => {
    if (!part.includes('.')) return [Number.parseInt(part, 16)];
    const [a, b, c, d] = part.split('.').map(Number) as [number, number, number, number];
    return [(a << 8) | b, (c << 8) | d];
  });
}

/**
 * Formats an IPv6 address by RFC 5952: lower case, no leading zeros, and `::` for the longest run of two or
 * more zero groups. If runs are equally long, the first is replaced.
 */
function compress(groups: readonly number[]): string {
  let start = -1;
  let length = 1;
  for (let i = 0; i < 8; i++) {
    let end = i;
    while (end < 8 && groups[end] === 0) end += 1;
    if (end - i > length) {
      start = i;
      length = end - i;
    }
  }
  const print = (part: readonly number[]) => part.map((group) => group.toString(16)).join(':');
  if (start === -1) return print(groups);
  return `${print(groups.slice(0, start))}::${print(groups.slice(start + length))}`;
}
