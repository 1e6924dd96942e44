import { expect, test } from 'vitest';
import { follower, leader, message, randomOf } from './harness.ts';

function ticksToCampaign(seed: number, electionTicks: number): number {
  const server = follower({ random: randomOf(seed), config: { electionTicks } });
  let ticks = 0;
  while (server.status.role === 'follower') {
    server.tick();
    ticks++;
  }
  return ticks;
}

test('election timeouts are spread over [T, 2T) (5.2)', () => {
  const drawn = Array.from({ length: 300 }, (_, seed) => ticksToCampaign(seed, 10));
  const counts = new Map<number, number>();
  for (const ticks of drawn) counts.set(ticks, (counts.get(ticks) ?? 0) + 1);
  expect([...counts.keys()].sort((a, b) => a - b)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
  for (const count of counts.values()) expect(count).toBeGreaterThan(10);
});

test('of five servers less than 30 % start an election in the same tick', () => {
  let collisions = 0;
  for (let round = 0; round < 300; round++) {
    const ticks = [1, 2, 3, 4, 5]
      .map((id) => ticksToCampaign(round * 7 + id * 1000, 10))
      .sort((a, b) => a - b);
    if (ticks[0] === ticks[1]) collisions++;
  }
  expect(collisions / 300).toBeLessThan(0.3);
});

test('a rejected vote request does not reset the election timer', () => {
  const server = follower({ log: [1, 1] });
  server.tick(9);
  server.step(message('vote', { term: 2, lastIndex: 0, lastTerm: 0 }));
  expect(server.status).toMatchObject({ term: 2, vote: null });
  server.tick();
  expect(server.status.role).toBe('preCandidate');
});

test('a granted vote and a message of the leader reset the election timer, a granted pre-vote does not', () => {
  const voted = follower();
  voted.tick(9);
  voted.step(message('vote', { term: 1 }));
  voted.tick(9);
  expect(voted.status.role).toBe('follower');

  const led = follower();
  led.tick(9);
  led.step(message('heartbeat', {}));
  led.tick(9);
  expect(led.status.role).toBe('follower');

  const asked = follower();
  asked.tick(9);
  const [answer] = asked.step(message('vote', { term: 1, pre: true }));
  expect(answer).toMatchObject({ type: 'voteResponse', granted: true });
  asked.tick(1);
  expect(asked.status.role).toBe('preCandidate');
});

test('a server that steps down within a term keeps its vote (microsoft/CCF#8094)', () => {
  const candidate = follower({ term: 4 });
  candidate.tick(10);
  candidate.step(message('voteResponse', { term: 5, pre: true }));
  expect(candidate.status).toMatchObject({ role: 'candidate', term: 5, vote: 'a' });
  candidate.step(message('append', { term: 5 }));
  expect(candidate.status).toMatchObject({ role: 'follower', term: 5, vote: 'a', leader: 'b' });
  candidate.tick(10);
  const [answer] = candidate.step(message('vote', { from: 'c', term: 5, lastIndex: 9, lastTerm: 5 }));
  expect(answer).toMatchObject({ type: 'voteResponse', granted: false });
});

test('only a voter starts an election when the leader is silent', () => {
  for (const [voters, learners, role] of [
    [['a', 'b'], [], 'preCandidate'],
    [['b', 'c'], ['a'], 'follower'],
    [['b', 'c'], [], 'follower'],
    [[], [], 'follower'],
  ] as const) {
    const server = follower({ voters, learners, term: 1 });
    server.step(message('heartbeat', {}));
    expect(server.status.leader).toBe('b');
    server.tick(25);
    expect(server.status).toMatchObject({ role, leader: null, term: 1 });
  }
});

test('a server with a blocked disk starts no election', () => {
  const server = follower();
  server.promptDisk = false;
  server.step(message('append', { entries: [{ index: 1, term: 1, kind: 'noop', data: new Uint8Array() }] }));
  server.tick(30);
  expect(server.status).toMatchObject({ role: 'follower', leader: null });
  server.flush(9);
  // The write took 30 ticks, which adds 60 to the timeout of 10 to 19 ticks. A server with a faster disk
  // should win.
  server.tick(39);
  expect(server.status.role).toBe('follower');
  server.tick(10);
  expect(server.status.role).toBe('preCandidate');
});

test('a leader with a blocked disk stops its heartbeats and steps down after an election timeout', () => {
  const server = leader({ log: [1] });
  server.promptDisk = false;
  server.propose('never stored');
  for (let ticks = 1; ticks < 10; ticks++) {
    const out = server.tick();
    expect(out.filter(({ type }) => type === 'heartbeat')).toHaveLength(2);
    for (const from of ['b', 'c']) server.step(message('heartbeatResponse', { from, term: 2, round: 1 }));
  }
  expect(server.tick()).toEqual([]);
  expect(server.status).toMatchObject({ role: 'follower', leader: null, term: 2, vote: 'a' });
});

test('a leader that steps down waits a full election timeout before the next election', () => {
  const server = follower({ voters: ['a', 'b', 'c', 'd', 'e'] });
  server.tick(10);
  for (const from of ['b', 'c']) server.step(message('voteResponse', { from, term: 1, pre: true }));
  server.tick(9);
  for (const from of ['b', 'c']) server.step(message('voteResponse', { from, term: 1 }));
  expect(server.status.role).toBe('leader');
  server.step(message('appendResponse', { term: 2 }));
  server.tick(9);
  expect(server.status.role).toBe('follower');
  server.tick(1);
  expect(server.status.role).toBe('preCandidate');
});

test('after a restart a server does not vote for an election timeout', () => {
  const server = follower({ noVoteTicks: 10, random: { ...randomOf(1), unit: () => 0.9 } });
  expect(server.step(message('vote', { term: 3 }))).toEqual([]);
  server.tick(9);
  expect(server.step(message('vote', { term: 3, pre: true }))).toEqual([]);
  server.tick(1);
  expect(server.step(message('vote', { term: 3 }))).toMatchObject([{ granted: true, term: 3 }]);
});
