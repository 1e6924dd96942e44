/**
 * MessagePack encoding for RPC, the Raft log and files. Only this file imports msgpackr.
 *
 * Supports plain data: null, booleans, numbers, strings, `Uint8Array`, arrays and objects (`undefined` is
 * kept as a value of a key, -0 becomes 0). Integers are plain numbers, exact up to 2^53. It uses the
 * JavaScript part of msgpackr only, so that results do not depend on whether its native module is installed.
 */

import { addExtension, Packr } from 'msgpackr/pack';
import { ExpectedError, messageOf } from '../errors.ts';
import { countPacked, valueLimitsText } from './count-values.ts';

/** Default size limit of one encoded value, in bytes. */
export const valueBytesMax = 64 * 1024 * 1024;

export interface CodecLimit {
  /** Size limit of the encoded value, in bytes. Default: `valueBytesMax`. */
  readonly bytesMax?: number;
}

/**
 * MessagePack extension types that msgpackr can decode but that are not plain data: big integers, errors,
 * references, sets, typed arrays, regular expressions, bundled strings and dates. rollcall never writes these
 * types, so it rejects them in input.
 */
const foreignExtensions = [0x42, 0x62, 0x65, 0x69, 0x70, 0x73, 0x74, 0x78, 0xff];
for (const type of foreignExtensions) {
  addExtension({
    type,
    unpack() {
      throw new Error(`extension ${type} is not plain data`);
    },
  });
}

/** Without `useToJSON: false`, a label that a user has named `toJSON` would be called as a function. */
const packOptions = { int64AsType: 'number', copyBuffers: false, useToJSON: false } as const;
const packr = new Packr({ ...packOptions, useRecords: false });
const recordPackr = new Packr({ ...packOptions, useRecords: true });

const byteOrderMark = Buffer.from('\ufeff');

/**
 * Encodes a value, or throws TOO_LARGE if the result exceeds the limit. Later calls do not overwrite the
 * returned bytes.
 */
export function encode(value: unknown, limit?: CodecLimit): Uint8Array {
  return encodeWith(packr, value, limit);
}

/**
 * Like `encode`, but writes the keys only for the first of the objects that have the same keys (msgpackr:
 * records). `decode` reads the result, and `decodeUntrusted` does not.
 */
export function encodeKeysOnce(value: unknown): Uint8Array {
  return encodeWith(recordPackr, value, undefined);
}

function encodeWith(packer: Packr, value: unknown, limit: CodecLimit | undefined): Uint8Array {
  let bytes = packer.pack(value);
  if (bytes.includes(byteOrderMark)) bytes = packer.pack(withDoubledMarks(value));
  refuseOversize(bytes.length, limit, 'encoded value');
  return bytes;
}

/**
 * Decodes a value. Throws TOO_LARGE if `bytes` exceeds the limit, and PROTOCOL if `bytes` is not exactly one
 * value. Byte fields of the result are views into `bytes`, so copy a small field before keeping it, or it
 * keeps all of `bytes` in memory.
 */
export function decode(bytes: Uint8Array, limit?: CodecLimit): unknown {
  refuseOversize(bytes.length, limit, 'value to decode');
  return decodeWith(packr, bytes);
}

function decodeWith(packer: Packr, bytes: Uint8Array): unknown {
  try {
    return packer.unpack(bytes);
  } catch (error) {
    throw new ExpectedError('PROTOCOL', `bytes are not a valid value: ${messageOf(error)}`, { cause: error });
  }
}

/** The keys that can follow in one of the shapes of a `CompactCodec`. */
interface KeyTree {
  readonly next: Map<string, KeyTree>;
  isShape: boolean;
}

/**
 * Works like `encode` and `decode`, but writes an object that has exactly the keys of one of `shapes`, in
 * that order, as the number of that shape and the values (msgpackr: shared structures). Only a codec with the
 * same shapes can read the result. Use it only for trusted bytes.
 */
