/**
 * Helpers for the typed arrays that store one value per gossip member, indexed by a number assigned to each
 * member. Such arrays need much less memory than an object per member.
 */

type NumberArray = Uint8Array | Uint32Array | Float32Array | Float64Array;

/**
 * Returns the array length to allocate so that index `number` fits. It adds one sixteenth of spare room, as a
 * compromise between memory use and copying.
 */
export function growCapacity(number: number): number {
  return Math.max(16, number + 1 + (number >> 4));
}

/** Copies an array into a larger one. */
export function growArray<T extends NumberArray>(array: T, larger: T): T {
  larger.set(array);
  return larger;
}
