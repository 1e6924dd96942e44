/**
 * Crashes and network partitions of five real servers. `test/sim/raft/scenarios.release.test.ts` has the same
 * cases in virtual time. After each test, all servers must have the same log, events and catalog.
 *
 * Each write has an Idempotency-Key, so that the client can retry it at any server. The crash points are the
 * steps of a write in the leader: before it arrives, after it is on the leader's disk, on one follower, and
 * on a majority.
 */
import { request } from 'undici';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type TestAgent, until } from '../agents.ts';
import { convergeTimeoutMs, RaftCluster } from './raft-harness.ts';

let cluster: RaftCluster;
const hookMsMax = convergeTimeoutMs + 30_000;

beforeAll(async () => {
  cluster = await RaftCluster.open(5);
}, hookMsMax);

/** Repairs the cluster for the next test. */
afterEach(() => cluster.converge(), hookMsMax);

afterAll(() => cluster?.close());

const noResponse = { status: 0 };
const noLeader = { status: 500, text: 'No cluster leader' };
const unknown = { status: 500, text: 'leadership lost while committing log' };

test('a restarted follower gets the missing entries', async () => {
  const leader = await cluster.leader();
  const [away] = cluster.others(leader) as [TestAgent];
  await away.process.kill();
  for (let n = 1; n <= 20; n++) await cluster.writeUntilDone(leader, `away-${n}`);
  away.restart();
  await cluster.converge();
  await cluster.expectOnce('away-1', 'away-20');
});

test('a partitioned leader steps down and removes its uncommitted entries', async () => {
  const { old, others, tag, first } = await cluster.writeUncommitted('lost', (leader, rest) => {
    cluster.network.split([leader], rest);
    return [leader];
  });
  const { term } = (await cluster.raft(old))!;
  const next = await cluster.leader(others);
  expect(Number((await cluster.raft(next))!.term)).toBeGreaterThan(Number(term));
  await cluster.writeUntilDone(next, 'kept');
  // It is a follower only until its election timeout, and then asks for pre-votes in vain.
  await until('the old leader has stepped down', async () =>
    /Follower|PreCandidate/.test((await cluster.raft(old))?.state ?? ''),
  );
  expect(await first).toMatchObject(unknown);
  await cluster.converge();
  expect(await cluster.effectCounts(tag)).toEqual([0, 0, 0, 0, 0]);
  await cluster.writeUntilDone(old, tag);
  await cluster.converge();
  await cluster.expectOnce('kept', tag);
});

test('crash point 1: the leader is killed before the write arrives', async () => {
  const old = await cluster.leader();
  const others = cluster.others(old);
  old.process.signal('SIGSTOP');
  const first = cluster.write(old, 'point-1');
  await old.process.kill();
  expect(await first).toMatchObject(noResponse);
  await cluster.writeUntilDone(others[0]!, 'point-1');
  await cluster.converge();
  await cluster.expectOnce('point-1');
});

test('crash point 2: the leader is killed when only its disk has the write', async () => {
  const { old, others, tag, first } = await cluster.writeUncommitted('point-2', (leader, rest) => {
    cluster.network.split([leader], rest);
    return [leader];
  });
  await old.process.kill();
  expect(await first).toMatchObject(noResponse);
  for (const other of others) expect(await cluster.hasEntryOnDisk(other, tag)).toBe(false);
  cluster.network.heal();
  await cluster.writeUntilDone(others[0]!, tag);
  await cluster.converge();
  await cluster.expectOnce(tag);
});

test('crash point 3: a write is kept if the only follower that has it becomes the leader', async () => {
  const { old, others, tag, first } = await cluster.writeUncommitted(
    'point-3',
    (leader, [holder, ...rest]) => {
      cluster.network.split([leader, holder!], rest);
      return [leader, holder!];
    },
  );
  const [holder, ...rest] = others as [TestAgent, TestAgent, TestAgent, TestAgent];
  await old.process.kill();
  expect(await first).toMatchObject(noResponse);
  // The other followers reach only the holder, which wins because its log is longer.
  cluster.network.heal();
  cluster.network.split(...rest.map((other) => [other]));
  expect(await cluster.leader(others)).toBe(holder);
  await until('it is committed', async () =>
    (await cluster.events(holder)).some(({ Check }) => Check === tag),
  );
  cluster.network.heal();
  const again = await cluster.writeUntilDone(rest[0]!, tag);
  expect(await cluster.writeUntilDone(rest[1]!, tag)).toEqual(again);
  await cluster.converge();
  await cluster.expectOnce(tag);
});

test('crash point 3: a write is removed and can be retried if another follower becomes the leader', async () => {
  const { old, others, tag, first } = await cluster.writeUncommitted(
    'point-3-cut',
    (leader, [holder, ...rest]) => {
      cluster.network.split([leader, holder!], rest);
      return [leader, holder!];
    },
  );
  const [holder, ...rest] = others as [TestAgent, TestAgent, TestAgent, TestAgent];
  await old.process.kill();
  expect(await first).toMatchObject(noResponse);
  await cluster.writeUntilDone(rest[0]!, 'other-write');
  await cluster.converge();
  expect(await cluster.effectCounts(tag)).toEqual([0, 0, 0, 0, 0]);
  await cluster.writeUntilDone(holder, tag);
  await cluster.converge();
  await cluster.expectOnce(tag, 'other-write');
});

