import { expect, onTestFinished, test } from 'vitest';
import { messageOf } from '../../../proto/errors.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { commandLevels } from '../../../proto/version.ts';
import type { ServerConfig } from '../../../server/server.ts';
import { openWarnings } from '../../../server/state/fsm/cluster/server-warnings.ts';
import { TestCluster, type TestServer, until } from '../cluster.ts';

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, at) => from + at);

/** Starts servers whose event logs have at least three segments. */
async function start(count: number, options: Partial<ServerConfig> = {}) {
  const cluster = new TestCluster('lost events');
  await cluster.grow(count, { consensus: { segmentBytes: 16 * 1024 }, ...options });
  const note = async () => {
    const { raftNode } = (await cluster.leader()).consensus;
    await until(
      cluster,
      raftNode.propose({ kind: 'note.add', text: 'x'.repeat(200), node: '', service: '' }),
    );
  };
  for (let written = 0; written < 90; written++) await note();
  await cluster.settle(2_000);
  const restart = async (servers: readonly TestServer[], meanwhile: () => unknown = () => {}) => {
    for (const server of cluster.servers) if (server.isUp) await server.stop();
    await meanwhile();
    for (const server of servers) await server.start();
    cluster.updateGossip();
    await cluster.leader();
    await cluster.settle(20_000);
  };
  return { cluster, servers: cluster.servers, note, restart };
}

function segmentsOf({ disk }: TestServer): string[] {
  const paths = disk.paths().filter((path) => /\/events\/.*\.log$/.test(path));
  return paths.sort((a, b) => firstOf(a) - firstOf(b));
}

/** Overwrites the middle of these events, which must be on the disk. */
function damage(server: TestServer, offsets: readonly number[]): void {
  for (const offset of offsets) {
    const find = (path: string) => Buffer.from(server.disk.content(path)!).indexOf(`"Offset":${offset},`);
    const path = segmentsOf(server).find((each) => find(each) !== -1)!;
    server.disk.overwrite(path, find(path), Buffer.alloc(20, 0xa5));
  }
}

/** Returns what a subscriber has got so far: offsets, and `FROM-TO` for a gap. */
function follow({ rpc }: TestServer, cursor?: string): Array<number | string> {
  const got: Array<number | string> = [];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const params = { after: 0, logId: '', filter: everyEvent, ...(cursor && { cursor, warnAfterMs: 30_000 }) };
  void (async () => {
    for await (const record of rpc.stream('events.read', params, { signal: stop.signal })) {
      if ('Offset' in record) got.push(record.Offset);
      else if ('Gap' in record) got.push(`${record.Gap.From}-${record.Gap.To}`);
    }
  })().catch((error: unknown) => got.push(messageOf(error)));
  return got;
}

function allBut(server: TestServer, lost: readonly number[]): Array<number | string> {
  const { last } = server.consensus.events;
  if (lost.length === 0) return range(1, last);
  return [...range(1, lost[0]! - 1), `${lost[0]}-${lost.at(-1)}`, ...range(lost.at(-1)! + 1, last)];
}

const recorded = (server: TestServer) =>
  server.consensus.fsm.state.events.gaps.flatMap(({ from, to }) => range(from, to));
const warnings = (server: TestServer) => openWarnings(server.consensus.fsm.state).map(({ output }) => output);
const firstOf = (path: string) => Number(/(\d+)\.log$/.exec(path)![1]);

/** Each fault returns the offsets of the events that it destroys. */
const faults: Record<string, (server: TestServer) => number[] | Promise<number[]>> = {
  'a bad block in the first segment': (server) => inSegment(server, 0),
  'a bad block in a middle segment': (server) => inSegment(server, 1),
  'a bad block in the last segment': (server) => inSegment(server, -1),
  'a bad head of a middle segment': (server) => {
    server.disk.flipBit(segmentsOf(server)[1]!, 30);
    return [];
  },
  'a deleted first segment': (server) => remove(server, 0),
  'a deleted middle segment': (server) => remove(server, 1),
  'a deleted last segment': (server) => remove(server, -1),
};

function inSegment(server: TestServer, at: number): number[] {
  const first = firstOf(segmentsOf(server).at(at)!);
  damage(server, [first + 1, first + 2]);
  return [first + 1, first + 2];
}

async function remove(server: TestServer, at: number): Promise<number[]> {
  const [path, next] = segmentsOf(server).slice(at) as [string, string?];
  const removing = () => server.disk.remove(path);
  if (server.isUp) void removing();
  else await server.withFolder(removing);
  return range(firstOf(path), next ? firstOf(next) - 1 : server.events.at(-1)!.Offset);
}

test.each(Object.entries(faults))('the only server loses no more than it must by %s', async (_, fault) => {
  const { cluster, servers, note, restart } = await start(1);
  const server = servers[0]!;
  let lost: number[] = [];
  await restart(servers, async () => {
    lost = await fault(server);
  });
  const got = follow(server, 'tickets');
  await note();
  await cluster.settle(2_000);
  expect(got).toEqual(allBut(server, lost));
  expect(recorded(server)).toEqual(lost);
  const text = `has lost events (${lost[0]} to ${lost.at(-1)}), because a file in data_dir/events was damaged`;
  expect(warnings(server)).toEqual(lost.length === 0 ? [] : [expect.stringContaining(text)]);
  const search = { filter: everyEvent, text: '', after: 0, before: null, limit: 1_000 };
  const found = await until(cluster, server.rpc.call('events.search', search));
  expect(found.events.map(({ event }) => event.Offset).reverse()).toEqual(got.filter(Number.isInteger));
  expect(found.gaps.flatMap(({ from, to }) => range(from, to))).toEqual(lost);

  await restart(servers);
  const again = follow(server);
  await cluster.settle(1_000);
  expect(again).toEqual(allBut(server, lost));
});

