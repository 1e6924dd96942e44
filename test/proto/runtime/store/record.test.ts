import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  findDurableBehind,
  parseRecord,
  recordEnd,
  recordHeaderBytes,
  writeRecord,
} from '../../../../proto/runtime/store/record.ts';

const place = { position: 41, previous: 7, durable: 38, endsGroup: true };

function written(body: Uint8Array, at = 0, where = place, type = 5): Buffer {
  const bytes = Buffer.alloc(at + recordHeaderBytes + body.length + 10);
  writeRecord(bytes, at, { type, body }, where);
  return bytes;
}

test('a record has the documented bytes', () => {
  const bytes = written(Buffer.from('hello'));
  expect(bytes.subarray(4, 28).toString('hex')).toBe(
    '07000000' + '05000000' + '290000000000' + '03000000' + '85' + '68656c6c6f',
  );
});

test('a record is read at any offset', async () => {
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 300 }),
      fc.nat(50),
      fc.integer({ min: 1, max: 126 }),
      (body, at, type) => {
        const bytes = written(body, at, place, type);
        const record = parseRecord(bytes, at, bytes.length)!;
        expect(record).toMatchObject({ position: 41, previous: 7, durable: 38, endsGroup: true, type });
        expect(Buffer.compare(record.body, body)).toBe(0);
        expect(record.next).toBe(at + recordHeaderBytes + body.length);
      },
    ),
  );
});

test('a record with a flipped bit is unreadable', () => {
  const bytes = written(Buffer.from('hello'));
  for (let bit = 0; bit < (recordHeaderBytes + 5) * 8; bit++) {
    bytes[bit >> 3]! ^= 1 << (bit & 7);
    expect(parseRecord(bytes, 0, bytes.length), `bit ${bit}`).toBeUndefined();
    bytes[bit >> 3]! ^= 1 << (bit & 7);
  }
  expect(parseRecord(bytes, 0, bytes.length)).toBeDefined();
});

test('zeros are not a record, and the header of an incomplete record has its end', () => {
  const bytes = written(Buffer.from('hello'));
  expect(parseRecord(Buffer.alloc(100), 0, 100)).toBeUndefined();
  expect(recordEnd(Buffer.alloc(100), 0, 100)).toBeUndefined();
  expect(parseRecord(bytes, 0, 27)).toBeUndefined();
  expect(recordEnd(bytes, 0, 27)).toBe(28);
  expect(recordEnd(bytes, 0, 10)).toBeUndefined();
});

test('a record must be newer than the last durable one', () => {
  expect(() => written(Buffer.alloc(1), 0, { ...place, durable: 41 })).toThrow('new');
});

describe('records after an unreadable one', () => {
  test('the first readable record proves what was durable before it, at any offset', () => {
    for (const at of [1, 30, 31, 32, 33]) {
      const bytes = written(Buffer.from('later'), at);
      bytes.fill(0xaa, 0, at);
      const found: number[] = [];
      expect(findDurableBehind(bytes, 0, 30, ({ position }) => found.push(position))).toBe(38);
      expect(found).toEqual([41]);
    }
  });

  test('a leftover of an older record proves nothing', () => {
    const bytes = written(Buffer.from('older'), 50);
    expect(findDurableBehind(bytes, 0, 42, () => {})).toBe(0);
  });

  test('random bytes prove nothing', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 100, maxLength: 2000 }), (bytes) => {
        expect(findDurableBehind(Buffer.from(bytes), 0, 1, () => {})).toBe(0);
      }),
    );
  });

  test('a record whose body ends with zeros is found', () => {
    const bytes = written(Buffer.alloc(40), 20);
    expect(findDurableBehind(bytes, 0, 30, () => {})).toBe(38);
  });
});
