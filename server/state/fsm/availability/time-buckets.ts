/**
 * Compact storage for response times. A bucket summarizes one hour or one day in five numbers of 16 bits: its
 * step (the hours or days since 1970, modulo 65,536), the count, and the lowest, mean and highest time.
 *
 * The buckets are in the order of their creation, and the first is deleted when there are too many. So a wall
 * clock that is a year ahead for two hours replaces two buckets, and not the whole history.
 */
import { availabilityDays } from '../../../../proto/schema/constants.ts';
import { dayMs } from './time.ts';

export interface Resolution {
  readonly stepMs: number;
  /** Number of buckets, including the unfinished one. */
  readonly steps: number;
}
export const byHour: Resolution = { stepMs: 3_600_000, steps: 35 * 24 + 1 };
export const byDay: Resolution = { stepMs: dayMs, steps: availabilityDays + 1 };

export interface Bucket {
  readonly atWallMs: number;
  readonly count: number;
  readonly lowMs: number;
  readonly meanMs: number;
  readonly highMs: number;
}

export const bucketBytes = 10;
/** How many of the newest buckets can take late values. Later values get a second bucket for their step. */
const openBuckets = 8;

/** Returns the summary of the runs of both buckets. */
export function merged(one: Bucket, other: Bucket): Bucket {
  const count = one.count + other.count;
  return {
    atWallMs: one.atWallMs,
    count,
    lowMs: Math.min(one.lowMs, other.lowMs),
    meanMs: (one.meanMs * one.count + other.meanMs * other.count) / count,
    highMs: Math.max(one.highMs, other.highMs),
  };
}

/** Returns a copy of `packed` that includes the runs of `added`. */
export function withBucket(packed: Uint8Array, added: Bucket, { stepMs, steps }: Resolution): Uint8Array {
  const step = Math.floor(added.atWallMs / stepMs) & 0xffff;
  const known = offsetOf(packed, step, Math.max(0, packed.length - openBuckets * bucketBytes));
  const length = Math.min(packed.length + (known === -1 ? bucketBytes : 0), steps * bucketBytes);
  const bytes = new Uint8Array(length);
  bytes.set(known === -1 ? packed.subarray(packed.length - length + bucketBytes) : packed);
  const { count, lowMs, meanMs, highMs } = known === -1 ? added : merged(added, bucketAt(packed, known, 0));
  let at = known === -1 ? length - bucketBytes : known;
  for (const word of [step, codeOf(count), codeOf(lowMs * 100), codeOf(meanMs * 100), codeOf(highMs * 100)]) {
    bytes[at++] = word >> 8;
    bytes[at++] = word & 0xff;
  }
  return bytes;
}

/** Returns the buckets of the period that ends now, with the runs of `unsaved`, oldest first. */
export function bucketsOf(
  packed: Uint8Array,
  unsaved: readonly Bucket[],
  { stepMs, steps }: Resolution,
  nowWallMs: number,
): Bucket[] {
  const now = Math.floor(nowWallMs / stepMs);
  const all = [...unsaved];
  for (let at = 0; at < packed.length; at += bucketBytes)
    all.push(bucketAt(packed, at, (now - ((now - wordAt(packed, at)) & 0xffff)) * stepMs));
  const byStep = new Map<number, Bucket>();
  for (const bucket of all) {
    const step = Math.floor(bucket.atWallMs / stepMs);
    if (step > now || step <= now - steps) continue;
    const known = byStep.get(step);
    byStep.set(step, known ? merged(known, bucket) : { ...bucket, atWallMs: step * stepMs });
  }
  return [...byStep.values()].sort((a, b) => a.atWallMs - b.atWallMs);
}

/** Returns `own`, preceded by the buckets that a restored snapshot has from before `own` begins. */
export function withEarlierBuckets(own: Uint8Array, saved: Uint8Array, { steps }: Resolution): Uint8Array {
  const overlap = offsetOf(saved, wordAt(own, 0), 0);
  const end = overlap === -1 ? saved.length : overlap;
  const earlier = saved.subarray(Math.max(0, end + own.length - steps * bucketBytes), end);
  if (earlier.length === 0) return own;
  const bytes = new Uint8Array(earlier.length + own.length);
  bytes.set(earlier);
  bytes.set(own, earlier.length);
  return bytes;
}

function offsetOf(packed: Uint8Array, step: number, from: number): number {
  for (let at = from; at < packed.length; at += bucketBytes) if (wordAt(packed, at) === step) return at;
  return -1;
}

function bucketAt(packed: Uint8Array, at: number, atWallMs: number): Bucket {
  const field = (index: number) => numberOf(wordAt(packed, at + 2 * index));
  const count = Math.max(1, field(1));
  return { atWallMs, count, lowMs: field(2) / 100, meanMs: field(3) / 100, highMs: field(4) / 100 };
}

function wordAt(packed: Uint8Array, at: number): number {
  return (packed[at]! << 8) | packed[at + 1]!;
}

const float = new DataView(new ArrayBuffer(4));
const bitsOfOne = 0x3f80_0000;

/**
 * Converts a number from 0 to 2^32 to a float of 16 bits: 5 of exponent, and 11 of mantissa. Integers up to
 * 4,095 are exact, and larger numbers change by at most 0.025 %. Unlike `Math.log`, this gives the same result
 * on every version of Node.js.
 */
function codeOf(value: number): number {
  float.setFloat32(0, value + 1);
  return Math.min(0xffff, (float.getUint32(0) - bitsOfOne + 0x800) >>> 12);
}

function numberOf(code: number): number {
  float.setUint32(0, bitsOfOne + (code << 12));
  return float.getFloat32(0) - 1;
}
