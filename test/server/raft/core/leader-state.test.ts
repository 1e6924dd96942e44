import { expect, test } from 'vitest';
import { completeConfig } from '../../../../server/raft/core/config.ts';
import { LeaderState } from '../../../../server/raft/core/leader-state.ts';
import { membershipOf } from './harness.ts';

function leadership() {
  const membership = { index: 1, membership: membershipOf(['c', 'a', 'b'], { learners: ['d'] }) };
  return new LeaderState({ id: 'b', membership, nextIndex: 8, nowTicks: 3, config: completeConfig() });
}

test('peers are sorted, do not include the leader, and start as active', () => {
  const { peers } = leadership();
  expect(peers.map(({ id }) => id)).toEqual(['a', 'c', 'd']);
  expect(peers[0]).toMatchObject({ session: 1, match: 0, next: 8, lastActiveTicks: 3 });
});

test('a membership change keeps the progress of old members, adds new ones, and keeps removed ones for a while', () => {
  const lead = leadership();
  lead.peer('a')!.acknowledge(7);
  lead.updatePeers({ index: 9, membership: membershipOf(['a', 'b', 'e']) }, 10, 20);
  expect(lead.peers.map(({ id, removedTicks }) => [id, removedTicks])).toEqual([
    ['a', null],
    ['c', 20],
    ['d', 20],
    ['e', null],
  ]);
  expect(lead.peer('a')!.match).toBe(7);
  expect(lead.peer('e')).toMatchObject({ session: 9, next: 10, lastActiveTicks: 20 });
  lead.dropRemoved(40, 20);
  expect(lead.peer('c')).toBeDefined();
  lead.dropRemoved(41, 20);
  expect(lead.peers.map(({ id }) => id)).toEqual(['a', 'e']);
});

test('a peer that is removed and added again starts without acknowledgements', () => {
  const lead = leadership();
  lead.peer('c')!.acknowledge(7);
  lead.updatePeers({ index: 9, membership: membershipOf(['a', 'b']) }, 10, 20);
  lead.updatePeers({ index: 12, membership: membershipOf(['a', 'b', 'c']) }, 13, 21);
  expect(lead.peer('c')).toMatchObject({ session: 12, match: 0, removedTicks: null });
});
