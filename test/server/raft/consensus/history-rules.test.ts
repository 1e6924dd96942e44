import { expect, test } from 'vitest';
import type { AppendRequest, ServerSummary } from '../../../../proto/raft/raft.ts';
import {
  isSecondCluster,
  lacksCommittedEntry,
  leadsAlone,
  wasDownAtRestore,
} from '../../../../server/raft/consensus/history-rules.ts';
import type { RaftStatus } from '../../../../server/raft/core/ready.ts';

const membership = (voters: string[]) => ({ voters, outgoing: null, learners: [], addresses: {} });
/** A server that has committed 20 entries, the last of term 2. */
const statusOf = (fields: Partial<RaftStatus> = {}): RaftStatus => ({
  id: 'a',
  role: 'follower',
  term: 2,
  vote: null,
  leader: null,
  commit: 20,
  commitTerm: 2,
  applied: 20,
  lastIndex: 20,
  lastTerm: 2,
  membership: membership(['a']),
  peers: [],
  ...fields,
});
const append = (term: number, prevIndex: number, prevTerm: number): AppendRequest => ({
  type: 'append',
  from: 'b',
  to: 'a',
  term,
  prevIndex,
  prevTerm,
  entries: [],
  commit: 0,
});
const logTo = (lastIndex: number) => ({ commit: 0, lastIndex, lastTerm: 2 });

test('a leader with another entry at the commit index, or with a shorter log, lacks a committed entry', () => {
  expect(lacksCommittedEntry(append(3, 20, 2), logTo(21), statusOf())).toBe(false);
  expect(lacksCommittedEntry(append(3, 20, 3), logTo(21), statusOf())).toBe(true);
  expect(lacksCommittedEntry(append(3, 10, 2), logTo(11), statusOf())).toBe(true);
});

test('a delayed append, or an append while a snapshot replaces the log, shows no loss', () => {
  expect(lacksCommittedEntry(append(2, 10, 2), logTo(11), statusOf())).toBe(false);
  expect(lacksCommittedEntry(append(3, 20, 2), logTo(90), statusOf({ commitTerm: 0 }))).toBe(false);
});

test('a server leads alone only if no other server can have applied more', () => {
  const leader = (fields: Partial<RaftStatus>) => leadsAlone(statusOf({ role: 'leader', ...fields }));
  expect(leader({})).toBe(true);
  const others = [
    { term: 3 },
    { applied: 19 },
    { membership: membership(['b']) },
    { membership: membership(['a', 'b']) },
  ];
  expect(others.map(leader)).toEqual([false, false, false, false]);
});

test('a server that is joining a cluster has not founded a second cluster', () => {
  const founder: ServerSummary = {
    index: 3,
    skippedIndexes: [],
    votersIndex: 0,
    hasLeader: true,
    hasCaughtUp: true,
    log: logTo(3),
    address: '10.0.0.1:8300',
    voters: 1,
    clusterMs: 0,
    isRebuilt: false,
    restoredWallMs: 0,
  };
  const older = { ...founder, clusterMs: 60_000 };
  expect([founder, { ...founder, log: null }].map((own) => isSecondCluster(own, older))).toEqual([
    true,
    false,
  ]);
});

const restoredAt = (restoredWallMs: number) => ({ restoredWallMs }) as ServerSummary;

test.each([
  ['was down at the restore', 0, 150, true],
  ['was working at the restore, and restarted later', 0, 50, false],
  ['had started again before the restore', 0, 250, false],
  ['was restored, and was down at the next restore', 50, 150, true],
  ['is the later of two restores', 190, 150, false],
  ['has the same restore as the other, which was recovered since', 150, 150, false],
])('whether a restore replaces a cluster that %s', (_, own, other, isReplaced) => {
  expect(wasDownAtRestore(restoredAt(own), restoredAt(other), [[100, 200]])).toBe(isReplaced);
});
