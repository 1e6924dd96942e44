import { expect, test } from 'vitest';
import { Cluster, dataOf, follower, leader, message, ofType, type TestServer } from './harness.ts';

function commit(server: TestServer, index = server.status.lastIndex): void {
  for (const from of ['b', 'c'])
    server.step(message('appendResponse', { from, term: server.status.term, index }));
}

test('commands are appended together and in order', () => {
  const server = leader({ log: [1] });
  expect(server.propose('x', 'y')).toEqual({ index: 3, term: 2 });
  expect(server.propose('z')).toEqual({ index: 5, term: 2 });
  commit(server);
  expect(server.commands).toEqual(['1@1', 'x', 'y', 'z']);
});

test('a follower rejects a proposal and names the leader', () => {
  const server = follower();
  expect(server.propose('x')).toEqual({ refused: 'notLeader', leader: null });
  server.step(message('heartbeat', {}));
  expect(server.propose('x')).toEqual({ refused: 'notLeader', leader: 'b' });
});

test('a leader without a quorum accepts proposals up to the limit, and again after they are committed', () => {
  const server = leader({ config: { uncommittedBytesMax: 200 } });
  commit(server);
  expect(server.propose('x'.repeat(60))).toMatchObject({ index: 2 });
  expect(server.propose('x'.repeat(60))).toMatchObject({ index: 3 });
  expect(server.propose('x'.repeat(60))).toEqual({ refused: 'full', leader: 'a' });
  expect(server.status.lastIndex).toBe(3);
  commit(server);
  expect(server.propose('x'.repeat(60))).toMatchObject({ index: 4 });
});

test('a single command larger than the limit is accepted when nothing else is uncommitted', () => {
  const server = leader({ config: { uncommittedBytesMax: 100 } });
  commit(server);
  expect(server.propose('x'.repeat(500))).toMatchObject({ index: 2 });
  expect(server.propose('x')).toMatchObject({ refused: 'full' });
});

test("committed entries count for the limit until they are on the leader's own disk", () => {
  const server = leader({ config: { uncommittedBytesMax: 100 } });
  commit(server);
  server.promptDisk = false;
  server.propose('x'.repeat(80));
  commit(server);
  expect(server.status.commit).toBe(2);
  expect(server.core.propose([dataOf('x')])).toMatchObject({ refused: 'full' });
  server.flush(1);
  expect(server.core.propose([dataOf('x')])).toMatchObject({ index: 3 });
});

const four = { voters: ['a', 'b', 'c', 'd'], learners: [], addresses: {} };

test('a new leader rejects membership changes until an entry of its term is committed (raft-dev 2015)', () => {
  const server = leader({ log: [1], commit: 1 });
  expect(server.core.changeMembership(four)).toEqual({ refused: 'notReady', leader: 'a' });
  commit(server);
  expect(server.core.changeMembership(four)).toEqual({ index: 3, term: 2 });
});

test('only one membership change at a time', () => {
  const server = leader();
  commit(server);
  server.core.changeMembership(four);
  server.drain();
  expect(server.core.changeMembership(four)).toMatchObject({ refused: 'pending' });
  const learner = leader();
  commit(learner);
  learner.core.changeMembership({ voters: ['a', 'b', 'c'], learners: ['d'], addresses: {} });
  learner.drain();
  expect(learner.core.changeMembership(four)).toMatchObject({ refused: 'pending' });
});

test.each([
  [{ voters: [], learners: ['a'], addresses: {} }, 'noVoters'],
  [{ voters: ['a', 'b'], learners: ['a'], addresses: {} }, 'ambiguous'],
])('a change to %j is rejected: %s', (target, refused) => {
  const server = leader();
  commit(server);
  expect(server.core.changeMembership(target)).toMatchObject({ refused });
  expect(follower().core.changeMembership(target)).toMatchObject({ refused: 'notLeader' });
});

test('a change takes effect when it is appended: the new server gets entries', () => {
  const server = leader();
  commit(server);
  server.core.changeMembership({
    voters: ['a', 'b', 'c'],
    learners: ['d'],
    addresses: { d: '10.0.0.4:8300' },
  });
  const appends = ofType(server.drain(), 'append').filter(({ to }) => to === 'd');
  expect(appends).toHaveLength(1);
  expect(server.status.membership).toMatchObject({ learners: ['d'], addresses: { d: '10.0.0.4:8300' } });
  expect(server.status.peers.map(({ id, voter }) => [id, voter])).toEqual([
    ['b', true],
    ['c', true],
    ['d', false],
  ]);
});

