/**
 * Servers and client agents that return with an old image of their disk. The seeds restore single hosts at
 * random too.
 */

import { describe, expect, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import type { StreamRecord } from '../../../proto/schema/event.ts';
import { followRecords } from '../../event-records.ts';
import { operationOf } from '../../server/state/fsm/kv/fixtures.ts';
import type { SimDisk } from '../machine/disk.ts';
import { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

/** A system without the subscribers of `WholeSystem.start`, which demand that no history is lost. */
async function create(seed: string, servers: number, agents = 1) {
  const system = await WholeSystem.create({ seed, servers, agents });
  const { clock } = system;
  /** The agents that have ended by themselves, with their error codes. */
  const ended: string[] = [];
  system.onEnd = (host, error) => {
    ended.push(`${host.name} ${(error as { code?: string }).code ?? error}`);
    host.host.kill();
  };
  const wait = (seconds: number) => clock.settleFor(seconds * 1_000);
  const finish = async <T>(call: Promise<T>): Promise<T> => {
    let isDone = false;
    const done = () => {
      isDone = true;
    };
    call.then(done, done);
    while (!isDone) await wait(0.1);
    return call;
  };
  return {
    system,
    ended,
    wait,
    finish,
    /** Writes a key, and returns its `ModifyIndex`, which is the fencing token if the key is a lock. */
    put: async ({ api }: SystemHost, key: string) =>
      (await finish(api!.rpc.call('kv.write', { operations: [operationOf('set', key)] }))).results[0]!
        .modifyIndex,
    /** The keys that this server has. */
    keys: async ({ api }: SystemHost) => {
      const query = { of: 'tree', key: '', separator: '' } as const;
      const { rows } = await finish(api!.rpc.call('kv.query', { query, mode: 'stale', maxStaleMs: null }));
      return rows.entries.map(({ key }) => key);
    },
    /** What a subscriber gets within 2 s that continues after this offset. */
    read: async ({ api }: SystemHost, after: number) => {
      const records: StreamRecord[] = [];
      const abort = new AbortController();
      const reading = async () => {
        const request = { after, logId: '', filter: everyEvent };
        for await (const record of followRecords(api!.rpc, request, { clock, signal: abort.signal }))
          records.push(record);
      };
      clock.after(2_000, () => abort.abort());
      await finish(reading());
      return records;
    },
  };
}

const raft = ({ api }: SystemHost) =>
  api!.raftStatus() as { term: number; last_offset: number; voters: string[] };
const gapsIn = (records: readonly StreamRecord[]) =>
  records.flatMap((record) => ('Gap' in record ? [record.Gap] : []));

function startWith(host: SystemHost, image: SimDisk): void {
  host.restore(image);
  host.start();
}

describe('the first server, with an image from before the other servers joined', () => {
  async function grown(seed: string) {
    const run = await create(seed, 3, 0);
    const { system, wait, put } = run;
    const [s1, s2, s3] = system.servers as [SystemHost, SystemHost, SystemHost];
    // As after `rollcall init` and `rollcall enroll`.
    s1.configure = (config) => ({ ...config, bootstrapExpect: 1, retryJoin: [] });
    for (const host of [s2, s3]) host.configure = (config) => ({ ...config, bootstrapExpect: 0 });
    s1.start();
    await wait(5);
    const image = s1.takeImage();
    for (const host of [s2, s3]) host.start();
    await wait(30);
    expect(raft(s2).voters).toHaveLength(3);
    await put(s2, 'real');
    s1.restore(image);
    await wait(10);
    return { ...run, s1, s2, s3 };
  }

  test('catches up without an election if it reaches the others', async () => {
    const { s1, s2, ended, wait, keys } = await grown('catches up');
    const { term } = raft(s2);
    s1.start();
    await wait(20);
    expect([ended, await keys(s1), raft(s1).voters.length, raft(s2).term]).toEqual([[], ['real'], 3, term]);
  });

  // After 12 starts, the server has forgotten the first range of indexes that it has skipped.
  test.each([
    { how: 'unreachable', starts: 5 },
    { how: 'down', starts: 5 },
    { how: 'unreachable', starts: 12 },
    { how: 'down', starts: 12 },
  ])(
    'stops for good if it has led alone for $starts starts while the others were $how',
    async ({ how, starts }) => {
      const { system, s1, s2, s3, ended, wait, put, keys, read } = await grown(how);
      const repair = system.split([s1]);
      if (how === 'down') for (const host of [s2, s3]) host.end('power');
      // Each start raises the term, until it is higher than that of the real cluster.
      for (let start = 0; start < starts; start++) {
        if (s1.up) s1.end('kill');
        s1.start();
        await wait(5);
      }
      const token = await put(s1, 'wrong');
      const termBefore = how === 'down' ? null : raft(s2).term;
      repair();
      if (how === 'down') for (const host of [s2, s3]) host.start();
      await wait(40);
      expect(ended).toEqual(['s1 DISK_OUTDATED']);
      if (termBefore !== null) expect(raft(s2).term).toBe(termBefore);
      expect(await put(s2, 'later')).toBeGreaterThan(token);
      expect(gapsIn(await read(s2, 1))).toHaveLength(1);
      await wait(1);
      expect([await keys(s2), await keys(s3)]).toEqual([
        ['later', 'real'],
        ['later', 'real'],
      ]);
      system.split([s1]);
      s1.start();
      await wait(5);
      expect(ended).toEqual(['s1 DISK_OUTDATED', 's1 DISK_OUTDATED']);
    },
  );
});

describe('several of three servers', () => {
  async function withImages(seed: string) {
    const run = await create(seed, 3);
    for (const host of run.system.hosts) host.start();
    await run.wait(15);
    const servers = run.system.servers as [SystemHost, SystemHost, SystemHost];
    const images = servers.map((host) => host.takeImage());
    const token = await run.put(servers[0], 'newest');
    await run.wait(1);
    return { ...run, servers, images, token };
  }

  test.each([1, 2])('two restored servers follow the third, which has restarted too (%i)', async (seed) => {
    const { servers, images, ended, wait, keys } = await withImages(`two of three ${seed}`);
    images[2] = servers[2].takeImage();
    for (const [at, host] of servers.entries()) startWith(host, images[at]!);
    await wait(20);
    for (const host of servers) expect([ended, await keys(host)]).toEqual([[], ['newest']]);
  });

  test('the third stops if two restored servers have continued without it', async () => {
    const { system, servers, images, token, ended, wait, put, keys } = await withImages('continued');
    const [s1, s2, s3] = servers;
    for (const key of ['a', 'b']) await put(s3, key);
    await wait(1);
    const repair = system.split([s3]);
    for (const [at, host] of [s1, s2].entries()) startWith(host, images[at]!);
    await wait(20);
    expect(await put(s1, 'later')).toBeGreaterThan(token + 2);
    const { term } = raft(s1);
    repair();
    await wait(20);
    expect([ended, await keys(s2), raft(s1).term]).toEqual([['s3 DISK_OUTDATED'], ['later'], term]);
  });

  test.each([
    { lost: 1, hasVoted: false },
    { lost: 4, hasVoted: false },
    { lost: 4, hasVoted: true },
  ])(
    'a restored server that has forgotten $lost entries elects a server without them (forgot its vote too: $hasVoted)',
    async ({ lost, hasVoted }) => {
      const { system, servers, ended, wait, put, keys, read } = await withImages(
        `forgot ${lost} ${hasVoted}`,
      );
      // The agents must not write, so that the number of lost entries is known and only a server can show the
      // loss.
      system.clients[0]!.end('power');
      await wait(30);
      let leader = system.leader!;
      let [restored, behind] = servers.filter((host) => host !== leader) as [SystemHost, SystemHost];
      const images = new Map(servers.map((host) => [host, host.takeImage()]));
      // The server that keeps running has a longer log than the image, so it wins the election.
      await put(leader, 'newest');
      await wait(1);
      behind.pause();
      if (hasVoted) {
        leader.end('kill');
        leader.start();
        while (![leader, restored].some(({ isLeader }) => isLeader)) await wait(0.1);
        if (restored.isLeader) [leader, restored] = [restored, leader];
      }
      const repairBehind = system.split([behind]);
      let token = 0;
      for (let entry = 0; entry < lost; entry++) token = await put(leader, 'lost');
      const repair = system.split([leader]);
      restored.restore(images.get(restored)!);
      await wait(3);
      repairBehind();
      behind.resume();
      restored.start();
      await wait(20);
      expect(await put(behind, 'later')).toBeGreaterThan(token);
      const { term } = raft(behind);
      repair();
      await wait(20);
      expect([ended, await keys(restored), raft(behind).term]).toEqual([
        [`${leader.name} DISK_OUTDATED`],
        ['later', 'newest'],
        term,
      ]);
      expect(gapsIn(await read(behind, 1))).toHaveLength(1);
    },
  );
});

describe.each([1, 3])('all of %i servers', (count) => {
  /**
   * The image lacks a failure on the client agent. `seen` is the last offset that a subscriber has received.
   */
  async function withLostFailure(seed: string) {
    const run = await create(`${seed} ${count}`, count);
    const { system, wait, put } = run;
    const { servers } = system;
    const [s1, client] = [servers[0]!, system.clients[0]!];
    for (const host of system.hosts) host.start();
    await wait(15);
    const images = servers.map((host) => host.takeImage());
    for (let change = 0; change < 9; change++) {
      client.programs[0]!.isUp = change % 2 === 1;
      await wait(6);
    }
    const token = await put(s1, 'lock');
    const restore = async () => {
      for (const [at, host] of servers.entries()) startWith(host, images[at]!);
      await wait(4.5);
    };
    return { ...run, s1, client, token, images, restore, seen: raft(s1).last_offset };
  }

  test('fencing tokens rise although nobody can tell, also when the same image is restored twice', async () => {
    const { s1, client, token, put, restore } = await withLostFailure('tokens');
    client.end('power');
    await restore();
    await put(s1, 'other');
    const next = await put(s1, 'lock');
    expect(next).toBeGreaterThan(token);
    await restore();
    expect(await put(s1, 'lock')).toBeGreaterThan(next);
  });

  test('an agent shows the loss after its own restart, when the offsets have already been used again', async () => {
    const { s1, client, seen, ended, wait, read, restore } = await withLostFailure('agent');
    client.end('power');
    await restore();
    while (raft(s1).last_offset <= seen) {
      s1.programs[0]!.isUp = !s1.programs[0]!.isUp;
      await wait(6);
    }
    client.start();
    await wait(90);
    const records = await read(s1, seen);
    expect([ended, gapsIn(records)]).toMatchObject([[], [{ Reason: expect.stringContaining('restored') }]]);
    expect(records).toContainEqual(
      expect.objectContaining({ Node: client.name, Check: 'shop', To: 'critical' }),
    );
  });

  test('a subscriber that is ahead gets a gap, and so do the others', async () => {
    const { system, s1, client, seen, read, restore } = await withLostFailure('subscriber');
    client.end('power');
    await restore();
    expect(raft(s1).last_offset).toBeLessThan(seen);
    const follower = system.servers.find(({ isLeader }) => !isLeader) ?? s1;
    expect(gapsIn(await read(follower, seen))).toMatchObject([{ From: seen + 1 }]);
    expect(gapsIn(await read(s1, 1))).toHaveLength(1);
  });

  test('a subscriber that reconnects while the servers start gets a gap, and no error', async () => {
    const { system, s1, client, seen, images, wait, read } = await withLostFailure('waiting');
    client.end('power');
    for (const [at, host] of system.servers.entries()) startWith(host, images[at]!);
    // The first moment in which a server leads: it has not yet skipped the indexes.
    while (!system.servers.some(({ isLeader }) => isLeader)) await wait(0.001);
    const leader = system.servers.find(({ isLeader }) => isLeader) ?? s1;
    expect(gapsIn(await read(leader, seen))).toMatchObject([{ From: seen + 1 }]);
  });

  test('a subscriber that acknowledges a lost event gets a gap, and no error', async () => {
    const { s1, client, seen, finish, read, restore } = await withLostFailure('cursor');
    client.end('power');
    await restore();
    await finish(s1.api!.rpc.call('cursor.acknowledge', { name: 'pager', offset: seen }));
    expect(gapsIn(await read(s1, seen))).toMatchObject([{ From: seen + 1 }]);
  });

  test('a restart without a restore makes no gap', async () => {
    const { system, s1, wait, read } = await withLostFailure('restart');
    for (const host of system.servers) startWith(host, host.takeImage());
    await wait(150);
    expect(gapsIn(await read(s1, 1))).toEqual([]);
  });
});

test.each(['a client agent', 'a follower', 'the leader'])(
  'after the restore of %s, each later failure is logged once',
  async (who) => {
    const system = await WholeSystem.create({ seed: `restore ${who}`, servers: 3, agents: 2 });
    const { clock } = system;
    system.start();
    await clock.settleFor(15_000);
    const follower = system.servers.find(({ isLeader }) => !isLeader)!;
    const host =
      who === 'a client agent' ? system.clients[0]! : who === 'a follower' ? follower : system.leader!;
    const image = host.takeImage();
    const toggle = async (times: number) => {
      for (let change = 0; change < times; change++) {
        host.programs[0]!.isUp = !host.programs[0]!.isUp;
        await clock.settleFor(12_000);
      }
    };
    await toggle(12);
    host.programs[1]!.isUp = false;
    startWith(host, image);
    await toggle(3);
    const { events } = system.referenceLog;
    expect([system.violations.list, host.history.compare(events, clock.nowMs())]).toEqual([[], '']);
    // The image says that the host has been gone since the image was taken. The event log must not repeat
    // that.
    // The image of an idle client agent looks the same as its disk after a power cut.
    expect(events.findLast(({ Kind }) => Kind === 'node.recovered')!.Evidence).toEqual(
      host.isServer ? null : { Absence: 'host_crashed' },
    );
    expect(system.subscribers.map(({ gaps }) => gaps)).toEqual([0, 0, 0]);
  },
);
