import { describe, expect, test } from 'vitest';
import { encodeMembership } from '../../../../server/raft/core/membership.ts';
import { Cluster, follower, leader, membershipOf, message, ofType, type TestServer } from './harness.ts';

function acknowledge(server: TestServer, from: string, index: number) {
  return server.step(message('appendResponse', { from, term: server.status.term, index }));
}

function answerRound(server: TestServer, from: string, round: number) {
  return server.step(message('heartbeatResponse', { from, term: server.status.term, round }));
}

function read(server: TestServer, context: number, mode: 'index' | 'lease' = 'index') {
  server.core.read(context, mode);
  return server.drain();
}

describe('commit (5.3, 5.4.2)', () => {
  test('an entry is committed on three of five servers, not on two', () => {
    const server = leader({ voters: ['a', 'b', 'c', 'd', 'e'] });
    acknowledge(server, 'b', 1);
    expect(server.status.commit).toBe(0);
    acknowledge(server, 'c', 1);
    expect(server.status.commit).toBe(1);
  });

  test('entries of older terms are committed only with an entry of the current term (logcabin/logcabin#44)', () => {
    const server = leader({ log: [1, 2, 2] });
    acknowledge(server, 'b', 3);
    acknowledge(server, 'c', 3);
    expect(server.status.commit).toBe(0);
    acknowledge(server, 'b', 4);
    expect(server.status.commit).toBe(4);
    expect(server.applied).toBe(4);
  });

  test('learners do not count for the commit index', () => {
    const server = leader({ learners: ['l', 'm'] });
    acknowledge(server, 'l', 1);
    acknowledge(server, 'm', 1);
    expect(server.status.commit).toBe(0);
  });

  test('in a joint phase an entry is committed on a majority of both voter sets (4.3)', () => {
    const server = leader({ voters: ['a', 'b', 'c'], outgoing: ['a', 'd', 'e'] });
    acknowledge(server, 'b', 1);
    acknowledge(server, 'c', 1);
    expect(server.status.commit).toBe(0);
    acknowledge(server, 'e', 1);
    expect(server.status.commit).toBe(1);
  });

  test('a leader that is not a new voter does not count itself among them (4.2.2)', () => {
    const server = leader({ voters: ['b', 'c'], outgoing: ['a'] });
    acknowledge(server, 'b', 1);
    expect(server.status.commit).toBe(0);
    acknowledge(server, 'c', 1);
    expect(server.status.commit).toBe(1);
  });

  test('an acknowledgement after the end of the log is a bug', () => {
    expect(() => acknowledge(leader(), 'b', 9)).toThrow('does not have');
  });

  test('messages of unknown servers have no effect', () => {
    const server = leader();
    expect(acknowledge(server, 'x', 1)).toEqual([]);
    expect(answerRound(server, 'x', 1)).toEqual([]);
    expect(server.status.commit).toBe(0);
  });
});

describe('check-quorum (6.2)', () => {
  test('a leader without a quorum for an election timeout steps down and keeps term and vote', () => {
    const server = leader({ voters: ['a', 'b', 'c', 'd', 'e'] });
    for (let tick = 0; tick < 9; tick++) {
      server.tick();
      answerRound(server, 'b', 1);
    }
    expect(server.status.role).toBe('leader');
    server.tick();
    expect(server.status).toMatchObject({ role: 'follower', leader: null, term: 1, vote: 'a' });
  });

  test('every response shows that a follower is active', () => {
    const server = leader();
    for (let tick = 0; tick < 40; tick++) {
      server.tick();
      if (tick % 8 === 0) answerRound(server, 'b', 0);
      if (tick % 8 === 4) server.step(message('appendResponse', { from: 'c', term: 1, rejected: true }));
    }
    expect(server.status.role).toBe('leader');
  });

  test('an active learner does not count for the quorum', () => {
    const server = leader({ learners: ['l'] });
    for (let tick = 0; tick < 10; tick++) {
      answerRound(server, 'l', 1);
      server.tick();
    }
    expect(server.status.role).toBe('follower');
  });

  test('a new voter counts as active, so that adding it does not depose the leader', () => {
    const server = leader({ voters: ['a', 'b'] });
    acknowledge(server, 'b', 1);
    server.tick(9);
    answerRound(server, 'b', 9);
    server.core.changeMembership({ voters: ['a', 'b', 'c', 'd', 'e'], learners: [], addresses: {} });
    server.drain();
    server.tick(1);
    expect(server.status.role).toBe('leader');
  });

  test('in a joint phase a quorum of both voter sets must be active', () => {
    const server = leader({ voters: ['a', 'b', 'c'], outgoing: ['a', 'd', 'e'] });
    for (let tick = 0; tick < 10; tick++) {
      for (const from of ['b', 'c']) answerRound(server, from, 1);
      server.tick();
    }
    expect(server.status.role).toBe('follower');
  });
});

