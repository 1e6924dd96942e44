/**
 * Follows the Raft paper; titles name its sections. The last groups test the cases of docs/internals/raft.md,
 * Splits and crashes.
 */
import { describe, expect, test } from 'vitest';
import type { RaftMessage, ServerId } from '../../../../proto/raft/raft.ts';
import { Cluster, follower, leader, message, ofType, type TestServer } from './harness.ts';

const five = ['a', 'b', 'c', 'd', 'e'];

/** A cluster in one term, where the logs have commands of these terms, as in figures 7 and 8. */
function drawn(term: number, logs: Record<ServerId, readonly number[]>) {
  const ids = Object.keys(logs);
  const cluster = new Cluster(ids);
  for (const [id, log] of Object.entries(logs)) {
    cluster.servers.set(id, follower({ id, voters: ids, log, term }));
  }
  return cluster;
}

function termsOf(server: TestServer): number[] {
  return server.disk.entries.map(({ term }) => term);
}

describe('5.2 leader election', () => {
  test('all servers start as followers, and one becomes leader', () => {
    const cluster = new Cluster(five, { seed: 3 });
    expect(cluster.up.map(({ status }) => status.role)).toEqual(Array(5).fill('follower'));
    cluster.run(25);
    const { id, term } = cluster.leader.status;
    expect(cluster.up.map(({ status }) => [status.leader, status.term])).toEqual(Array(5).fill([id, term]));
  });

  test('a leader stays leader through its heartbeats', () => {
    const cluster = new Cluster(five, { seed: 3 });
    cluster.run(25);
    const { id, term } = cluster.leader.status;
    cluster.run(300);
    expect(cluster.leader.status).toMatchObject({ id, term });
  });

  test('after a split vote the next election decides', () => {
    const cluster = new Cluster(['a', 'b', 'c', 'd'], { seed: 1 });
    const [a, b] = [cluster.get('a'), cluster.get('b')];
    const pair: Record<string, string> = { a: 'c', b: 'd' };
    cluster.passes = ({ from, to, type }) => type !== 'vote' || pair[from] === to || pair[to] === from;
    for (const server of [a, b]) server.core.step(message('timeoutNow', { to: server.id, from: 'x' }));
    cluster.settle();
    expect([a, b].map(({ status }) => status)).toMatchObject([
      { role: 'candidate', term: 2 },
      { role: 'candidate', term: 2 },
    ]);
    expect(cluster.leaders).toEqual([]);
    cluster.heal();
    cluster.run(40);
    expect(cluster.leaders).toHaveLength(1);
    expect(cluster.leader.status.term).toBeGreaterThan(2);
  });
});

describe('5.3 log replication', () => {
  test('committed entries are applied by all servers in order', () => {
    const cluster = new Cluster(five);
    cluster.run(25);
    for (let i = 0; i < 20; i++) cluster.propose(`${i}`);
    const all = Array.from({ length: 20 }, (_, i) => `${i}`);
    for (const { commands } of cluster.up) expect(commands).toEqual(all);
  });

  test('a follower that was disconnected catches up', () => {
    const cluster = new Cluster(['a', 'b', 'c']);
    cluster.electById('a');
    cluster.crash('c');
    for (let i = 0; i < 50; i++) cluster.propose(`${i}`);
    cluster.restart('c');
    cluster.run(3);
    expect(cluster.get('c').commands).toEqual(cluster.get('a').commands);
  });

  test.each([
    ['a', [1, 1, 1, 4, 4, 5, 5, 6, 6]],
    ['b', [1, 1, 1, 4]],
    ['c', [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6]],
    ['d', [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7]],
    ['e', [1, 1, 1, 4, 4, 4, 4]],
    ['f', [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3]],
  ])('figure 7 (%s): the follower gets the log of the new leader', (_, log) => {
    const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    const cluster = drawn(8, { l: leaderLog, x: log, y: leaderLog });
    const refusals: RaftMessage[] = [];
    cluster.passes = (each) => {
      if (each.type === 'appendResponse' && each.rejected) refusals.push(each);
      return true;
    };
    // Log (d) is longer than the leader's, so this server must not start an election first.
    cluster.get('l').core.step(message('timeoutNow', { to: 'l', term: 8 }));
    cluster.settle();
    expect(cluster.leader.id).toBe('l');
    cluster.run(3);
    expect(termsOf(cluster.get('x'))).toEqual([...leaderLog, 9]);
    const terms = new Set([...leaderLog, ...log]).size;
    expect(refusals.length).toBeLessThanOrEqual(terms);
  });

  test('thousands of conflicting entries need at most one rejection per term (microsoft/CCF#2803)', () => {
    const common = Array(10).fill(1);
    const mine = [...common, ...Array(3000).fill(2), ...Array(2000).fill(5)];
    const theirs = [...common, ...Array(1500).fill(3), ...Array(2500).fill(4)];
    const cluster = drawn(6, { l: mine, x: theirs, y: mine });
    let refused = 0;
    cluster.passes = (each) => {
      if (each.type === 'appendResponse' && each.rejected) refused++;
      return true;
    };
    cluster.get('l').core.step(message('timeoutNow', { to: 'l', term: 6 }));
    cluster.settle();
    expect(termsOf(cluster.get('x'))).toEqual([...mine, 7]);
    expect(refused).toBeLessThanOrEqual(5);
  });
});

