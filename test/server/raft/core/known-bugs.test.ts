/**
 * Bugs that other Raft implementations had and that need several servers to show. Further ones are tested
 * beside their subject.
 */
import { describe, expect, test } from 'vitest';
import type { RaftMessage, ServerId } from '../../../../proto/raft/raft.ts';
import { Cluster, follower, leader, message, noJitter, ofType, type TestServer } from './harness.ts';

const three = ['a', 'b', 'c'];

/** Advances the time of these servers only. */
function runOnly(cluster: Cluster, ids: readonly ServerId[], ticks: number): void {
  for (let tick = 0; tick < ticks; tick++) {
    for (const id of ids) cluster.inFlight.push(...cluster.get(id).tick());
    cluster.settle();
  }
}

function readOn(server: TestServer, context: number, mode: 'index' | 'lease' = 'index'): RaftMessage[] {
  server.core.read(context, mode);
  return server.drain();
}

describe('reads', () => {
  test('a deposed leader with delayed responses does not confirm later reads (etcd-io/etcd#20418)', () => {
    const cluster = new Cluster(three);
    const a = cluster.electById('a');
    // The round for the first read reaches b and c, and their responses are delayed.
    const delayed: RaftMessage[] = [];
    cluster.passes = (each) => {
      if (each.type === 'heartbeatResponse') delayed.push(each);
      return each.type !== 'heartbeatResponse';
    };
    cluster.inFlight.push(...readOn(a, 1));
    cluster.settle();
    expect(delayed).toHaveLength(2);
    // b and c elect b, without a noticing, and commit an entry.
    cluster.passes = ({ from, to }) => from !== 'a' && to !== 'a';
    runOnly(cluster, ['b', 'c'], 40);
    cluster.propose('newer');
    // The first read is repeated, a second one arrives, and then the delayed responses.
    readOn(a, 1);
    readOn(a, 2);
    for (const answer of delayed) a.step(answer);
    expect(a.reads).toEqual([{ context: 1, index: expect.any(Number) }]);
    cluster.heal();
    cluster.run(3);
    expect(a.reads.slice(1)).toEqual([
      { context: 1, index: null },
      { context: 2, index: null },
    ]);
  });

  test('an isolated leader answers no read, and its lease ends before there can be another leader', () => {
    const cluster = new Cluster(three);
    const a = cluster.electById('a');
    cluster.run(2);
    cluster.isolate('a');
    readOn(a, 1);
    for (let tick = 1; cluster.leaders.length < 2 && a.status.role === 'leader'; tick++) {
      cluster.run(1);
      readOn(a, 100 + tick, 'lease');
    }
    const answered = a.reads.filter(({ index }) => index !== null).map(({ context }) => context);
    expect(answered.length).toBeGreaterThan(0);
    expect(answered.every((context) => context > 100 && context <= 105)).toBe(true);
  });

  test('a voter that restarts after it confirmed a lease does not end the lease', () => {
    // c gets no message from a. b confirms the lease of a, restarts, and at once gets a vote request of c.
    const cluster = new Cluster(three);
    const a = cluster.electById('a');
    cluster.passes = ({ from, to }) => !(from === 'a' && to === 'c') && !(from === 'c' && to === 'a');
    cluster.run(30);
    expect(cluster.get('c').status.role).toBe('preCandidate');
    cluster.get('b').restart({ noVoteTicks: 10 });
    runOnly(cluster, ['c'], 40);
    expect(cluster.get('c').status.role).toBe('preCandidate');
    readOn(a, 1, 'lease');
    expect(a.reads).toEqual([{ context: 1, index: a.status.commit }]);
  });
});