describe('reads (6.4)', () => {
  /** A leader of three, with its first entry committed at 1. */
  function reading() {
    const server = leader();
    acknowledge(server, 'b', 1);
    return server;
  }

  test('a read returns the commit index of its arrival, confirmed by a later heartbeat round', () => {
    const server = reading();
    expect(ofType(read(server, 7), 'heartbeat')).toMatchObject([{ round: 1 }, { round: 1 }]);
    server.propose('x');
    acknowledge(server, 'b', 2);
    expect(server.reads).toEqual([]);
    answerRound(server, 'c', 1);
    expect(server.reads).toEqual([{ context: 7, index: 1 }]);
  });

  test('all reads of a batch share a heartbeat round', () => {
    const server = reading();
    server.core.read(1, 'index');
    server.core.read(2, 'index');
    expect(ofType(server.drain(), 'heartbeat')).toHaveLength(2);
    answerRound(server, 'b', 1);
    expect(server.reads.map(({ context }) => context)).toEqual([1, 2]);
  });

  test('a response to an earlier round does not confirm a later read (etcd-io/etcd#20418)', () => {
    const server = reading();
    read(server, 7);
    read(server, 7);
    answerRound(server, 'b', 1);
    expect(server.reads).toEqual([{ context: 7, index: 1 }]);
    answerRound(server, 'c', 1);
    expect(server.reads).toHaveLength(1);
    answerRound(server, 'c', 2);
    expect(server.reads).toHaveLength(2);
  });

  test('a response to an unknown round confirms nothing', () => {
    const server = reading();
    read(server, 7);
    answerRound(server, 'b', 9);
    expect(server.reads).toEqual([]);
  });

  test('the next heartbeat replaces a lost round', () => {
    const server = reading();
    read(server, 7);
    server.tick();
    answerRound(server, 'b', 2);
    expect(server.reads).toEqual([{ context: 7, index: 1 }]);
  });

  test('learners do not confirm reads; in a joint phase both voter sets must', () => {
    const server = leader({ learners: ['l'] });
    acknowledge(server, 'b', 1);
    server.core.changeMembership({ voters: ['a', 'd', 'e'], learners: ['l'], addresses: {} });
    server.drain();
    read(server, 7);
    for (const from of ['l', 'b', 'c']) answerRound(server, from, 1);
    expect(server.reads).toEqual([]);
    answerRound(server, 'd', 1);
    expect(server.reads).toHaveLength(1);
  });

  test('a new leader answers no read before it has committed an entry of its term (etcd-io/etcd#7331)', () => {
    const server = leader({ log: [1], commit: 1 });
    for (const mode of ['index', 'lease'] as const) read(server, mode === 'index' ? 1 : 2, mode);
    server.tick();
    answerRound(server, 'b', 1);
    answerRound(server, 'c', 1);
    expect(server.reads).toEqual([]);
    acknowledge(server, 'b', 2);
    answerRound(server, 'b', 2);
    expect(server.reads).toEqual([
      { context: 1, index: 2 },
      { context: 2, index: 2 },
    ]);
  });

  test('a single voter answers reads at once', () => {
    const server = leader({ voters: ['a'], learners: ['l'] });
    expect(ofType(read(server, 7), 'heartbeat')).toEqual([]);
    expect(server.reads).toEqual([{ context: 7, index: 1 }]);
  });

  test('a single voter answers early reads after its first commit', () => {
    const server = follower({ voters: ['a'] });
    server.promptDisk = false;
    server.tick(20);
    // Term and vote are on disk, but not the first entry of the term.
    server.flush(1);
    expect(server.status.role).toBe('leader');
    read(server, 7);
    expect(server.reads).toEqual([]);
    server.flush(1);
    expect(server.reads).toEqual([{ context: 7, index: 1 }]);
  });

  test('waiting reads fail when the leader steps down', () => {
    const server = reading();
    read(server, 7);
    server.step(message('append', { term: 2, prevIndex: 1, prevTerm: 1 }));
    expect(server.reads).toEqual([{ context: 7, index: null }]);
  });

  test('reads beyond the limit fail at once', () => {
    const server = leader({ config: { readsMax: 2 } });
    for (const context of [1, 2, 3]) read(server, context);
    expect(server.reads).toEqual([{ context: 3, index: null }]);
  });

  test('with a lease reads are answered at once until it expires', () => {
    const server = reading();
    server.tick();
    read(server, 1, 'lease');
    expect(server.reads).toEqual([]);
    answerRound(server, 'b', 2);
    expect(server.reads.splice(0)).toEqual([{ context: 1, index: 1 }]);
    server.tick(4);
    read(server, 2, 'lease');
    expect(server.reads.splice(0)).toEqual([{ context: 2, index: 1 }]);
    server.tick(1);
    read(server, 3, 'lease');
    expect(server.reads).toEqual([]);
  });

  test('after a pause there is no lease until a new round is confirmed', () => {
    const server = reading();
    server.tick();
    answerRound(server, 'b', 1);
    server.core.expireLease();
    read(server, 1, 'lease');
    expect(server.reads).toEqual([]);
    answerRound(server, 'b', 2);
    expect(server.reads).toEqual([{ context: 1, index: 1 }]);
  });

  test('after sending timeoutNow a leader answers no lease reads: the message may arrive late and ignores leases', () => {
    const server = reading();
    server.core.transferLeadership('b');
    server.drain();
    server.tick();
    answerRound(server, 'b', 1);
    read(server, 1, 'lease');
    expect(server.reads).toEqual([]);
    answerRound(server, 'b', 2);
    expect(server.reads).toEqual([{ context: 1, index: 1 }]);
  });
});

