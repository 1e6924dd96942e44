import { expect, test } from 'vitest';
import { Progress } from '../../../../../server/raft/core/tracker/progress.ts';
import { membershipOf } from '../harness.ts';

function progress(next = 11): Progress {
  const config = { inflightMax: 3, inflightBytesMax: 1000 };
  return new Progress({ id: 'b', session: 1, next, nowTicks: 5, config });
}

const meta = { index: 20, term: 2, membership: membershipOf(['a', 'b']), membershipIndex: 1 };

test('a new follower starts in probe state and counts as active', () => {
  const peer = progress();
  expect(peer).toMatchObject({ state: 'probe', match: 0, next: 11, lastActiveTicks: 5, isPaused: false });
});

test('a replicating follower gets entries without acknowledgements until the window is full', () => {
  const peer = progress();
  peer.acknowledge(10);
  peer.becomeReplicate();
  peer.sent(12, 10);
  peer.sent(14, 10);
  expect(peer).toMatchObject({ match: 10, next: 15, windowIsFull: false });
  peer.sent(15, 10);
  expect(peer.windowIsFull).toBe(true);
  peer.acknowledge(12);
  expect(peer).toMatchObject({ match: 12, next: 16, windowIsFull: false });
});

test('a late acknowledgement has no effect', () => {
  const peer = progress();
  peer.acknowledge(9);
  peer.acknowledge(4);
  expect(peer).toMatchObject({ match: 9, next: 11 });
});

test.each([
  { what: 'goes back by one entry without a better hint', refused: 10, suggestion: 10, next: 10 },
  { what: 'jumps to the suggestion', refused: 10, suggestion: 6, next: 7 },
  { what: 'does not go back to acknowledged entries', refused: 10, suggestion: 1, next: 4 },
])('a rejected probe $what', ({ refused, suggestion, next }) => {
  const peer = progress();
  peer.acknowledge(3);
  peer.pause();
  expect(peer.reject(refused, suggestion)).toBe(true);
  expect(peer).toMatchObject({ state: 'probe', next, isPaused: false });
});

test.each([9, 11, 3])('a rejection of %i, which was not the last probe, is ignored', (refused) => {
  const peer = progress();
  peer.acknowledge(3);
  peer.pause();
  expect(peer.reject(refused, 2)).toBe(false);
  expect(peer).toMatchObject({ next: 11, isPaused: true });
});

test('a rejection while replicating returns to the acknowledged index; an outdated one is ignored', () => {
  const peer = progress();
  peer.acknowledge(10);
  peer.becomeReplicate();
  peer.sent(14, 10);
  expect(peer.reject(10, 2)).toBe(false);
  expect(peer.state).toBe('replicate');
  expect(peer.reject(14, 2)).toBe(true);
  expect(peer).toMatchObject({ state: 'probe', next: 11, windowIsFull: false });
});

test('rejections are ignored while a snapshot is sent', () => {
  const peer = progress();
  peer.becomeSnapshot(meta, 7);
  expect(peer.reject(10, 2)).toBe(false);
  expect(peer).toMatchObject({ state: 'snapshot', pendingSnapshot: { meta, sinceTicks: 7 } });
  peer.becomeProbe(21);
  expect(peer.pendingSnapshot).toBeNull();
});

test('only a replicating follower gets entries before it responds', () => {
  expect(() => progress().sent(12, 1)).toThrow('replicating');
  const peer = progress();
  peer.acknowledge(10);
  expect(() => peer.becomeProbe(10)).toThrow('acknowledged');
});