describe('a follower that has just answered its leader', () => {
  test('keeps it when a pre-vote is rejected with a higher term, so no lease read is stale', () => {
    const cluster = new Cluster(three, { random: noJitter });
    const a = cluster.electById('a');
    const [b, c] = [cluster.get('b'), cluster.get('c')];
    cluster.run(2);
    const { term } = a.status;
    // a is paused. b and c both start a pre-vote. c gets that of b, and then its disk is slow.
    const [askedByB, askedByC] = [b, c].map((server) => ofType(server.tick(10), 'vote'));
    c.promptDisk = false;
    const [granted] = b.step(askedByC!.find(({ to }) => to === 'b')!);
    c.step(granted!);
    c.step(askedByB!.find(({ to }) => to === 'c')!);
    expect(c.status).toMatchObject({ role: 'candidate', term: term + 1 });
    // a is back and b follows it again. a and c cannot reach each other.
    cluster.passes = ({ from, to }) => from === 'b' || to === 'b';
    cluster.run(9);
    expect(b.status).toMatchObject({ role: 'follower', leader: 'a', term });
    // The disk of c completes its write: its vote requests and its rejection reach b, and its election
    // timeout ends.
    c.promptDisk = true;
    cluster.inFlight.push(...c.flush(Number.POSITIVE_INFINITY), ...c.drain());
    cluster.settle();
    cluster.run(1);
    cluster.propose('newer');
    readOn(a, 1, 'lease');
    expect(a.reads).toEqual([{ context: 1, index: cluster.leader.status.commit }]);
    expect(b.status).toMatchObject({ leader: 'a', term });
  });

  test.each(['voteResponse', 'appendResponse', 'heartbeatResponse'] as const)(
    'keeps it when a late %s of a higher term arrives, until an election timeout has passed',
    (type) => {
      const server = follower({ random: { ...noJitter, unit: () => 0.9 } });
      server.step(message('heartbeat', { from: 'c' }));
      server.tick(9);
      const late = message(type, type === 'voteResponse' ? { term: 3, granted: false } : { term: 3 });
      expect(server.step(late)).toEqual([]);
      expect(server.status).toMatchObject({ term: 1, leader: 'c' });
      server.tick(1);
      server.step(late);
      expect(server.status).toMatchObject({ term: 3, leader: null });
    },
  );

  test.each(['append', 'heartbeat'] as const)('follows the leader of a higher term (%s)', (type) => {
    const server = follower();
    server.step(message('heartbeat', { from: 'c' }));
    server.step(message(type, { term: 2 }));
    expect(server.status).toMatchObject({ term: 2, leader: 'b' });
  });
});

test.each([true, false])(
  'a leader steps down when a late vote response has a higher term (pre-vote: %s)',
  (pre) => {
    const server = leader();
    server.step(message('voteResponse', { term: 9, pre, granted: false }));
    expect(server.status).toMatchObject({ role: 'follower', term: 9, leader: null });
  },
);

test('a leader stays leader when a pre-vote for a term that has not begun is granted', () => {
  const server = leader();
  const before = server.status;
  server.step(message('voteResponse', { term: 9, pre: true, granted: true }));
  expect(server.status).toEqual(before);
});

