import { expect, test } from 'vitest';
import { failureTolerance, isHealthy, quorumError } from '../../../server/leader/server-health.ts';
import type { PeerStatus, RaftStatus } from '../../../server/raft/core/ready.ts';

const limits = { lagMax: 250, lastContactTicksMax: 5 };

function peer(id: string, fields: Partial<PeerStatus> = {}): PeerStatus {
  return { id, match: 1_000, next: 1_001, state: 'replicate', voter: true, lastContactTicks: 0, ...fields };
}

function status(...peers: PeerStatus[]): RaftStatus {
  const voters = ['a', ...peers.map(({ id }) => id)];
  const membership = { voters, outgoing: null, learners: [], addresses: {} };
  const standing = { role: 'leader' as const, term: 3, leader: 'a', vote: 'a' };
  return {
    id: 'a',
    ...standing,
    commit: 1_000,
    commitTerm: 3,
    applied: 1_000,
    lastIndex: 1_000,
    lastTerm: 3,
    membership,
    peers,
  };
}

test('a server is unhealthy without contact, far behind or when it needs a snapshot', () => {
  const cases: Array<[Partial<PeerStatus>, boolean]> = [
    [{}, true],
    [{ lastContactTicks: 5 }, true],
    [{ lastContactTicks: 6 }, false],
    [{ match: 750 }, true],
    [{ match: 749 }, false],
    [{ state: 'probe' }, false],
    [{ state: 'snapshot' }, false],
  ];
  for (const [fields, healthy] of cases) {
    const b = peer('b', fields);
    expect(isHealthy(status(b), b, limits), JSON.stringify(fields)).toBe(healthy);
  }
});

test('a set of voters needs a healthy majority; a new voter counts as healthy', () => {
  const one = status(peer('b'), peer('c', { lastContactTicks: 99 }));
  expect(quorumError(one, ['a', 'b'], limits)).toBeNull();
  expect(quorumError(one, ['a', 'c'], limits)).toContain(
    '1 of the 2 remaining voters would be healthy, and 2 are needed',
  );
  expect(quorumError(one, ['a', 'c', 'd'], limits)).toContain('quorum');
  expect(quorumError(one, ['a', 'c', 'd'], limits, 'd')).toBeNull();
  expect(quorumError(one, [], limits)).toContain('last voter');
});

test('failure tolerance', () => {
  expect([1, 2, 3, 4, 5].map((voters) => failureTolerance(voters, voters))).toEqual([0, 0, 1, 1, 2]);
  expect(failureTolerance(3, 2)).toBe(0);
  expect(failureTolerance(3, 1)).toBe(0);
});
