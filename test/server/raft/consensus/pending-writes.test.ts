import { expect, test } from 'vitest';
import type { RaftMessage } from '../../../../proto/raft/raft.ts';
import { PendingWrites } from '../../../../server/raft/consensus/pending-writes.ts';

function vote(to: string): RaftMessage {
  return { type: 'heartbeatResponse', from: 'a', to, term: 1, round: 1 };
}

test('messages wait for their write and all earlier ones', () => {
  const writes = new PendingWrites();
  writes.begin(1, [vote('b')]);
  writes.begin(2, []);
  expect(writes.hold([vote('c')])).toBe(true);
  writes.begin(3, [vote('d')]);
  expect(writes.count).toBe(3);
  expect(writes.end(2, 1)).toEqual([[vote('b')], [vote('c')]]);
  expect(writes.count).toBe(1);
  expect(writes.end(2, 1)).toEqual([]);
  expect(writes.end(3, 1)).toEqual([[vote('d')]]);
});

test('without a pending write no message waits', () => {
  const writes = new PendingWrites();
  expect(writes.hold([vote('b')])).toBe(false);
  writes.begin(1, []);
  writes.end(1, 1);
  expect(writes.hold([vote('b')])).toBe(false);
});

test('an acknowledgement is dropped if the term has changed while it waited for the disk', () => {
  const acknowledgement = (term: number, index: number): RaftMessage => {
    return {
      type: 'appendResponse',
      from: 'a',
      to: 'b',
      term,
      rejected: false,
      index,
      hintIndex: 0,
      hintTerm: 0,
    };
  };
  const writes = new PendingWrites();
  writes.begin(1, [acknowledgement(1, 9)]);
  // The leader of term 2 has removed entry 9.
  writes.begin(2, [acknowledgement(2, 8)]);
  expect(writes.end(2, 2).flat()).toEqual([acknowledgement(2, 8)]);
});