describe('5.4 safety', () => {
  test('figure 8: an entry of an older term on a majority is not committed, and can be overwritten', () => {
    // After (a) and (b): s1 wrote entry 2 in term 2, s5 wrote another entry 2 in term 3.
    const cluster = drawn(3, { s1: [1, 2], s2: [1, 2], s3: [1], s4: [1], s5: [1, 3] });
    const s1 = cluster.get('s1');
    // (c) s1 is leader in term 4 and sends entry 2 to s3. Its own entry of term 4 is not sent.
    cluster.passes = ({ type, to }) => type !== 'append' && to !== 's5';
    s1.core.step(message('timeoutNow', { to: 's1', term: 3 }));
    cluster.settle();
    expect(s1.status).toMatchObject({ role: 'leader', term: 4, commit: 0 });
    const { entries } = s1.disk;
    const onlyEntry2 = message('append', {
      ...{ from: 's1', to: 's3', term: 4, prevIndex: 1, prevTerm: 1 },
      entries: [entries[1]!],
    });
    for (const answer of cluster.get('s3').step(onlyEntry2)) s1.step(answer);
    s1.step(message('appendResponse', { from: 's2', to: 's1', term: 4, index: 2 }));
    expect(s1.status.peers.filter(({ match }) => match === 2)).toHaveLength(2);
    expect(s1.status.commit).toBe(0);
    // (d) s1 crashes. s5 is elected by s3 and s4 and overwrites entry 2.
    cluster.crash('s1');
    cluster.crash('s2');
    cluster.inFlight = [];
    cluster.heal();
    const s5 = cluster.get('s5');
    s5.step(message('appendResponse', { to: 's5', term: 4 }));
    s5.core.step(message('timeoutNow', { to: 's5', term: 4 }));
    cluster.settle();
    expect(s5.status).toMatchObject({ role: 'leader', term: 5 });
    for (const id of ['s3', 's4', 's5']) expect(termsOf(cluster.get(id)).slice(0, 2)).toEqual([1, 3]);
    cluster.restart('s1');
    cluster.restart('s2');
    cluster.run(3);
    for (const { disk, applied } of cluster.up) {
      expect(disk.term(2)).toBe(3);
      expect(applied).toBe(3);
    }
  });

  test('figure 8 (e): entry 2 is committed with an entry of the current term on a majority', () => {
    const cluster = drawn(3, { s1: [1, 2], s2: [1, 2], s3: [1], s4: [1], s5: [1, 3] });
    cluster.passes = ({ from, to }) => ![from, to].some((id) => id === 's4' || id === 's5');
    cluster.electById('s1');
    expect(cluster.get('s1').status.commit).toBe(3);
    cluster.crash('s1');
    cluster.heal();
    for (let round = 0; round < 20; round++) {
      cluster.run(10);
      expect(cluster.get('s5').status.role).not.toBe('leader');
    }
    expect(termsOf(cluster.get('s5')).slice(0, 3)).toEqual([1, 2, 4]);
  });

  test('5.4.1: a server without a committed entry is not elected', () => {
    const cluster = new Cluster(['a', 'b', 'c']);
    cluster.electById('a');
    cluster.isolate('c');
    cluster.propose('committed');
    cluster.crash('a');
    cluster.heal();
    cluster.run(60);
    expect(cluster.leader.id).toBe('b');
    expect(cluster.get('c').commands).toEqual(['committed']);
  });
});

describe('5.5 crashes', () => {
  test('appends are idempotent: each is delivered three times, in two orders', () => {
    const source = leader({ log: [1, 1] });
    source.step(message('appendResponse', { term: 2, index: 3 }));
    const appends: RaftMessage[] = [];
    for (const text of ['x', 'y', 'z']) {
      source.core.propose([new TextEncoder().encode(text)]);
      appends.push(...ofType(source.drain(), 'append').filter(({ to }) => to === 'b'));
    }
    expect(appends).toHaveLength(3);
    const server = follower({ id: 'b', log: [1, 1] });
    const first = message('append', {
      ...{ from: 'a', to: 'b', term: 2, prevIndex: 2, prevTerm: 1 },
      entries: source.disk.entries.slice(2, 3),
    });
    for (const each of [first, ...appends, ...appends, first, ...[...appends].reverse()]) server.step(each);
    expect(termsOf(server)).toEqual(termsOf(source));
  });

  test('restarts of all servers during elections: one vote per term, and no committed entry is lost (bakwc/PySyncObj#202)', () => {
    const cluster = new Cluster(['a', 'b', 'c'], { seed: 9 });
    cluster.run(25);
    cluster.propose('kept');
    for (let round = 0; round < 30; round++) {
      cluster.run(round % 13);
      for (const id of ['a', 'b', 'c']) cluster.restart(id);
    }
    cluster.run(40);
    cluster.propose('and more');
    for (const { commands } of cluster.up) expect(commands).toEqual(['kept', 'and more']);
  });
});

