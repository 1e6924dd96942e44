/**
 * 32-bit hashes (FNV-1a) for digests and for spreading values evenly. They are not secure. All agents and
 * servers must compute the same values, so never change these functions.
 */
const fnvOffset = 0x811c9dc5;
const fnvPrime = 0x01000193;

/**
 * Mixes a 32-bit value into `hash`, so that each bit of the value affects about half of the bits of the
 * result.
 */
export function fnvMix(hash: number, value: number): number {
  let mixed = Math.imul(hash ^ value, fnvPrime);
  mixed ^= mixed >>> 15;
  mixed = Math.imul(mixed, 0x2c1b3c6d);
  return mixed ^ (mixed >>> 12);
}

export function hashBytes(bytes: Uint8Array, start = fnvOffset): number {
  let hash = start;
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ bytes[i]!, fnvPrime);
  return hash >>> 0;
}

/** Hashes the UTF-16 code units. */
export function hashText(text: string, start = fnvOffset): number {
  let hash = start;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), fnvPrime);
  return hash >>> 0;
}
