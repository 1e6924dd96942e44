/**
 * Hashes that two rollcall agents compare to find out where their member lists differ. Members are assigned
 * to 256 buckets by name. The hash of a bucket is the sum of its members' hashes, so their order does not
 * matter.
 */

import { fnvMix } from '../../../../proto/encoding/hash.ts';
import { bucketCount } from '../../../../proto/gossip/message-limits.ts';
import type { Members } from '../members/member-table.ts';
import type { MemberRecord } from '../members/node-records.ts';
import type { SerfMembers } from '../serf/member-list.ts';
import type { UserEvents } from '../serf/user-events.ts';

/** Number of hashes: one per bucket, plus one for the recent user events. */
const hashCount = bucketCount + 1;
export const digestBytes = 8;

export type BucketHashes = Uint32Array;

/** Computes the hash of each bucket. The hashes cover everything that a push/pull would send. */
export function hashBuckets(members: Members, serfMembers: SerfMembers, events: UserEvents): BucketHashes {
  const hashes = new Uint32Array(hashCount);
  for (const number of serfMembers.numbers()) {
    const record = serfMembers.record(number);
    const bucket = bucketOf(record);
    hashes[bucket]! += memberHash(members, serfMembers, record);
  }
  hashes[bucketCount] = events.hash;
  return hashes;
}

export function bucketOf(record: MemberRecord): number {
  return record.nameHash % bucketCount;
}

/** Combines all bucket hashes into one 64-bit digest. */
export function digestOf(hashes: BucketHashes): Uint8Array {
  let first = 0x811c9dc5;
  let second = 0x9e3779b9;
  for (const each of hashes) {
    first = fnvMix(first, each);
    second = fnvMix(second, ~each);
  }
  const digest = new DataView(new ArrayBuffer(digestBytes));
  digest.setUint32(0, first >>> 0);
  digest.setUint32(4, second >>> 0);
  return new Uint8Array(digest.buffer);
}

export function encodeBucketHashes(hashes: BucketHashes): Uint8Array {
  const view = new DataView(new ArrayBuffer(hashes.length * 4));
  hashes.forEach((sum, index) => {
    view.setUint32(index * 4, sum);
  });
  return new Uint8Array(view.buffer);
}

/** Decodes the bucket hashes of another agent. Returns undefined if the length is wrong. */
export function decodeBucketHashes(bytes: Uint8Array): BucketHashes | undefined {
  if (bytes.length !== hashCount * 4) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Uint32Array.from({ length: hashCount }, (_, index) => view.getUint32(index * 4));
}

/**
 * Compares two sets of hashes. In the result, `buckets` is a bitmap of the buckets that differ, and `events`
 * tells whether the recent user events differ.
 */
export function diffBuckets(
  own: BucketHashes,
  other: BucketHashes,
): { buckets: Uint8Array; events: boolean } {
  const buckets = new Uint8Array(bucketCount / 8);
  for (let bucket = 0; bucket < bucketCount; bucket++) {
    if (own[bucket] !== other[bucket]) buckets[bucket >> 3]! |= 1 << (bucket & 7);
  }
  return { buckets, events: own[bucketCount] !== other[bucketCount] };
}

export function inBuckets(buckets: Uint8Array, record: MemberRecord): boolean {
  const bucket = bucketOf(record);
  return ((buckets[bucket >> 3] ?? 0) & (1 << (bucket & 7))) !== 0;
}

function memberHash(members: Members, serfMembers: SerfMembers, record: MemberRecord): number {
  const { number } = record;
  let hash = fnvMix(record.hash, members.incarnation(number));
  hash = fnvMix(hash, stateCodes[members.state(number)]);
  const ltime = serfMembers.ltime(number);
  hash = fnvMix(hash, ltime >>> 0);
  hash = fnvMix(hash, Math.floor(ltime / 0x1_0000_0000));
  return fnvMix(hash, serfMembers.hasLeft(number) ? 1 : 0) >>> 0;
}

const stateCodes = { unknown: 0, alive: 1, suspect: 2, dead: 3, left: 4 } as const;
