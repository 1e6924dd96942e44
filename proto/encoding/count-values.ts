/**
 * Counts the values in MessagePack or JSON without decoding them. The size in bytes says little about the
 * cost of decoding: one byte can become an object of 60 bytes, which must then be validated. Counting
 * allocates nothing for a value, and stops at the limit. Each string, number, list, map and key of a map is
 * one value.
 */
import { ExpectedError } from '../errors.ts';

/**
 * Maximum nesting of lists and maps. The deepest valid input is evidence with 16 levels inside a journal
 * record.
 */
export const depthMax = 32;
/**
 * Maximum number of keys in one map of a request. Valid maps have at most 256, and a key costs far more in a
 * large map.
 */
export const requestKeysMax = 512;
/**
 * Maximum length of a key in bytes. Valid keys have at most 1,024 characters, and far longer keys are slow to
 * compare.
 */
export const keyBytesMax = 8_192;
/**
 * Number of values that a short key counts as if it begins with a digit. JavaScript may store such a key as
 * the index of an array, which takes more memory than a name.
 */
const indexKeyValues = 16;

/** Sizes of the numbers that follow the headers 0xca to 0xd3. */
const numberBytes = [4, 8, 1, 2, 4, 8, 1, 2, 4, 8];
/** Sizes of the length fields that follow the headers 0xd9 to 0xdf: strings, lists and maps. */
const lengthBytes = [1, 2, 4, 2, 4, 2, 4];
/** For each level around the current one: twice the number of values that are left, plus 1 for a map. */
const outerLevels = new Uint32Array(depthMax);

/** Describes the limits for an error message. */
export function valueLimitsText(valuesMax: number): string {
  return `${valuesMax} values, ${depthMax} levels and ${requestKeysMax} keys in one map`;
}

export interface Counted {
  /** The number of values. If it is above the limit, counting has stopped early and `end` has no meaning. */
  readonly values: number;
  /** How many of the values are keys of maps. */
  readonly keys: number;
  /** The position after the counted value. */
  readonly end: number;
}

/**
 * Counts the MessagePack value that begins at `start`. A value that is nested too deeply, or has too long a
 * key or a map of more than `keysMax` keys, counts as infinitely many.
 * Throws PROTOCOL for an incomplete value, and for types that `encode` does not write for plain data.
 */
export function countPacked(
  bytes: Uint8Array,
  valuesMax: number,
  start = 0,
  keysMax = requestKeysMax,
): Counted {
  let at = start;
  let values = 1;
  let depth = 0;
  let keys = 0;
  let left = 1;
  let isMap = false;
  while (left > 0) {
    if (at >= bytes.length) throw invalid('the value is incomplete');
    const head = bytes[at]!;
    const width = lengthBytesAfter(head);
    const length = lengthOf(bytes, at, width);
    at += 1 + width;
    if (isMap && left % 2 === 0) values += packedKeyValues(head, length, bytes[at]) - 1;
    left -= 1;
    const children = length * valuesPerEntry(head);
    values += children;
    if (values > valuesMax) return { values, keys, end: at };
    if (children === 0) at += length;
    else if (depth === depthMax || children - length > keysMax)
      return { values: Number.POSITIVE_INFINITY, keys, end: at };
    else {
      outerLevels[depth++] = 2 * left + Number(isMap);
      keys += children - length;
      left = children;
      isMap = children !== length;
    }
    while (left === 0 && depth > 0) {
      const outer = outerLevels[--depth]!;
      left = outer >>> 1;
      isMap = outer % 2 === 1;
    }
  }
  return { values, keys, end: at };
}

function lengthBytesAfter(head: number): number {
  if (head >= 0xd9 && head <= 0xdf) return lengthBytes[head - 0xd9]!;
  return head >= 0xc4 && head <= 0xc6 ? 1 << (head - 0xc4) : 0;
}

/**
 * Returns the number of entries of the list or map at `at`. For any other value, returns the bytes after its
 * header.
 */
function lengthOf(bytes: Uint8Array, at: number, width: number): number {
  const head = bytes[at]!;
  if (head < 0x80 || head >= 0xe0) return 0;
  if (head < 0xc0) return head & (head < 0xa0 ? 0x0f : 0x1f);
  if (width > 0) {
    let length = 0;
    for (let i = 1; i <= width; i++) length = length * 256 + (bytes[at + i] ?? 0);
    return length;
  }
  if (head === 0xc0 || head === 0xc2 || head === 0xc3) return 0;
  if (head >= 0xca && head <= 0xd3) return numberBytes[head - 0xca]!;
  // Allow only the extension for `undefined`. Other extensions can change how the decoder reads the following
  // bytes.
  if (head === 0xd4 && bytes[at + 1] === 0) return 2;
  throw invalid('an extension is not plain data');
}

/** Returns 2 for the header of a map, 1 for that of a list, and otherwise 0. */
function valuesPerEntry(head: number): number {
  if (head >> 4 === 0x8 || head === 0xde || head === 0xdf) return 2;
  return head >> 4 === 0x9 || head === 0xdc || head === 0xdd ? 1 : 0;
}

function packedKeyValues(head: number, length: number, first = 0): number {
  const isString = head >> 5 === 0b101 || (head >= 0xd9 && head <= 0xdb);
  if (!isString) throw invalid('a key is not a string');
  if (length > keyBytesMax) return Number.POSITIVE_INFINITY;
  return length >= 3 && length <= 4 && first >= 0x30 && first <= 0x39 ? indexKeyValues : 1;
}

function invalid(why: string): ExpectedError {
  return new ExpectedError('PROTOCOL', `bytes are not a valid value: ${why}`);
}

/** The number of keys so far in each open JSON map. */
const keysByDepth = new Uint16Array(depthMax + 1);
const [quote, backslash, colon, comma, openList, closeList, openMap, closeMap] = Buffer.from('"\\:,[]{}');

/**
 * Counts the values of a JSON text, up to just above `valuesMax`. An empty list or map counts as two values,
 * and a text that is nested too deeply or has too large a map as infinitely many. The syntax is not checked.
 */
export function countJson(bytes: Uint8Array, valuesMax: number): number {
  let values = 1;
  let depth = 0;
  keysByDepth[0] = 0;
  for (let at = 0; at < bytes.length && values <= valuesMax; at++) {
    const byte = bytes[at];
    if (byte === quote) at = closingQuote(bytes, at);
    else if (byte === comma) values += 1;
    else if (byte === colon) values += ++keysByDepth[depth]! > requestKeysMax ? Number.POSITIVE_INFINITY : 1;
    else if (byte === closeList || byte === closeMap) depth -= 1;
    else if (byte === openList || byte === openMap) {
      values += 1;
      if (++depth > depthMax) return Number.POSITIVE_INFINITY;
      keysByDepth[depth] = 0;
    }
  }
  return values;
}

function closingQuote(bytes: Uint8Array, opening: number): number {
  let at = opening + 1;
  while (at < bytes.length && bytes[at] !== quote) at += bytes[at] === backslash ? 2 : 1;
  return at;
}
