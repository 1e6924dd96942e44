import { expect, test } from 'vitest';
import {
  encodeHead,
  entryRecord,
  hardStateRecord,
  parseEntry,
  parseHardState,
  parseHead,
  parseReset,
  parseTruncate,
  recordType,
  resetRecord,
  truncateRecord,
} from '../../../../server/raft/storage/log-records.ts';

test('an entry record has the documented bytes', () => {
  const record = entryRecord({ index: 258, term: 3, kind: 'command', data: Buffer.from('xy') });
  expect(record.type).toBe(recordType.entry);
  expect(Buffer.from(record.body).toString('hex')).toBe('020100000000' + '030000000000' + '01' + '7879');
});

test('all records are decoded as they were encoded, also with large numbers', () => {
  const large = 2 ** 47 + 1;
  for (const kind of ['noop', 'command', 'membership'] as const) {
    const entry = { index: large, term: large, kind, data: Buffer.from(kind) };
    expect(parseEntry(entryRecord(entry))).toEqual(entry);
  }
  expect(parseTruncate(truncateRecord(large))).toBe(large);
  expect(parseReset(resetRecord({ index: large, term: 7 }))).toEqual({ index: large, term: 7 });
  const hardState = { term: 7, vote: 'a', commit: large };
  expect(parseHardState(hardStateRecord(hardState))).toEqual(hardState);
  expect(parseHead(encodeHead({ hardState, lastIndex: 9 }))).toEqual({ hardState, lastIndex: 9 });
});

test('the entry of a record does not keep the original message in memory', () => {
  const message = Buffer.alloc(1_000_000, 'x');
  const { entry, body } = entryRecord({ index: 1, term: 2, kind: 'command', data: message.subarray(7, 9) });
  expect(entry).toEqual({ index: 1, term: 2, kind: 'command', data: Buffer.from('xx') });
  expect(entry!.data.buffer).toBe(body.buffer);
  expect(entry!.data.buffer.byteLength).toBeLessThan(message.length);
});

test('entries in memory keep no memory of other parts of the process', () => {
  const data = Buffer.alloc(300);
  const entries = Array.from({ length: 1_000 }, (_, index) => {
    // As between the writes of a quiet cluster.
    for (let count = 0; count < 16; count++) Buffer.from('x'.repeat(512));
    return entryRecord({ index, term: 1, kind: 'command', data }).entry!;
  });
  const buffers = new Set(entries.map((entry) => entry.data.buffer));
  const bytes = [...buffers].reduce((sum, buffer) => sum + buffer.byteLength, 0);
  expect(bytes).toBeLessThan(2 * 1_000 * data.length);
});

test('the first segment of a log has no head', () => {
  expect(parseHead(new Uint8Array(0))).toBeUndefined();
});

test('an unknown entry kind is a bug, because the checksum was valid', () => {
  const { type, body } = entryRecord({ index: 1, term: 1, kind: 'noop', data: new Uint8Array(0) });
  body[12] = 9;
  expect(() => parseEntry({ type, body })).toThrow('known entry kind');
});
