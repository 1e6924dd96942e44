/** Makes decoded commands and snapshot records safe to read, and compares them. */

/** The fields of commands and rows whose value is a map with keys that users choose. */
export const userMapFields: ReadonlySet<string> = new Set([
  'meta',
  'taggedAddresses',
  'labels',
  'Labels',
  'Header',
  'ClaimMappings',
  'ListClaimMappings',
]);

/**
 * Removes the prototype of the maps in `userMapFields`, in place, so that `labels.constructor` is undefined
 * unless a user has set it. All other objects keep their prototype, so that decoded rows and rows from object
 * literals share V8's hidden classes.
 */
export function removeMapPrototypes(value: unknown): void {
  if (!isContainer(value)) return;
  if (Array.isArray(value)) {
    for (const item of value) removeMapPrototypes(item);
    return;
  }
  for (const key in value) {
    const inner = value[key];
    if (!isContainer(inner)) continue;
    if (userMapFields.has(key) && !Array.isArray(inner)) Object.setPrototypeOf(inner, null);
    else removeMapPrototypes(inner);
  }
}

/**
 * Compares plain data deeply. Unlike `isDeepStrictEqual`, it ignores prototypes. A map that the state machine
 * has built has a prototype, while the same map loaded from a snapshot has none, and servers must decide
 * alike whether or not they have restarted.
 */
export function isSameData(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  if (!isContainer(one) || !isContainer(other) || Array.isArray(one) !== Array.isArray(other)) return false;
  const keys = Object.keys(one);
  if (keys.length !== Object.keys(other).length) return false;
  for (const key of keys) if (!Object.hasOwn(other, key) || !isSameData(one[key], other[key])) return false;
  return true;
}

/** Whether lists and maps are nested at most `levels` deep. `{ a: [1] }` has two levels. */
export function hasDepthAtMost(value: unknown, levels: number): boolean {
  if (!isContainer(value)) return true;
  if (levels === 0) return false;
  if (Array.isArray(value)) return value.every((item) => hasDepthAtMost(item, levels - 1));
  for (const key in value) if (!hasDepthAtMost(value[key], levels - 1)) return false;
  return true;
}

/** Copies bytes if they are a view, as decoded bytes are, which would keep a much larger buffer in memory. */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
}

function isContainer(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
}