describe('servers that leave and return', () => {
  test('a server that was disconnected for a hundred election timeouts does not depose the leader (etcd-io/etcd#9333)', () => {
    const cluster = new Cluster(three);
    cluster.electById('a');
    const { term } = cluster.leader.status;
    cluster.isolate('c');
    cluster.run(1000);
    expect(cluster.get('c').status.term).toBe(term);
    cluster.heal();
    cluster.run(30);
    expect(cluster.leader.status).toMatchObject({ id: 'a', term });
    expect(cluster.get('c').status).toMatchObject({ role: 'follower', leader: 'a', term });
  });

  test('a server with a higher term can follow again after one election', () => {
    const cluster = new Cluster(three);
    cluster.electById('a');
    cluster.isolate('c');
    cluster.run(20);
    cluster.get('c').step(message('voteResponse', { to: 'c', term: 40, granted: false }));
    cluster.heal();
    cluster.run(60);
    expect(cluster.leaders).toHaveLength(1);
    expect(cluster.up.map(({ status }) => status.term)).toEqual(Array(3).fill(cluster.leader.status.term));
    expect(cluster.leader.status.term).toBe(41);
  });

  test('a learner that was removed, emptied and added again gets the log (etcd-io/etcd#21178)', () => {
    const cluster = new Cluster(three);
    cluster.electById('a');
    cluster.add('d', null);
    const change = (learners: string[]) => {
      cluster.leader.core.changeMembership({ voters: three, learners, addresses: {} });
      cluster.settle();
    };
    change(['d']);
    cluster.propose('x');
    expect(cluster.get('d').commands).toEqual(['x']);
    change([]);
    cluster.add('d', null);
    change(['d']);
    cluster.run(2);
    expect(cluster.get('d').commands).toEqual(['x']);
  });

  test('an emptied follower does not crash when its leader expects more entries (etcd-io/etcd#10166)', () => {
    const cluster = new Cluster(three);
    cluster.electById('a');
    cluster.propose('x');
    cluster.add('c', null);
    cluster.run(30);
    expect(cluster.get('c').status.commit).toBe(cluster.leader.status.commit);
    expect(cluster.leader.id).toBe('a');
  });

  test('a candidate that lost an entry in a crash is not elected by late responses', () => {
    const cluster = new Cluster(three);
    cluster.electById('a');
    const c = cluster.get('c');
    c.promptDisk = false;
    cluster.propose('x');
    // c has x only in memory when it gets timeoutNow. Messages that refer to x wait until it is on disk.
    const out = c.step(message('timeoutNow', { from: 'a', to: 'c', term: cluster.leader.status.term }));
    expect(c.status).toMatchObject({ role: 'candidate', lastIndex: 3 });
    expect(ofType(out, 'vote')).toEqual([]);
    c.restart();
    expect(c.status).toMatchObject({ role: 'follower', lastIndex: 2 });
  });
});

describe('partial partitions: there is a leader if a majority is connected to one another (Howard and Abraham 2020)', () => {
  const five = ['a', 'b', 'c', 'd', 'e'];

  /** Expects a leader and a committed write within a limited time. */
  function expectLive(cluster: Cluster, ticks = 80): void {
    cluster.run(ticks);
    const { id, term } = cluster.leader.status;
    cluster.propose('alive');
    expect(cluster.leader.commands.at(-1)).toBe('alive');
    cluster.run(100);
    expect(cluster.leader.status).toMatchObject({ id, term });
  }

  test('the leader can only send', () => {
    const cluster = new Cluster(five);
    cluster.electById('a');
    cluster.passes = ({ to }) => to !== 'a';
    cluster.run(15);
    expect(cluster.get('a').status.role).not.toBe('leader');
    expectLive(cluster);
  });

  test('the leader can only receive', () => {
    const cluster = new Cluster(five);
    cluster.electById('a');
    cluster.passes = ({ from }) => from !== 'a';
    expectLive(cluster);
    expect(cluster.leader.id).not.toBe('a');
  });

  test('one server can only send', () => {
    const cluster = new Cluster(five);
    cluster.electById('a');
    const { term } = cluster.leader.status;
    cluster.passes = ({ to }) => to !== 'e';
    expectLive(cluster);
    expect(cluster.leader.status).toMatchObject({ id: 'a', term });
  });

  test('only c is connected to both sides', () => {
    for (const first of five) {
      const cluster = new Cluster(five, { seed: 4 });
      cluster.electById(first);
      const left = ['a', 'b', 'c'];
      const right = ['c', 'd', 'e'];
      cluster.passes = ({ from, to }) =>
        [left, right].some((side) => side.includes(from) && side.includes(to));
      expectLive(cluster);
    }
  });

  test('in a ring each server reaches a majority of three, but not of five', () => {
    const cluster = new Cluster(five, { seed: 4 });
    cluster.electById('a');
    const place = (id: ServerId) => five.indexOf(id);
    cluster.passes = ({ from, to }) => [1, 4].includes((place(from) - place(to) + 5) % 5);
    expectLive(cluster, 200);
  });
});