/** A cluster of a, b and c with leader a. d and e are empty servers that are not members. */
function clusterOfThree() {
  const cluster = new Cluster(['a', 'b', 'c']);
  cluster.add('d', null);
  cluster.add('e', null);
  cluster.electById('a');
  cluster.propose('before');
  return cluster;
}

function change(cluster: Cluster, voters: string[], learners: string[] = []) {
  const result = cluster.leader.core.changeMembership({ voters, learners, addresses: {} });
  cluster.settle();
  return result;
}

test('a server joins as learner, gets the log, and is promoted', () => {
  const cluster = clusterOfThree();
  change(cluster, ['a', 'b', 'c'], ['d']);
  expect(cluster.get('d').commands).toEqual(['before']);
  change(cluster, ['a', 'b', 'c', 'd']);
  for (const id of ['a', 'b', 'c', 'd']) {
    expect(cluster.get(id).status.membership).toMatchObject({ voters: ['a', 'b', 'c', 'd'], outgoing: null });
  }
});

test('two servers are replaced in one change, and both majorities are needed during it', () => {
  for (const missing of [
    ['b', 'c'],
    ['d', 'e'],
  ]) {
    const cluster = clusterOfThree();
    change(cluster, ['a', 'b', 'c'], ['d', 'e']);
    cluster.passes = ({ from, to }) => !missing.includes(from) && !missing.includes(to);
    change(cluster, ['a', 'd', 'e']);
    cluster.propose('undecided');
    expect(cluster.get('a').commands).toEqual(['before']);
    expect(cluster.leader.status.membership.outgoing).toEqual(['a', 'b', 'c']);
    cluster.heal();
    cluster.run(3);
    expect(cluster.get('a').commands).toEqual(['before', 'undecided']);
    expect(cluster.leader.status.membership).toMatchObject({ voters: ['a', 'd', 'e'], outgoing: null });
  }
});

test('a leader that removes itself steps down after the change is committed (4.2.2)', () => {
  const cluster = clusterOfThree();
  // No election yet, so b and c got the commit index from the old leader.
  cluster.passes = ({ type }) => type !== 'vote';
  change(cluster, ['b', 'c']);
  expect(cluster.get('a').status).toMatchObject({ role: 'follower' });
  const { applied } = cluster.get('a');
  expect(['b', 'c'].map((id) => cluster.get(id).applied)).toEqual([applied, applied]);
  cluster.heal();
  cluster.run(40);
  expect(cluster.get('a').status.membership.voters).toEqual(['b', 'c']);
  expect(cluster.leader.id).toMatch(/[bc]/);
  cluster.propose('after');
  expect(cluster.get('b').commands).toEqual(['before', 'after']);
  cluster.run(50);
  expect(cluster.get('a').status.role).toBe('follower');
});

test('a leader can make itself a learner', () => {
  const cluster = clusterOfThree();
  change(cluster, ['b', 'c'], ['a']);
  cluster.run(2);
  expect(cluster.leader.id).toMatch(/[bc]/);
  cluster.propose('after');
  expect(cluster.get('a').commands).toEqual(['before', 'after']);
});

test('a cluster can shrink to one server and grow again', () => {
  const cluster = clusterOfThree();
  change(cluster, ['a']);
  cluster.propose('alone');
  expect(cluster.get('a').commands).toEqual(['before', 'alone']);
  change(cluster, ['a', 'b', 'c']);
  cluster.run(2);
  expect(cluster.get('b').commands).toEqual(['before', 'alone']);
});

test('a removed server learns of its removal and starts no election', () => {
  const cluster = clusterOfThree();
  change(cluster, ['a', 'b']);
  expect(cluster.get('c').status.membership.voters).toEqual(['a', 'b']);
  expect(cluster.get('c').applied).toBe(cluster.get('a').applied);
  const { term } = cluster.leader.status;
  cluster.run(100);
  expect(cluster.leader.status).toMatchObject({ id: 'a', term });
  expect(cluster.get('c').status).toMatchObject({ role: 'follower', leader: null });
});

test('a server that was removed while disconnected does not disturb the cluster (hashicorp/raft#524, etcd-io/etcd#9333)', () => {
  const cluster = clusterOfThree();
  cluster.isolate('c');
  change(cluster, ['a', 'b']);
  cluster.run(200);
  expect(cluster.get('c').status.role).toBe('preCandidate');
  const { term } = cluster.leader.status;
  cluster.heal();
  cluster.run(100);
  expect(cluster.leader.status).toMatchObject({ id: 'a', term });
});

test('an uncommitted change of an isolated leader is rolled back', () => {
  const cluster = clusterOfThree();
  cluster.isolate('a');
  change(cluster, ['a', 'd', 'e']);
  expect(cluster.get('a').status.membership.voters).toEqual(['a', 'd', 'e']);
  cluster.run(40);
  cluster.heal();
  cluster.run(3);
  expect(cluster.get('a').status.membership).toMatchObject({ voters: ['a', 'b', 'c'], outgoing: null });
});