describe('the leader ends the joint phase (4.3)', () => {
  test('as soon as it is committed', () => {
    const server = leader();
    acknowledge(server, 'b', 1);
    server.core.changeMembership({ voters: ['a', 'd', 'e'], learners: [], addresses: {} });
    server.drain();
    acknowledge(server, 'b', 2);
    expect(server.status.membership.outgoing).toEqual(['a', 'b', 'c']);
    acknowledge(server, 'd', 2);
    expect(server.status.membership).toMatchObject({ voters: ['a', 'd', 'e'], outgoing: null });
    expect(server.status.lastIndex).toBe(3);
  });

  test.each([
    ['committed', 2],
    ['uncommitted', 1],
  ])('also a new leader that inherits it %s', (_, commit) => {
    const joint = membershipOf(['a', 'b', 'd'], { outgoing: ['a', 'b', 'c'] });
    const cluster = new Cluster(['a', 'b', 'c']);
    cluster.add('d', null);
    const entry = { index: 2, term: 1, kind: 'membership', data: encodeMembership(joint) } as const;
    for (const id of ['a', 'b', 'c']) {
      const { disk } = cluster.get(id);
      disk.write({
        token: 0,
        truncateFrom: null,
        entries: [entry],
        hardState: { term: 1, vote: null, commit },
      });
      cluster.restart(id);
    }
    const { status } = cluster.electById('b');
    expect(status.membership).toMatchObject({ voters: ['a', 'b', 'd'], outgoing: null });
    expect(status.commit).toBe(status.lastIndex);
    expect(cluster.get('d').status.membership).toEqual(status.membership);
  });
});

test.each(['log', 'snapshot'])(
  'a follower that returns with an older copy of its disk catches up from the %s',
  (source) => {
    const cluster = new Cluster(['a', 'b', 'c']);
    cluster.electById('a');
    const { disk } = cluster.get('c');
    const copy = structuredClone({ ...disk });
    cluster.propose('x', 'y');
    if (source === 'snapshot') cluster.leader.compact();
    Object.assign(disk, copy);
    cluster.restart('c');
    cluster.run(5);
    expect(cluster.get('c').applied).toBe(cluster.leader.applied);
  },
);