test('crash point 4: a write that a majority has is kept, although its client got no response', async () => {
  const { old, others, tag, first } = await cluster.writeUncommitted('point-4', (leader, rest) => {
    // The leader can send but not receive, so it does not learn that the write is committed.
    for (const other of rest) cluster.network.cut(other, leader);
    return rest;
  });
  await old.process.kill();
  expect(await first).toMatchObject(noResponse);
  cluster.network.heal();
  const again = await cluster.writeUntilDone(others[0]!, tag);
  expect(await cluster.writeUntilDone(others[1]!, tag)).toEqual(again);
  await cluster.converge();
  await cluster.expectOnce(tag);
});

test('in a partition of three and two servers, the leader continues on the larger side', async () => {
  const old = await cluster.leader();
  const small = cluster.others(old).slice(0, 2) as [TestAgent, TestAgent];
  const large = cluster.others(...small);
  cluster.network.split(large, small);
  await cluster.writeUntilDone(old, 'dc-3-large');
  await expectNoLeader(small, 'dc-3-small');
  expect(large).toContain(await cluster.leader());
  await cluster.converge();
  expect(await cluster.effectCounts('dc-3-small')).toEqual([0, 0, 0, 0, 0]);
  await cluster.writeUntilDone(small[0], 'dc-3-small');
  await cluster.converge();
  await cluster.expectOnce('dc-3-large', 'dc-3-small');
});

test('in a partition of three and two servers, a leader on the smaller side is replaced', async () => {
  const { old, others, tag, first } = await cluster.writeUncommitted(
    'dc-2-tail',
    (leader, [near, ...rest]) => {
      cluster.network.split([leader, near!], rest);
      return [leader, near!];
    },
  );
  const small = [old, others[0]!] as const;
  const next = await cluster.leader(others.slice(1));
  await cluster.writeUntilDone(next, 'dc-2-large');
  await expectNoLeader(small, 'dc-2-small');
  expect(await first).toMatchObject(unknown);
  expect(others.slice(1)).toContain(await cluster.leader());
  await cluster.converge();
  expect(await cluster.effectCounts(tag)).toEqual([0, 0, 0, 0, 0]);
  expect(await cluster.effectCounts('dc-2-small')).toEqual([0, 0, 0, 0, 0]);
  await Promise.all([tag, 'dc-2-small'].map((each) => cluster.writeUntilDone(old, each)));
  await cluster.converge();
  await cluster.expectOnce('dc-2-large', tag, 'dc-2-small');
});

test('after elections without a winner, a leader is elected as soon as there is a majority', async () => {
  const old = await cluster.leader();
  const rest = cluster.others(old);
  const [a, b, c, d] = rest as [TestAgent, TestAgent, TestAgent, TestAgent];
  await old.process.kill();
  cluster.network.split([a, b], [c, d]);
  // Two groups of two out of five servers: no election has a majority.
  await untilNoLeader(rest);
  const [write, other] = [cluster.write(a, 'no-round'), cluster.write(c, 'no-round')];
  expect(await cluster.leaderAmong(rest)).toBeUndefined();
  cluster.network.heal();
  await Promise.all([write, other, cluster.writeUntilDone(b, 'no-round')]);
  const states = await Promise.all(rest.map((server) => cluster.raft(server)));
  expect(states.filter((raft) => raft?.state === 'Leader')).toHaveLength(1);
  await cluster.converge();
  await cluster.expectOnce('no-round');
});

/**
 * Without a majority, writes and consistent reads fail with Consul's error, and stale reads work unless the
 * data is older than `max_stale`.
 */
async function expectNoLeader(small: readonly [TestAgent, TestAgent], tag: string): Promise<void> {
  await untilNoLeader(small);
  const read = async (query: string) => {
    const { statusCode, headers, body } = await request(`${small[0].url}/v1/catalog/nodes${query}`);
    const text = await body.text();
    return statusCode === 200
      ? [headers['x-consul-knownleader'], headers['x-consul-lastcontact']]
      : [statusCode, text];
  };
  const [written, consistent, byDefault, bounded, stale] = await Promise.all([
    cluster.write(small[1], tag),
    read('?consistent'),
    read(''),
    read('?max_stale=1ms'),
    read('?max_stale=1h'),
  ]);
  expect(written).toMatchObject(noLeader);
  const error = [noLeader.status, noLeader.text];
  expect([consistent, byDefault, bounded]).toEqual([error, error, error]);
  expect(stale).toEqual(['false', expect.stringMatching(/^[1-9]\d+$/)]);
}

function untilNoLeader(servers: readonly TestAgent[]): Promise<boolean> {
  return until('no server knows a leader', async () => {
    const leaders = await Promise.all(servers.map((server) => server.get<string>('/v1/status/leader')));
    return leaders.every((leader) => leader === '');
  });
}
