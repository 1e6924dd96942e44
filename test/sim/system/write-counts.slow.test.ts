/**
 * Counts the writes to disks and sockets that a change of health causes. docs/internals/raft.md has a table
 * of these counts.
 */
import { expect, test } from 'vitest';
import { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

const stepMs = 40;
const everything = {
  kinds: [],
  nodes: [],
  services: [],
  checks: [],
  statuses: [],
  tags: [],
  labels: [],
  expression: '',
};

/** Starts three servers and a client agent, without subscribers and without notifications. */
async function start() {
  const settings = { notify: null };
  const system = await WholeSystem.create({ seed: 'write counts', servers: 3, agents: 1, settings });
  for (const host of system.hosts) host.start();
  await system.clock.settleFor(20_000);
  const leader = system.leader!;
  const followers = system.servers.filter((server) => server !== leader);
  const agent = system.clients[0]!;
  let isFailing = false;
  /** Fails or heals a check of the agent every `everyMs`. */
  const change = async (count: number, everyMs = stepMs) => {
    for (let made = 0; made < count; made++) {
      isFailing = !isFailing;
      agent.api!.local.agentChecks.report('config', isFailing ? 'invalid' : null);
      await system.clock.settleFor(everyMs);
    }
  };
  await change(2, 1_000);
  return { system, leader, followers, agent, change };
}

type Started = Awaited<ReturnType<typeof start>>;

/**
 * Returns the rounded writes per change, without those that the cluster makes in the same time when nothing
 * changes.
 */
async function countWrites({ system, leader, followers, agent, change }: Started, everyMs: number) {
  const changes = 40;
  const totals = { entries: 0, raftLogs: 0, eventLogs: 0, journal: 0, toFollowers: 0, toLeader: 0 };
  let sign = 1;
  for (const { host } of system.hosts) {
    host.disk.onOperation = ({ name, path }) => {
      if ((name !== 'write' && name !== 'sync') || path.endsWith('hint')) return;
      if (path.includes('/raft/')) totals.raftLogs += sign;
      if (path.includes('/events/')) totals.eventLogs += sign;
      if (path.includes('/journal/') && host === agent.host) totals.journal += sign;
    };
  }
  const isFollower = (site: string) => followers.some(({ host }) => host.site === site);
  system.tcp.onWrite = ({ from, to }) => {
    if (from === leader.host.site && isFollower(to)) totals.toFollowers += sign;
    if (to === leader.host.site && isFollower(from)) totals.toLeader += sign;
  };
  const lastIndex = () => leader.api!.raftStatus()!.last_log_index as number;
  const before = lastIndex();
  await change(changes, everyMs);
  totals.entries = lastIndex() - before;
  // If the agent is connected to a follower, each change is also forwarded and answered.
  if (agent.api!.linkStatus()!.used!.name !== leader.name) {
    totals.toLeader -= changes;
    totals.toFollowers -= changes;
  }
  sign = 0;
  await system.clock.settleFor(1_000);
  sign = -1;
  await system.clock.settleFor(changes * everyMs);
  return Object.fromEntries(
    Object.entries(totals).map(([name, total]) => [name, Math.round(total / changes)]),
  );
}

/** Readers of one server. Each yields the offsets or indexes that it learns of. */
const readers: Record<string, (server: SystemHost, node: string) => AsyncIterable<number>> = {
  async *'a subscriber'({ api }) {
    for await (const record of api!.rpc.stream('events.read', { after: null, logId: '', filter: everything }))
      if ('Offset' in record) yield record.Offset;
  },
  async *'a blocking query'({ api }, node) {
    const params = { query: { of: 'nodeChecks', node }, after: 0 } as const;
    for await (const { index } of api!.rpc.stream('catalog.indexes', params)) yield index;
  },
};

test('a single change and its problem event are two entries, and the message with a commit index is not answered', async () => {
  const counts = await countWrites(await start(), 310);
  // A commit index sometimes goes with the next append or heartbeat. That makes 7.4 to 8 messages, which
  // rounds either way.
  const toFollowers = expect.toBeOneOf([7, 8]);
  expect(counts).toEqual({ journal: 2, entries: 2, raftLogs: 6, eventLogs: 6, toFollowers, toLeader: 4 });
});

test('under steady load, the commit index needs no message, and the events of three changes share a write', async () => {
  const started = await start();
  await started.change(30);
  const counts = await countWrites(started, stepMs);
  // About six changes share one more entry for their problem events. That makes 3.5 writes to the three Raft
  // logs, which rounds either way.
  const raftLogs = expect.toBeOneOf([3, 4]);
  expect(counts).toEqual({ journal: 2, entries: 1, raftLogs, eventLogs: 1, toFollowers: 2, toLeader: 2 });
});

test.each(Object.keys(readers))('%s on a follower does not wait for the next append', async (name) => {
  const { system, leader, followers, agent, change } = await start();
  const [atLeader, atFollower] = [leader, followers[0]!].map((server) => {
    const arrivals: Array<{ position: number; atMs: number }> = [];
    const read = async () => {
      for await (const position of readers[name]!(server, agent.name))
        arrivals.push({ position, atMs: system.clock.nowMs() });
    };
    read().catch(() => {});
    return arrivals;
  });
  await change(50);
  await system.clock.settleFor(1_000);
  expect(atLeader!.length).toBeGreaterThan(40);
  for (const { position, atMs } of atLeader!)
    expect(atFollower!.find((each) => each.position >= position)!.atMs - atMs).toBeLessThan(stepMs / 2);
});
