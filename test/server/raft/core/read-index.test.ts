import { expect, test } from 'vitest';
import { LeaderReads } from '../../../../server/raft/core/read-index.ts';

const config = { leaseTicks: 5, readsMax: 3 };

test('a read is confirmed by the first round that starts after it, or a later one', () => {
  const reads = new LeaderReads(config);
  reads.startRound(1);
  reads.add(7, 40);
  expect(reads.needsRound).toBe(true);
  expect(reads.confirm(1)).toEqual([]);
  reads.startRound(1);
  expect(reads.needsRound).toBe(false);
  reads.add(8, 41);
  expect(reads.confirm(2)).toMatchObject([{ context: 7, index: 40 }]);
  reads.startRound(2);
  reads.startRound(3);
  expect(reads.confirm(4)).toMatchObject([{ context: 8, index: 41 }]);
});

test('reads before the first commit of the term wait for it and return its index', () => {
  const reads = new LeaderReads(config);
  reads.postpone(1);
  expect(reads.needsRound).toBe(false);
  reads.addPostponed(12);
  expect(reads.needsRound).toBe(true);
  reads.startRound(1);
  expect(reads.confirm(1)).toMatchObject([{ context: 1, index: 12 }]);
});

test('the lease starts when the round is sent, not when it is confirmed', () => {
  const reads = new LeaderReads(config);
  expect(reads.leaseHolds(0)).toBe(false);
  reads.startRound(10);
  reads.startRound(11);
  reads.confirm(1);
  expect(reads.leaseHolds(14)).toBe(true);
  expect(reads.leaseHolds(15)).toBe(false);
  reads.confirm(2);
  expect(reads.leaseHolds(15)).toBe(true);
});

test('of several rounds in one tick only the last one renews the lease', () => {
  const reads = new LeaderReads(config);
  reads.startRound(10);
  reads.startRound(10);
  reads.confirm(1);
  expect(reads.leaseHolds(10)).toBe(false);
  reads.confirm(2);
  expect(reads.leaseHolds(10)).toBe(true);
});

test('after a pause only a later round gives a lease', () => {
  const reads = new LeaderReads(config);
  reads.startRound(10);
  reads.confirm(1);
  reads.startRound(11);
  reads.expireLease();
  expect(reads.leaseHolds(11)).toBe(false);
  reads.confirm(2);
  expect(reads.leaseHolds(11)).toBe(false);
  reads.startRound(12);
  reads.confirm(3);
  expect(reads.leaseHolds(12)).toBe(true);
});

test('the number of waiting reads is limited, and they fail when the server stops being leader', () => {
  const reads = new LeaderReads(config);
  reads.postpone(1);
  reads.add(2, 5);
  expect(reads.isFull).toBe(false);
  reads.add(3, 5);
  expect(reads.isFull).toBe(true);
  expect(reads.drain()).toEqual([1, 2, 3]);
  expect(reads.isFull).toBe(false);
});
