/**
 * Simple checks of untrusted values. Larger structures have a zod schema; that library takes about 12 MiB and
 * is loaded only when needed.
 */

/** Whether the value is an object other than null or an array, such as a decoded JSON or MessagePack map. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether the value is a string whose length, in UTF-16 code units, is within the limits. */
export function isStringOfLength(value: unknown, lengthMin: number, lengthMax: number): value is string {
  return typeof value === 'string' && value.length >= lengthMin && value.length <= lengthMax;
}

/** A safe integer from `min` to `max`. */
export function isIntegerIn(value: unknown, min: number, max = Number.MAX_SAFE_INTEGER): value is number {
  return Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;
}

export function isOneOf<Word extends string>(value: unknown, words: readonly Word[]): value is Word {
  return (words as readonly unknown[]).includes(value);
}

/**
 * Looks up a user-chosen key among the map's own properties. A plain `map[key]` would return an inherited
 * function for a key such as `constructor`.
 */
export function ownValue<Value>(map: Readonly<Record<string, Value>>, key: string): Value | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined;
}
