import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import type { Entry, Membership } from '../../../../proto/raft/raft.ts';
import { RaftLog } from '../../../../server/raft/core/log.ts';
import {
  decodeMembership,
  encodeMembership,
  enterJoint,
  isVoter,
  leaveJoint,
  MembershipHistory,
  memberIds,
  validateMembership,
} from '../../../../server/raft/core/membership.ts';
import { entriesOf, MemoryLog, membershipOf } from './harness.ts';

const three = membershipOf(['a', 'b', 'c'], { addresses: { a: 'ip-a', b: 'ip-b', c: 'ip-c' } });

function entryAt(index: number, membership: Membership, term = 1): Entry {
  return { index, term, kind: 'membership', data: encodeMembership(membership) };
}

test('a membership is encoded and decoded, and equal memberships have equal bytes', () => {
  const joint = membershipOf(['b', 'c'], {
    outgoing: ['a', 'b'],
    learners: ['d'],
    addresses: { b: 'x', a: 'y' },
  });
  expect(decodeMembership(encodeMembership(joint))).toEqual(joint);
  const shuffled = { ...joint, voters: ['c', 'b'], outgoing: ['b', 'a'], addresses: { a: 'y', b: 'x' } };
  expect(encodeMembership(shuffled)).toEqual(encodeMembership(joint));
});

test.each([[1], [{ voters: 'a' }], [{ voters: [], outgoing: null, learners: [] }], [null]])(
  '%j is no membership',
  (value) => {
    expect(() => decodeMembership(encode(value))).toThrow('membership');
  },
);

test('a change of voters starts with a joint membership (4.3)', () => {
  const joint = enterJoint(three, { voters: ['b', 'c', 'd'], learners: [], addresses: { d: 'ip-d' } });
  expect(joint).toEqual({
    voters: ['b', 'c', 'd'],
    outgoing: ['a', 'b', 'c'],
    learners: [],
    addresses: { a: 'ip-a', b: 'ip-b', c: 'ip-c', d: 'ip-d' },
  });
  expect(memberIds(joint)).toEqual(['a', 'b', 'c', 'd']);
  expect(['a', 'b', 'd', 'x'].map((id) => isVoter(joint, id))).toEqual([true, true, true, false]);
  expect(leaveJoint(joint)).toEqual({
    voters: ['b', 'c', 'd'],
    outgoing: null,
    learners: [],
    addresses: { b: 'ip-b', c: 'ip-c', d: 'ip-d' },
  });
});

test('a change of learners or addresses needs no joint phase', () => {
  const next = enterJoint(three, { voters: ['c', 'b', 'a'], learners: ['d'], addresses: { a: 'moved' } });
  expect(next).toMatchObject({ voters: ['a', 'b', 'c'], outgoing: null, learners: ['d'] });
  expect(next.addresses).toEqual({ a: 'moved', b: 'ip-b', c: 'ip-c' });
});

test('a voter that becomes a learner votes until the change is committed', () => {
  const joint = enterJoint(three, { voters: ['a', 'b'], learners: ['c'], addresses: {} });
  expect(joint).toMatchObject({ voters: ['a', 'b'], outgoing: ['a', 'b', 'c'], learners: ['c'] });
  expect(isVoter(joint, 'c')).toBe(true);
  expect(isVoter(leaveJoint(joint), 'c')).toBe(false);
});

test.each([
  [[], ['a'], 'noVoters'],
  [['a', 'a'], [], 'ambiguous'],
  [['a', 'b'], ['b'], 'ambiguous'],
  [['a', 'b'], ['c'], null],
])('voters %j with learners %j: %s', (voters, learners, fault) => {
  expect(validateMembership({ voters, learners, addresses: {} })).toBe(fault);
});

function logOf(disk: MemoryLog): RaftLog {
  return new RaftLog(disk, { commit: 0, applied: 0 });
}

test('truncating a membership entry restores the previous membership', () => {
  const history = new MembershipHistory({ index: 1, membership: three });
  const log = logOf(new MemoryLog());
  history.append(entryAt(5, membershipOf(['a'])));
  history.truncate(6, log);
  expect(history.latest.index).toBe(5);
  history.truncate(5, log);
  expect(history.latest).toEqual({ index: 1, membership: three });
});

test('memberships are appended in order, and only the newest can be truncated', () => {
  const history = new MembershipHistory({ index: 1, membership: three });
  history.append(entryAt(5, three));
  history.append(entryAt(6, three));
  expect(() => history.append(entryAt(6, three))).toThrow('in order');
  expect(() => history.truncate(5, logOf(new MemoryLog()))).toThrow('only the newest');
});

/** A log with membership entries at the given indexes, and the history after a restart. */
function afterRestart(indexes: readonly number[], length: number) {
  const log = new MemoryLog();
  const entries = entriesOf(Array(length).fill(1)).map((entry) =>
    indexes.includes(entry.index) ? entryAt(entry.index, membershipOf([`of-${entry.index}`])) : entry,
  );
  log.write({ token: 0, truncateFrom: null, entries, hardState: null });
  const newest = indexes.at(-1)!;
  const membership = membershipOf([`of-${newest}`]);
  return { disk: log, log: logOf(log), history: new MembershipHistory({ index: newest, membership }, three) };
}

test('after a restart the previous membership is found anywhere in the log', () => {
  const { log, history } = afterRestart([3, 700], 710);
  history.truncate(650, log);
  expect(history.latest).toEqual({ index: 3, membership: membershipOf(['of-3']) });
});

test('without another entry the previous membership is that of the snapshot, or the first one', () => {
  const { log, history } = afterRestart([40], 50);
  expect(history.previous(log)).toEqual({ index: 0, membership: three });

  const compacted = afterRestart([7, 40], 50);
  const membership = membershipOf(['of-7']);
  compacted.disk.compact({ index: 20, term: 1, membership, membershipIndex: 7 }, 15);
  expect(compacted.history.previous(compacted.log)).toEqual({ index: 7, membership });
});

test('a snapshot that replaces the log replaces the membership', () => {
  const history = new MembershipHistory({ index: 1, membership: three });
  history.append(entryAt(5, membershipOf(['a'])));
  history.reset({ index: 90, membership: three });
  expect(history.current).toEqual(three);
});
