import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeUntrusted, encode, isWithin } from '../../../proto/encoding/codec.ts';
import {
  countJson,
  countPacked,
  depthMax,
  keyBytesMax,
  requestKeysMax,
} from '../../../proto/encoding/count-values.ts';

function count(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 1;
  const inner: unknown[] = Array.isArray(value) ? value : Object.entries(value).flat();
  return inner.reduce((sum: number, each) => sum + count(each), 1);
}

const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);

test('all plain data is counted exactly, and up to its end', async () => {
  const long = fc.constantFrom<unknown>(
    'x'.repeat(300),
    'x'.repeat(70_000),
    Array(20).fill(0),
    null,
    undefined,
  );
  const values = [
    fc.boolean(),
    fc.integer(),
    fc.double(),
    fc.string({ size: 'medium' }),
    fc.uint8Array(),
    long,
  ];
  await fc.assert(
    fc.property(fc.anything({ key: fc.string().map((key) => `k${key}`), values, maxDepth: 5 }), (value) => {
      const bytes = encode(value);
      expect(countPacked(bytes, 1_000_000)).toMatchObject({ values: count(value), end: bytes.length });
    }),
  );
});

test.each([
  ['values', (more: number) => Array(99 + more).fill(0)],
  ['levels', (more: number) => nested(depthMax + more)],
  ['bytes', (more: number) => 'x'.repeat(9_997 + more)],
  ['bytes of a key', (more: number) => ({ ['k'.repeat(keyBytesMax + more)]: 1 })],
])('the limit of %s is exact', (_, make) => {
  const limit = { bytesMax: 10_000, valuesMax: 100 };
  expect(decodeUntrusted(encode(make(0)), limit)).toEqual(make(0));
  expect(() => decodeUntrusted(encode(make(1)), limit)).toThrow('too large');
});

test('the limit of keys in one map is exact', () => {
  const counts = (length: number) => {
    const map = Object.fromEntries(Array.from({ length }, (_, at) => [`k${at}`, 0]));
    return [
      countPacked(encode([map, map]), 9_999).values,
      countJson(Buffer.from(JSON.stringify([map, map])), 9_999),
    ];
  };
  expect([counts(requestKeysMax), counts(requestKeysMax + 1)]).toEqual([
    [2_051, 2_051],
    [Infinity, Infinity],
  ]);
});

test('extensions, keys that are not strings, and incomplete values are refused', () => {
  for (const bytes of [encode(new Date(0)), encode(new Map([[1, 1]])), encode([1, 2]).subarray(0, 2)])
    expect(() => countPacked(bytes, 100)).toThrow('not a valid value');
});

test('JSON is counted without the signs in its strings', () => {
  const json = (value: unknown) => countJson(Buffer.from(JSON.stringify(value)), 100);
  expect(json({ 'a,"[': [1, '\\', '{:,'], b: null })).toBe(8);
  expect(json(Array(500).fill(0))).toBe(101);
  expect([json(nested(depthMax)), json(nested(depthMax + 1))]).toEqual([depthMax + 1, Infinity]);
});

test('the keys of all maps count together', () => {
  const bytes = encode([{ a: [1, 2], b: { c: 1 } }, { d: {} }]);
  expect([3, 4].map((keysMax) => isWithin(bytes, { bytesMax: 99, valuesMax: 99, keysMax }))).toEqual([
    false,
    true,
  ]);
});