test.each(['a bad block in a middle segment', 'a deleted middle segment'])(
  'a reader of a running server passes %s',
  async (name) => {
    const { cluster, servers, restart } = await start(1);
    const server = servers[0]!;
    await restart(servers);
    const lost = await faults[name]!(server);
    await cluster.settle(100);
    const got = follow(server);
    await cluster.settle(20_000);
    expect(got).toEqual(allBut(server, lost));
    expect(recorded(server)).toEqual(lost);
  },
);

test('a second loss is a second gap, also if it takes all files that were written since the first', async () => {
  const { cluster, servers, note, restart } = await start(1);
  const server = servers[0]!;
  let first: number[] = [];
  await restart(servers, () => {
    first = inSegment(server, -1);
  });
  await note();
  let second: number[] = [];
  await restart(servers, async () => {
    second = await remove(server, -1);
  });
  await restart(servers);
  const got = follow(server);
  await cluster.settle(1_000);
  expect(recorded(server)).toEqual([...first, ...second]);
  expect(got.filter((each) => typeof each === 'string')).toHaveLength(2);
  expect(got.at(-1)).toBe(server.consensus.events.last);
});

test('damaged events that are still in memory are not lost', async () => {
  const { cluster, servers, restart } = await start(1);
  const server = servers[0]!;
  inSegment(server, 1);
  await until(cluster, server.consensus.events.verify());
  expect(server.consensus.events.missing).not.toBeNull();
  await cluster.settle(2_000);
  await restart(servers);
  const got = follow(server);
  await cluster.settle(1_000);
  expect(got).toEqual(allBut(server, []));
});

test.each<[string, number[][], number[]]>([
  ['one is damaged', [range(10, 20), [], []], []],
  ['each has what the others lack', [range(10, 20), range(15, 30), [...range(8, 14), ...range(21, 32)]], []],
  ['all lack some events', [range(10, 20), range(15, 30), range(5, 17)], range(15, 17)],
])('three servers, of which %s', async (_, damaged, lost) => {
  const { cluster, servers, restart } = await start(3);
  await restart(servers, () => {
    for (const [at, server] of servers.entries()) damage(server, damaged[at]!);
  });
  for (const server of servers) {
    const got = follow(server);
    await cluster.settle(500);
    expect(got).toEqual(allBut(server, lost));
    expect([recorded(server), server.consensus.events.missing]).toEqual([lost, null]);
  }
});

test.each([
  ['returns', []],
  ['is removed', [10, 11]],
])('readers wait for the only server with the events until it %s', async (outcome, lost) => {
  const { cluster, servers, restart } = await start(3);
  const [good, ...others] = servers as [TestServer, ...TestServer[]];
  await restart(others, () => {
    for (const server of others) damage(server, [10, 11]);
  });
  const leader = await cluster.leader();
  const got = follow(leader, 'tickets');
  await cluster.settle(120_000);
  expect([got, recorded(leader)]).toEqual([range(1, 9), []]);
  const cause = /lack events \(10 to 11\).* Only s1 may still have them/;
  expect(warnings(leader).filter((text) => cause.test(text))).toEqual([
    expect.stringContaining('The cursor "tickets" cannot advance'),
    expect.stringMatching(/^The running servers/),
  ]);

  if (outcome === 'returns') await good.start();
  else await until(cluster, leader.rpc.call('server.remove', { id: good.id, address: '' }));
  cluster.updateGossip();
  await cluster.settle(20_000);
  expect([got, recorded(leader)]).toEqual([allBut(leader, lost), lost]);
  expect(warnings(leader).filter((text) => text.startsWith('The running servers'))).toEqual([]);
});

test('a server that does not say what it lacks causes no gap', async () => {
  const { cluster, servers, restart } = await start(3);
  await restart(servers.slice(1), () => {
    for (const server of servers) damage(server, [10, 11]);
  });
  await servers[0]!.start();
  const { calls } = servers[0]!.handlers!;
  const { status } = calls;
  Object.assign(calls, {
    status: async (...given: Parameters<typeof status>) => ({
      ...(await status(...given)),
      lacking: undefined,
    }),
  });
  await cluster.settle(20_000);
  expect(servers[1]!.consensus.events.gaps).toEqual([]);
});

test('readers pass lost events before an upgrade is finalized, and the gap is recorded after that', async () => {
  const { cluster, servers, restart } = await start(1, { commandLevel: commandLevels.previous });
  const server = servers[0]!;
  await restart(servers, () => {
    damage(server, [10, 11]);
    Object.assign(server.config, { commandLevel: commandLevels.supported });
  });
  const got = follow(server);
  await cluster.settle(1_000);
  expect([got, recorded(server)]).toEqual([allBut(server, [10, 11]), []]);
  expect(warnings(server)).toEqual([expect.stringContaining('has lost events (10 to 11)')]);

  await until(cluster, server.rpc.call('upgrade.finalize', {}));
  await cluster.settle(3_000);
  expect(recorded(server)).toEqual([10, 11]);
});

test('a loss stays a gap while retention passes through it, also after a restart', async () => {
  const { cluster, servers, restart } = await start(1);
  const server = servers[0]!;
  let lost: number[] = [];
  await restart(servers, async () => {
    lost = await remove(server, 0);
  });
  await until(cluster, server.consensus.raftNode.propose({ kind: 'events.trim', firstKept: 5 }));
  await restart(servers);
  const got = follow(server);
  await cluster.settle(1_000);
  expect(got).toEqual(['1-4', `5-${lost.at(-1)}`, ...allBut(server, lost).slice(1)]);
  expect(recorded(server)).toEqual(lost.slice(4));
  expect(warnings(server)).toEqual([expect.stringContaining('has lost events')]);
});