describe('blocked disks (hashicorp/raft#503, #612, #683)', () => {
  test('a leader with a blocked disk steps down, and follows the new leader when its disk works again', () => {
    const cluster = new Cluster(three);
    const a = cluster.electById('a');
    a.promptDisk = false;
    cluster.propose('committed by the others');
    cluster.run(9);
    cluster.run(40);
    expect(cluster.leader.id).not.toBe('a');
    cluster.propose('after');
    a.promptDisk = true;
    cluster.inFlight.push(...a.flush(99), ...a.drain());
    cluster.run(5);
    for (const { commands } of cluster.up) expect(commands).toEqual(['committed by the others', 'after']);
  });

  test('a follower with a blocked disk affects no other server and catches up later', () => {
    const cluster = new Cluster(three);
    cluster.electById('a');
    const c = cluster.get('c');
    c.promptDisk = false;
    for (let i = 0; i < 20; i++) cluster.propose(`${i}`);
    cluster.run(50);
    expect(cluster.leader.id).toBe('a');
    expect(c.status.leader).toBe('a');
    c.promptDisk = true;
    cluster.inFlight.push(...c.flush(99), ...c.drain());
    cluster.run(3);
    expect(c.commands).toHaveLength(20);
  });
});

describe('flow', () => {
  test('a follower that is down under load costs one window of appends, and catches up later (etcd-io/etcd#14633)', () => {
    const cluster = new Cluster(three, { config: { inflightMax: 4 } });
    cluster.electById('a');
    let toC = 0;
    cluster.passes = ({ to, type }) => {
      if (to === 'c' && type === 'append') toC++;
      return to !== 'c';
    };
    for (let i = 0; i < 500; i++) cluster.propose(`${i}`);
    // The window, and before it was full one empty append for each commit.
    expect(toC).toBeLessThanOrEqual(8);
    cluster.heal();
    cluster.run(5);
    expect(cluster.get('c').commands).toHaveLength(500);
  });

  test('a follower gets a snapshot at the end of the log without further writes (etcd-io/etcd#10308)', () => {
    const cluster = new Cluster(three);
    const a = cluster.electById('a');
    cluster.isolate('c');
    cluster.propose('x');
    a.compact();
    cluster.heal();
    cluster.run(4);
    expect(cluster.get('c').status).toMatchObject({ commit: a.status.commit, lastIndex: a.status.lastIndex });
    expect(a.status.peers.find(({ id }) => id === 'c')).toMatchObject({ state: 'replicate' });
  });

  test('a follower with conflicting entries gets a snapshot with few messages (hashicorp/raft#697)', () => {
    const cluster = new Cluster(three);
    const a = cluster.electById('a');
    cluster.isolate('a');
    for (let i = 0; i < 8; i++) a.propose(`lost ${i}`);
    cluster.run(40);
    for (let i = 0; i < 3; i++) cluster.propose(`kept ${i}`);
    for (const id of ['b', 'c']) cluster.get(id).compact();
    let messages = 0;
    cluster.heal();
    cluster.passes = ({ type }) =>
      type === 'heartbeat' || type === 'heartbeatResponse' ? true : messages++ >= 0;
    cluster.run(10);
    expect(messages).toBeLessThan(20);
    expect(a.status).toMatchObject({
      commit: cluster.leader.status.commit,
      lastIndex: cluster.leader.status.lastIndex,
    });
  });
});

test('a transfer without target never chooses a learner (hashicorp/consul#7031)', () => {
  const cluster = new Cluster(['a', 'b']);
  cluster.electById('a');
  cluster.add('d', null);
  cluster.leader.core.changeMembership({ voters: ['a', 'b'], learners: ['d'], addresses: {} });
  cluster.settle();
  expect(cluster.leader.core.transferLeadership('d')).toBe('notVoter');
});
