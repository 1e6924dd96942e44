import { beforeEach, expect, test } from 'vitest';
import type { AppendRequest, RaftMessage } from '../../../../proto/raft/raft.ts';
import { AppendCoalescer } from '../../../../server/raft/consensus/append-coalescer.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

let clock: VirtualClock;
let sent: string[];
let appends: AppendCoalescer;

function append(commit: number, entries = 0): AppendRequest {
  const data = new Uint8Array();
  const entry = { index: 8, term: 1, kind: 'command' as const, data };
  const position = { prevIndex: 7, prevTerm: 1, entries: new Array(entries).fill(entry) };
  return { type: 'append', from: 'a', to: 'b', term: 1, commit, ...position };
}

const heartbeat: RaftMessage = { type: 'heartbeat', from: 'a', to: 'b', term: 1, commit: 7, round: 3 };

function describe(message: RaftMessage): string {
  return message.type === 'append' ? `${message.entries.length} up to ${message.commit}` : message.type;
}

beforeEach(() => {
  clock = new VirtualClock();
  sent = [];
  appends = new AppendCoalescer(clock, (to, batch) => sent.push(`${to}: ${batch.map(describe).join(', ')}`));
  // Each test starts under load.
  for (const to of ['b', 'c', 'b', 'c']) appends.send(to, [append(3, 1)]);
  sent = [];
});

test('the commit of a single write is sent at once', () => {
  clock.runFor(100);
  appends.send('b', [append(4, 1)]);
  appends.send('b', [append(5)]);
  expect(sent).toEqual(['b: 1 up to 4', 'b: 0 up to 5']);
});

test('under load, an append without entries is delayed, and only the newest one is sent', () => {
  appends.send('b', [append(4)]);
  appends.send('c', [append(4)]);
  appends.send('b', [append(5)]);
  expect(sent).toEqual([]);
  clock.runFor(5);
  expect(sent).toEqual(['b: 0 up to 5', 'c: 0 up to 4']);
  clock.runFor(100);
  expect(sent).toHaveLength(2);
});

test('a follower with readers is sent the commit index at once, also under load', () => {
  appends.setHasReaders('b', true);
  for (const to of ['b', 'c']) appends.send(to, [append(4)]);
  expect(sent).toEqual(['b: 0 up to 4']);
});

test('a delayed append is dropped when another append follows', () => {
  appends.send('b', [append(4)]);
  appends.send('b', [append(4, 2)]);
  appends.send('b', [append(5)]);
  appends.send('b', [heartbeat, append(5)]);
  clock.runFor(100);
  expect(sent).toEqual(['b: 2 up to 4', 'b: heartbeat, 0 up to 5']);
});

test('all other messages are sent at once, without the delayed ones', () => {
  appends.send('b', [append(4)]);
  appends.send('b', [heartbeat]);
  expect(sent).toEqual(['b: heartbeat']);
  clock.runFor(5);
  expect(sent).toEqual(['b: heartbeat', 'b: 0 up to 4']);
});

test('delayed appends are dropped when the role changes', () => {
  appends.send('b', [append(4)]);
  appends.drop();
  clock.runFor(100);
  expect(sent).toEqual([]);
  appends.send('b', [append(6)]);
  clock.runFor(5);
  expect(sent).toEqual(['b: 0 up to 6']);
});

/** Sends entries to the followers every 100 ms. */
function keepWriting(durationMs: number): void {
  for (let ms = 0; ms < durationMs; ms += 100) {
    clock.runFor(100);
    for (const to of ['b', 'c']) appends.send(to, [append(3, 1)]);
  }
  sent = [];
}

const commitOnly = { ...append(4), isCommitOnly: true };

test('under steady load, only a follower with readers is sent the commit index separately', () => {
  appends.setHasReaders('b', true);
  appends.setHasReaders('c', true);
  appends.setHasReaders('c', false);
  keepWriting(1_000);
  for (const to of ['b', 'c']) appends.send(to, [commitOnly]);
  expect(sent).toEqual(['b: 0 up to 4']);
  clock.runFor(100);
  expect(sent).toHaveLength(1);
});

test('under steady load, an append that looks for lost entries is sent', () => {
  keepWriting(1_000);
  appends.send('b', [append(4)]);
  expect(sent).toEqual(['b: 0 up to 4']);
});

test('after a pause, the load is steady again only after a second', () => {
  keepWriting(1_000);
  clock.runFor(200);
  keepWriting(900);
  appends.send('b', [commitOnly]);
  expect(sent).toEqual(['b: 0 up to 4']);
});
