import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import type { LogRecord } from '../../../../proto/runtime/store/record.ts';
import {
  encodeHead,
  entryRecord,
  hardStateRecord,
  resetRecord,
  truncateRecord,
} from '../../../../server/raft/storage/log-records.ts';
import { LogReplay } from '../../../../server/raft/storage/log-replay.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

function entry(index: number, term: number): LogRecord {
  return entryRecord({ index, term, kind: 'command', data: Buffer.from(`${index}`) });
}

function membership(index: number, term: number, voters: string[]): LogRecord {
  const data = encode({ voters, outgoing: null, learners: [], addresses: {} });
  return entryRecord({ index, term, kind: 'membership', data });
}

function replay(records: readonly LogRecord[]): LogReplay {
  const stored = new LogReplay();
  for (const [at, record] of records.entries()) stored.apply({ ...record, position: at + 1 });
  return stored;
}

test('truncated entries are replaced by later ones', () => {
  const vote = hardStateRecord({ term: 2, vote: 'b', commit: 1 });
  const stored = replay([entry(1, 1), entry(2, 1), entry(3, 1), truncateRecord(2), entry(2, 2), vote]);
  expect([stored.first, stored.last, stored.term(2)]).toEqual([1, 2, 2]);
  expect(stored.slice(1, 3, 1000).map(({ term }) => term)).toEqual([1, 2]);
  expect(stored.hardState).toEqual({ term: 2, vote: 'b', commit: 1 });
});

test('truncated memberships do not count, nor those before a reset', () => {
  const records = [membership(1, 1, ['a']), membership(2, 1, ['a', 'b'])];
  expect(replay(records).membership?.membership.voters).toEqual(['a', 'b']);
  expect(replay([...records, truncateRecord(2)]).membership).toMatchObject({
    index: 1,
    membership: { voters: ['a'] },
  });
  const reset = replay([...records, resetRecord({ index: 9, term: 4 })]);
  expect([reset.membership, reset.first, reset.term(9)]).toEqual([undefined, 10, 4]);
});

test('the head of the first segment has the state of the deleted segments', () => {
  const stored = new LogReplay();
  const hardState = { term: 5, vote: null, commit: 90 };
  stored.begin(encodeHead({ hardState, lastIndex: 100 }));
  stored.apply({ ...entry(101, 5), position: 1 });
  stored.begin(encodeHead({ hardState: { term: 9, vote: null, commit: 0 }, lastIndex: 7 }));
  expect([stored.first, stored.last, stored.hardState]).toEqual([101, 101, hardState]);
});

test('a record type of a newer version is rejected with advice', () => {
  expect(() => replay([{ type: 99, body: new Uint8Array(0) }])).toThrow('newer version');
});

function filled(last: number, termOf: (index: number) => number): LogReplay {
  return replay(Array.from({ length: last }, (_, at) => entry(at + 1, termOf(at + 1))));
}

test('a new log is empty, and the term before the first entry is 0', () => {
  const stored = new LogReplay();
  expect([stored.first, stored.last, stored.term(0), stored.term(1), stored.firstPosition]).toEqual([
    1,
    0,
    0,
    undefined,
    undefined,
  ]);
});

test('entries must have consecutive indexes, and terms must not decrease', () => {
  const stored = filled(3, () => 2);
  expect(() => stored.apply({ ...entry(5, 2), position: 9 })).toThrow('entry 5 follows 3');
  expect(() => stored.apply({ ...entry(4, 1), position: 9 })).toThrow('terms do not decrease');
});

test('compacting keeps the trailing entries, as long as they are small enough', () => {
  const stored = filled(300, (at) => Math.ceil(at / 100));
  stored.compact(250, 100, 1_000_000);
  expect([stored.first, stored.last]).toEqual([151, 300]);
  expect([149, 150, 151, 201].map((index) => stored.term(index))).toEqual([undefined, 2, 2, 3]);
  // An entry has 35 bytes here.
  stored.compact(260, 100, 350);
  expect([stored.first, stored.firstPosition]).toEqual([251, 251]);
  stored.compact(300, 0, 1_000_000);
  expect([stored.first, stored.last, stored.term(300), stored.firstPosition]).toEqual([
    301,
    300,
    3,
    undefined,
  ]);
  stored.apply({ ...entry(301, 3), position: 700 });
  expect(stored.firstPosition).toBe(700);
});

test('a truncation before the first entry removes all', () => {
  const stored = filled(100, () => 1);
  stored.compact(50, 0, 1000);
  stored.apply({ ...truncateRecord(30), position: 200 });
  expect([stored.first, stored.last, stored.term(29)]).toEqual([30, 29, undefined]);
});

test('random operations give the same result as on a plain list', () => {
  for (let seed = 0; seed < 100; seed++) {
    const random = new SeededRandom(`replay/${seed}`);
    const stored = new LogReplay();
    let first = 1;
    let entries: { term: number; position: number }[] = [];
    let position = 0;
    let term = 5;
    for (let step = 0; step < 40; step++) {
      const draw = random.int(0, 10);
      const next = first + entries.length;
      if (draw < 7) {
        for (let i = random.int(1, 60); i > 0; i--) {
          if (random.chance(0.1)) term++;
          stored.apply({ ...entry(first + entries.length, term), position: ++position });
          entries.push({ term, position });
        }
      } else if (draw < 9 && entries.length > 0) {
        const from = random.int(first, next);
        stored.apply({ ...truncateRecord(from), position: ++position });
        entries = entries.slice(0, from - first);
      } else if (entries.length > 1) {
        const to = random.int(first, next);
        stored.compact(to - 1, 0, 0);
        entries = entries.slice(to - first);
        first = to;
      }
      const found = stored.slice(first, stored.last + 1, Number.MAX_SAFE_INTEGER).map((each) => each.term);
      const wanted = entries.map((each) => each.term);
      expect([stored.first, found, stored.firstPosition]).toEqual([first, wanted, entries[0]?.position]);
    }
  }
});
