import { expect, test } from 'vitest';
import {
  type DroppedRecords,
  encodeAck,
  encodeDropped,
  encodeEntry,
  encodeHeader,
  JournalState,
} from '../../../../agent/link/journal/journal-file.ts';
import type { LogRecord } from '../../../../proto/runtime/store/record.ts';

function entry(revision: number): LogRecord {
  return encodeEntry({ kind: 'check.remove', revision, observedAtWallMs: 1000, check: 'http' });
}

function lost(revision: number, count: number): DroppedRecords {
  return { kind: 'lost', revision, count, observedAtWallMs: 2000, sinceWallMs: 1000 };
}

function stateOf(...records: LogRecord[]): JournalState {
  const state = new JournalState();
  for (const [at, record] of records.entries()) state.apply({ ...record, position: at + 1 });
  return state;
}

function waiting(state: JournalState): number[] {
  return state.waiting.map(({ record }) => record.revision);
}

test('records that are neither acknowledged nor dropped remain, with position and size', () => {
  const state = stateOf(encodeHeader('j'), entry(1), entry(2), entry(3), encodeAck(1, [7, 'signed']));
  expect(state.head).toEqual({ id: 'j', last: 3, acknowledged: 1, seenIndex: [7, 'signed'], lost: null });
  expect(waiting(state)).toEqual([2, 3]);
  expect(state.waiting[0]!.position).toBe(3);
  expect(state.bytes).toBe(entry(2).body.length + entry(3).body.length);
});

test('the number of dropped records is kept until it is acknowledged', () => {
  const state = stateOf(encodeHeader('j'), entry(1), entry(2), entry(3), encodeDropped(lost(2, 2)));
  expect([state.head.lost?.count, waiting(state)]).toEqual([2, [3]]);
  state.apply({ ...encodeAck(1, [7, 'signed']), position: 9 });
  expect(state.head.lost?.count).toBe(2);
  state.apply({ ...encodeAck(2, [7, 'signed']), position: 10 });
  expect(state.head).toMatchObject({ lost: null, acknowledged: 2 });
});

test('a new journal discards the records before it', () => {
  const state = stateOf(encodeHeader('j'), entry(1), entry(2), encodeHeader('k'), entry(1));
  expect([state.head, waiting(state)]).toEqual([{ id: 'k', last: 1, acknowledged: 0, lost: null }, [1]]);
});

test('a segment header replaces deleted segments, and only the first header counts', () => {
  const before = stateOf(encodeHeader('j'), entry(1), entry(2), encodeAck(2, [7, 'signed']));
  const makeHead = before.encodeHead();
  before.apply({ ...entry(3), position: 5 });
  const state = new JournalState();
  state.readHeader(makeHead());
  state.apply({ ...entry(3), position: 5 });
  state.readHeader(new JournalState().encodeHead()());
  expect(state.head).toEqual({ id: 'j', last: 3, acknowledged: 2, seenIndex: [7, 'signed'], lost: null });
});

test('a gap in the numbers throws, and so does a record type of a newer version', () => {
  expect(() => stateOf(encodeHeader('j'), entry(2))).toThrow('dense');
  expect(() => stateOf({ type: 77, body: new Uint8Array(0) })).toThrow('newer version');
});