describe('a former leader returns', () => {
  test('it steps down, and its uncommitted entries are replaced by those of the new leader', () => {
    const cluster = new Cluster(['a', 'b', 'c']);
    cluster.electById('a');
    cluster.isolate('a');
    cluster.propose('never committed');
    cluster.run(40);
    cluster.propose('by the new leader');
    cluster.heal();
    cluster.run(3);
    expect(cluster.get('a').status).toMatchObject({ role: 'follower', leader: cluster.leader.id });
    for (const { commands } of cluster.up) expect(commands).toEqual(['by the new leader']);
  });

  test('it does not truncate its log when it steps down, because an entry may be committed without its knowledge', () => {
    // A commits X with B and crashes. B becomes leader, does not yet know that X is committed, and sees a
    // higher term.
    const cluster = new Cluster(['a', 'b', 'c']);
    cluster.electById('a');
    cluster.isolate('c');
    cluster.passes = ({ from, to, type, ...rest }) =>
      from !== 'c' && to !== 'c' && !(to === 'b' && 'commit' in rest && rest.commit > 2);
    cluster.propose('X');
    expect(cluster.get('a').commands).toEqual(['X']);
    expect(cluster.get('b').commands).toEqual([]);
    cluster.crash('a');
    cluster.passes = ({ type }) => type !== 'append';
    cluster.run(40);
    expect(cluster.leader.id).toBe('b');
    const { term } = cluster.leader.status;
    cluster.get('b').step(message('appendResponse', { from: 'c', to: 'b', term: term + 1, rejected: true }));
    expect(cluster.get('b').status).toMatchObject({ role: 'follower', term: term + 1 });
    cluster.heal();
    cluster.run(60);
    expect(cluster.leader.id).toBe('b');
    expect(cluster.get('c').commands).toEqual(['X']);
  });
});

describe('five servers in two datacenters (three and two) that lose their connection', () => {
  const big = ['a', 'b', 'c'];
  const small = ['d', 'e'];

  test('with the leader among the three, it stays leader, and the two elect none and do not raise their term', () => {
    const cluster = new Cluster(five);
    cluster.electById('a');
    const { term } = cluster.leader.status;
    cluster.partition(big, small);
    cluster.run(100);
    cluster.propose('x');
    expect(cluster.get('c').commands).toEqual(['x']);
    for (const id of small) expect(cluster.get(id).status).toMatchObject({ leader: null, term });
    cluster.heal();
    cluster.run(3);
    expect(cluster.leader.status).toMatchObject({ id: 'a', term });
    expect(cluster.get('e').commands).toEqual(['x']);
  });

  test('with the leader among the two, it steps down, the three elect a new one, and its uncommitted entries are lost', () => {
    const cluster = new Cluster(five);
    cluster.electById('d');
    cluster.partition(big, small);
    expect(cluster.get('d').propose('refused side')).toMatchObject({ term: cluster.get('d').status.term });
    cluster.run(20);
    expect(cluster.get('d').status.leader).toBeNull();
    expect(cluster.get('d').propose('too late')).toEqual({ refused: 'notLeader', leader: null });
    cluster.run(20);
    cluster.propose('x');
    cluster.heal();
    cluster.run(5);
    for (const { commands } of cluster.up) expect(commands).toEqual(['x']);
  });
});

describe('a leader crashes during a write', () => {
  function crashing(passes: (each: RaftMessage) => boolean) {
    const cluster = new Cluster(five);
    cluster.electById('a');
    cluster.passes = passes;
    cluster.propose('write');
    cluster.crash('a');
    cluster.inFlight = [];
    cluster.heal();
    cluster.run(60);
    cluster.propose('after');
    cluster.restart('a');
    cluster.run(5);
    return cluster;
  }

  test('crash point 2, after the leader wrote the entry and before it sent it: the entry is lost', () => {
    const cluster = crashing(() => false);
    for (const { commands } of cluster.up) expect(commands).toEqual(['after']);
  });

  test('crash point 3, after a minority has the entry: in the end all servers have it, or none', () => {
    const cluster = crashing(({ to, type }) => to === 'b' && type === 'append');
    const [first, ...others] = cluster.up.map(({ commands }) => commands);
    expect([['after'], ['write', 'after']]).toContainEqual(first);
    for (const commands of others) expect(commands).toEqual(first);
  });

  test('crash point 4, after a majority has the entry and before the new commit index is sent: it is committed once', () => {
    const cluster = crashing(({ to, type }) => type === 'append' && to !== 'e');
    for (const { commands } of cluster.up) expect(commands).toEqual(['write', 'after']);
  });
});