test('an uncommitted change is rolled back after a restart too', () => {
  const cluster = clusterOfThree();
  cluster.isolate('a');
  change(cluster, ['a', 'd', 'e']);
  cluster.run(40);
  for (const id of ['a', 'b', 'c']) cluster.restart(id);
  expect(cluster.get('a').status.membership.outgoing).toEqual(['a', 'b', 'c']);
  cluster.run(40);
  cluster.heal();
  cluster.run(3);
  expect(cluster.get('a').status.membership).toMatchObject({ voters: ['a', 'b', 'c'], outgoing: null });
});

test('a new leader ends the joint phase of the old one', () => {
  const cluster = clusterOfThree();
  change(cluster, ['a', 'b', 'c'], ['d', 'e']);
  cluster.passes = ({ from, to, type }) => !(to === 'a' && type === 'appendResponse') && from !== 'x';
  change(cluster, ['b', 'd', 'e']);
  expect(cluster.get('a').status.membership.outgoing).not.toBeNull();
  cluster.crash('a');
  cluster.heal();
  cluster.run(60);
  expect(cluster.leader.status.membership).toMatchObject({ voters: ['b', 'd', 'e'], outgoing: null });
});

test('the joint phase does not end during a leadership transfer', () => {
  const cluster = clusterOfThree();
  const { core } = cluster.leader;
  cluster.passes = ({ to, type }) => !(to === 'a' && type === 'appendResponse');
  change(cluster, ['a', 'b']);
  core.transferLeadership('b');
  cluster.passes = ({ type }) => type !== 'timeoutNow';
  cluster.run(5);
  expect(cluster.get('a').status.membership.outgoing).toEqual(['a', 'b', 'c']);
  expect(cluster.get('a').status.commit).toBe(cluster.get('a').status.lastIndex);
  cluster.run(6);
  expect(cluster.get('a').status.membership).toMatchObject({ voters: ['a', 'b'], outgoing: null });
});

test('a joint phase ends after all servers were restarted', () => {
  const cluster = clusterOfThree();
  change(cluster, ['a', 'b', 'c'], ['d', 'e']);
  cluster.passes = ({ to, type }) => !(to === 'a' && type === 'appendResponse');
  change(cluster, ['c', 'd', 'e']);
  for (const id of ['a', 'b', 'c', 'd', 'e']) cluster.restart(id);
  cluster.inFlight = [];
  cluster.heal();
  cluster.run(60);
  expect(cluster.leader.status.membership).toMatchObject({ voters: ['c', 'd', 'e'], outgoing: null });
});

test('removed servers still start elections when only they have an entry that the new voters need (4.2.2)', () => {
  const cluster = clusterOfThree();
  change(cluster, ['a', 'b', 'c'], ['d']);
  // b and c get the end of the joint phase, but d, the only new voter, does not.
  cluster.passes = ({ to, type }) =>
    to !== 'd' || type !== 'append' || cluster.leader.status.membership.outgoing !== null;
  change(cluster, ['d']);
  expect(cluster.get('b').status.membership).toMatchObject({ voters: ['d'], outgoing: null });
  expect(cluster.get('d').status.membership.outgoing).toEqual(['a', 'b', 'c']);
  for (const id of ['a', 'b', 'c', 'd']) cluster.restart(id);
  cluster.inFlight = [];
  cluster.heal();
  cluster.run(60);
  expect(cluster.leader.status).toMatchObject({ id: 'd' });
  expect(cluster.leader.status.membership).toMatchObject({ voters: ['d'], outgoing: null });
});

test('a delayed acknowledgement from before a removal does not count after the server is added again (etcd-io/raft#349)', () => {
  const cluster = clusterOfThree();
  const leaderA = cluster.get('a');
  const [late] = ofType(cluster.get('c').step(lastAppendTo(cluster, 'c')), 'appendResponse');
  change(cluster, ['a', 'b']);
  cluster.isolate('c');
  change(cluster, ['a', 'b'], ['c']);
  leaderA.step(late!);
  expect(leaderA.status.peers.find(({ id }) => id === 'c')).toMatchObject({ match: 0, state: 'probe' });
});

/** The last append that the leader sent to this server. */
function lastAppendTo(cluster: Cluster, to: string) {
  const { term, lastIndex } = cluster.leader.status;
  return message('append', {
    to,
    from: cluster.leader.id,
    term,
    prevIndex: lastIndex,
    prevTerm: term,
    session: 1,
  });
}
