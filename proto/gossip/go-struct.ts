/**
 * Codecs for Go structs, which are MessagePack maps with the field names as keys. Each struct is described
 * once by a list of its fields in alphabetical order. When reading, the order does not matter, unknown keys
 * are skipped, and missing or nil fields get their zero value, as in Go.
 */
import { assert } from '../assert.ts';
import { encodeText } from './lossless-text.ts';
import { type MsgpackReader, MsgpackWriter } from './msgpack.ts';

/** Reads and writes one type of value. `read` is not called for nil. */
export interface Codec<V> {
  /** Value of a missing or nil field. */
  readonly zero: V;
  /** Go's `omitempty`: a struct leaves the field out when it is zero or empty. */
  readonly omitEmpty?: boolean;
  write(writer: MsgpackWriter, value: V): void;
  read(reader: MsgpackReader): V;
}

/** The values that a codec reads and writes. */
export type ValueOf<C> = C extends Codec<infer V> ? V : never;

/** One field of a struct: its property name in TypeScript, and its codec. */
type Field = readonly [name: string, codec: Codec<unknown>];

/** The fields of a struct, keyed by their names on the wire, in alphabetical order. */
type Fields = Readonly<Record<string, Field>>;

type StructOf<F extends Fields> = { readonly [K in keyof F as F[K][0]]: ValueOf<F[K][1]> };

/**
 * Largest value that is accepted in a 64-bit field. A message with a larger Lamport time is rejected, because
 * JavaScript could not increment such a number exactly.
 */
const wideIntegerMax = Number.MAX_SAFE_INTEGER;

const nothing = new Uint8Array(0);

export const text: Codec<string> = {
  zero: '',
  write: (writer, value) => writer.text(value),
  read: (reader) => reader.text(),
};

export const bytes: Codec<Uint8Array> = {
  zero: nothing,
  write: (writer, value) => writer.bin(value),
  read: (reader) => reader.bin(),
};

export const bool: Codec<boolean> = {
  zero: false,
  write: (writer, value) => writer.bool(value),
  read: (reader) => reader.bool(),
};

export const float: Codec<number> = {
  zero: 0,
  write: (writer, value) => writer.float(value),
  read: (reader) => reader.float(),
};

export const u8 = integer(0, 0xff);
export const u16 = integer(0, 0xffff);
export const u32 = integer(0, 0xffff_ffff);
/**
 * Codecs for Go's 64-bit integers. They reject values beyond 2^53 − 1, which JavaScript numbers cannot hold
 * exactly.
 */
export const u64 = integer(0, wideIntegerMax);
export const i64 = integer(-wideIntegerMax, wideIntegerMax);

export function integer(min: number, max: number): Codec<number> {
  return {
    zero: 0,
    write(writer, value) {
      assert(value >= min && value <= max, `${value} is not within ${min} and ${max}`);
      writer.int(value);
    },
    read: (reader) => reader.int(min, max),
  };
}

export function nullable<V>(codec: Codec<V>): Codec<V | null> {
  return {
    zero: null,
    write: (writer, value) => (value === null ? writer.nil() : codec.write(writer, value)),
    read: (reader) => codec.read(reader),
  };
}

export function list<V>(codec: Codec<V>, options?: { nilWhenEmpty: boolean }): Codec<readonly V[]> {
  return {
    zero: [],
    write(writer, values) {
      if (options?.nilWhenEmpty && values.length === 0) writer.nil();
      else writer.arrayHeader(values.length);
      for (const value of values) codec.write(writer, value);
    },
    read(reader) {
      const count = reader.arrayHeader();
      const values: V[] = [];
      for (let i = 0; i < count; i++) values.push(readOrZero(reader, codec));
      return values;
    },
  };
}

/** Returns a codec for a map with string keys. Entries are written in the Map's insertion order. */
export function mapCodec<V>(codec: Codec<V>): Codec<ReadonlyMap<string, V>> {
  return {
    zero: new Map(),
    write(writer, map) {
      writer.mapHeader(map.size);
      for (const [key, value] of map) {
        writer.text(key);
        codec.write(writer, value);
      }
    },
    read(reader) {
      const count = reader.mapHeader();
      const map = new Map<string, V>();
      for (let i = 0; i < count; i++) map.set(readOrZero(reader, text), readOrZero(reader, codec));
      return map;
    },
  };
}

export function omitEmpty<V>(codec: Codec<V>): Codec<V> {
  return { ...codec, omitEmpty: true };
}

/**
 * Returns a struct codec that adds a constant `type` property to each decoded value. That property is not
 * sent on the wire.
 */
export function message<const Type extends string, const F extends Fields>(
  type: Type,
  fields: F,
): Codec<{ readonly type: Type } & StructOf<F>> {
  return struct(fields, { type }) as Codec<{ readonly type: Type } & StructOf<F>>;
}

export function struct<const F extends Fields>(fields: F, fixed: object = {}): Codec<StructOf<F>> {
  const list = Object.entries(fields).map(([key, [name, codec]]) => ({ key: encodeText(key), name, codec }));
  const keys = list.map(({ key }) => key);
  const zero: Record<string, unknown> = { ...fixed };
  for (const { name, codec } of list) zero[name] = codec.zero;

  return {
    zero: zero as StructOf<F>,
    write(writer, value) {
      const record = value as Readonly<Record<string, unknown>>;
      let count = 0;
      for (const { name, codec } of list) if (!isOmitted(codec, record[name])) count += 1;
      writer.mapHeader(count);
      for (const { key, name, codec } of list) {
        if (isOmitted(codec, record[name])) continue;
        writer.bin(key);
        codec.write(writer, record[name]);
      }
    },
    read(reader) {
      const record = { ...zero };
      const count = reader.mapHeader();
      let expected = 0;
      for (let i = 0; i < count; i++) {
        const index = reader.key(keys, expected);
        const field = list[index];
        if (field === undefined) {
          reader.skip();
          continue;
        }
        record[field.name] = readOrZero(reader, field.codec);
        expected = index + 1;
      }
      return record as StructOf<F>;
    },
  };
}

/** Encodes a value after the byte that says what kind of value follows. */
export function encodeWithType<V>(type: number, codec: Codec<V>, value: V): Uint8Array {
  const writer = new MsgpackWriter();
  writer.byte(type);
  codec.write(writer, value);
  return writer.bytes;
}

export function readOrZero<V>(reader: MsgpackReader, codec: Codec<V>): V {
  return reader.takeNil() ? codec.zero : codec.read(reader);
}

function isOmitted(codec: Codec<unknown>, value: unknown): boolean {
  if (!codec.omitEmpty) return false;
  return value === 0 || value === '' || (value instanceof Uint8Array && value.length === 0);
}
