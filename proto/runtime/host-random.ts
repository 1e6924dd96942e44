/** Random numbers from the operating system. */
import { randomBytes } from 'node:crypto';
import type { Random } from './host.ts';

/** Number of significant bits in a JavaScript number. */
const floatBits = 53;

export function hostRandom(): Random {
  return {
    unit: () => Number(randomBytes(8).readBigUInt64BE() >> BigInt(64 - floatBits)) / 2 ** floatBits,
    bytes: (length) => randomBytes(length),
  };
}
