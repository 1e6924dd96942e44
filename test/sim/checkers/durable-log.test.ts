import { expect, test } from 'vitest';
import type { Entry } from '../../../proto/raft/raft.ts';
import { type DurableLog, DurableLogReader, type HashedEntry } from './durable-log.ts';

/** A log on disk that was compacted up to `first`. */
function logOf(first: number, ...terms: readonly number[]): DurableLog {
  const entries: Entry[] = terms.map((term, n) => ({
    index: first + n,
    term,
    kind: 'noop',
    data: Buffer.of(),
  }));
  return {
    firstIndex: () => first,
    lastIndex: () => first + terms.length - 1,
    term: (index) => entries[index - first]?.term,
    slice: (from, to) => entries.slice(from - first, to - first),
  };
}

const nothing = (): HashedEntry | undefined => undefined;

test('sync returns the range of new entries', () => {
  const reader = new DurableLogReader();
  expect(reader.sync(logOf(1, 1, 1), nothing)).toEqual({ from: 1, to: 2 });
  expect(reader.sync(logOf(1, 1, 1), nothing)).toBeNull();
  expect(reader.sync(logOf(1, 1, 1, 2), nothing)).toEqual({ from: 3, to: 3 });
  expect(reader.last).toBe(3);
});

test('truncated entries are replaced, and the new hashes continue those of the kept entries', () => {
  const reader = new DurableLogReader();
  reader.sync(logOf(1, 1, 2, 2), nothing);
  const before = reader.at(1);
  expect(reader.sync(logOf(1, 1, 3), nothing)).toEqual({ from: 2, to: 2 });
  expect([reader.at(1), reader.at(2)!.term, reader.at(3)]).toEqual([before, 3, undefined]);
  const expected = new DurableLogReader();
  expected.sync(logOf(1, 1, 3), nothing);
  expect(reader.at(2)).toEqual(expected.at(2));
});

test('after a compaction the hashes continue the committed entries, not truncated ones', () => {
  const expected = new DurableLogReader();
  expected.sync(logOf(1, 1, 3, 3), nothing);
  const reader = new DurableLogReader();
  reader.sync(logOf(1, 1, 2), nothing);
  reader.sync(logOf(3, 3), (index) => expected.at(index));
  expect(reader.at(3)).toEqual(expected.at(3));
});

test('without a known hash for the snapshot, nothing is read', () => {
  expect(new DurableLogReader().sync(logOf(5, 2), nothing)).toBeNull();
});
