import { expect, test } from 'vitest';
import { decode, encode } from '../../../../proto/encoding/codec.ts';
import {
  packPiece,
  plainSizeOf,
  recordsOfPiece,
  type SnapshotRecord,
  skimPiece,
} from '../../../../proto/runtime/store/snapshot-piece.ts';

const keys = Array.from({ length: 300 }, (_, at): SnapshotRecord => ['key', { modifyIndex: at, value: 'v' }]);
const head: SnapshotRecord = ['head', { level: 9 }];

test.each<[string, unknown]>([
  ['numbers that look like the id of a record', [63, 64, 100, 127, 128, -1, 2 ** 53 - 1, 0.5, Infinity]],
  ['undefined, bytes and empty objects', { a: undefined, b: Buffer.from('bytes'), c: {}, d: null }],
  [
    'keys that users choose',
    { constructor: 'a', hasOwnProperty: 'b', toJSON: 'c', 'a"b': 'd', 7: 'e', '': 'f' },
  ],
  ['byte order marks', { [`\ufeff${'k'.repeat(70)}`]: `\ufeff${'v'.repeat(70)}` }],
  [
    'more sets of keys than msgpackr has ids',
    Array.from({ length: 400 }, (_, at) => ({ id: at, labels: { [`team-${at % 150}`]: 'a' }, last: at })),
  ],
])('a piece gives the same rows as a plain list: %s', (_, row) => {
  const rows: SnapshotRecord[] = [1, 2, 3, 4].map(() => ['row', row]);
  for (const records of [rows, [head, ...rows]])
    expect(recordsOfPiece(packPiece(records))).toStrictEqual(decode(encode(records)));
});

test('the bytes of a piece do not depend on earlier pieces', () => {
  const before = Buffer.from(packPiece(keys));
  packPiece([['other', { value: 1, modifyIndex: 2 }], ...keys]);
  expect(Buffer.from(packPiece(keys))).toEqual(before);
});

test('rows do not repeat their keys, and the first piece is a list', () => {
  const first = packPiece([head, ...keys]);
  expect(
    Buffer.from(first)
      .toString('latin1')
      .match(/modifyIndex/g),
  ).toHaveLength(1);
  expect(decode(first)).toEqual([head, ...keys]);
  expect(plainSizeOf(packPiece(keys))).toBeLessThan(encode(keys).length / 2);
});

test('records are counted without being decoded, but also in a plain list', () => {
  const records: SnapshotRecord[] = [['cursor', 'a'], ...keys];
  const counts = { cursor: 1, key: 300 };
  for (const piece of [packPiece(records), encode(records)])
    expect(skimPiece(piece, ['cursor'])).toEqual({ counts, records: [['cursor', 'a']] });
  const unreadable = encode({ counts, size: 10, records: Buffer.from('garbage') });
  expect(skimPiece(unreadable, ['head'])).toEqual({ counts, records: [] });
});

test.each<[string, object]>([
  ['a size below the real one', { size: 100 }],
  ['a size above the limit', { size: 2 ** 40 }],
  ['wrong counts', { counts: { key: 299 } }],
  ['no counts', { counts: null }],
  ['other bytes', { records: Buffer.from('garbage') }],
])('a piece with %s is refused', (_, fields) => {
  const piece = encode({ ...(decode(packPiece(keys)) as object), ...fields });
  expect(() => recordsOfPiece(piece)).toThrow('not a piece of a snapshot');
});