export class CompactCodec {
  readonly #packr: Packr;
  readonly #keys: KeyTree = { next: new Map(), isShape: false };

  /** `shapes` may have up to 32 lists of keys. */
  constructor(shapes: ReadonlyArray<readonly string[]>) {
    for (const shape of shapes) {
      let tree = this.#keys;
      for (const key of shape) {
        if (!tree.next.has(key)) tree.next.set(key, { next: new Map(), isShape: false });
        tree = tree.next.get(key)!;
      }
      tree.isShape = true;
    }
    this.#packr = new Packr({
      ...packOptions,
      structures: shapes.map((shape) => [...shape]),
      mapsAsObjects: true,
      // Otherwise msgpackr would remember the keys of every other object too, which users choose.
      useRecords: (value: object) => this.#hasShape(value),
    });
  }

  encode(value: unknown, limit?: CodecLimit): Uint8Array {
    return encodeWith(this.#packr, value, limit);
  }

  decode(bytes: Uint8Array): unknown {
    return decodeWith(this.#packr, bytes);
  }

  #hasShape(value: object): boolean {
    let tree: KeyTree | undefined = this.#keys;
    for (const key in value) {
      tree = tree.next.get(key);
      if (tree === undefined) return false;
    }
    return tree.isShape;
  }
}

/** Limits for a value from a sender that is not trusted. */
export interface InputLimit {
  readonly bytesMax: number;
  /** Maximum number of strings, numbers, lists, maps and keys; see `count-values.ts`. */
  readonly valuesMax: number;
  /**
   * Maximum number of keys in all maps together, because an unknown key costs far more than another value.
   * Default: `valuesMax`.
   */
  readonly keysMax?: number;
}

/** Whether the encoded value is within the limit. Throws PROTOCOL if it is not plain data. */
export function isWithin(
  bytes: Uint8Array,
  { bytesMax, valuesMax, keysMax = valuesMax }: InputLimit,
): boolean {
  if (bytes.length > bytesMax) return false;
  const { values, keys } = countPacked(bytes, valuesMax);
  return values <= valuesMax && keys <= keysMax;
}

/** Returns the error TOO_LARGE for a value that is not within the limit. */
export function beyondLimit({ bytesMax, valuesMax, keysMax }: InputLimit): ExpectedError {
  const keys = keysMax === undefined ? '' : `${keysMax} keys, `;
  const text = `the message is too large: it may have ${bytesMax} bytes, ${keys}${valueLimitsText(valuesMax)}`;
  return new ExpectedError('TOO_LARGE', text);
}

/**
 * Decodes like `decode`, but throws TOO_LARGE before it builds anything if the value is not within the limit.
 */
export function decodeUntrusted(bytes: Uint8Array, limit: InputLimit): unknown {
  if (!isWithin(bytes, limit)) throw beyondLimit(limit);
  return decode(bytes);
}

/**
 * Doubles the byte order mark at the start of strings longer than 64 bytes, because msgpackr's decoder drops
 * one such mark. Without this workaround, a name could change after its ACL check: once when it is read from
 * the Raft log, and again when it is read from a snapshot.
 */
function withDoubledMarks(value: unknown): unknown {
  if (typeof value === 'string') {
    return value.startsWith('\ufeff') && Buffer.byteLength(value) > 64 ? `\ufeff${value}` : value;
  }
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(withDoubledMarks);
  if (value instanceof Map) return new Map([...value].map(withDoubledMarks) as Array<[unknown, unknown]>);
  return Object.fromEntries(Object.entries(value).map((entry) => entry.map(withDoubledMarks)));
}

function refuseOversize(length: number, limit: CodecLimit | undefined, what: string): void {
  const bytesMax = limit?.bytesMax ?? valueBytesMax;
  if (length > bytesMax) {
    throw new ExpectedError('TOO_LARGE', `${what} has ${length} bytes, more than the limit of ${bytesMax}`);
  }
}
