import { describe, expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import type { Entry, HardState, Membership, SnapshotMeta } from '../../../../proto/raft/raft.ts';
import type { Write } from '../../../../server/raft/core/ready.ts';
import {
  type RaftIds,
  RaftLogStore,
  type RaftLogStoreOptions,
} from '../../../../server/raft/storage/raft-log-store.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const folder = '/data/raft';
const ids: RaftIds = { nodeId: 'node-1', clusterId: 'cluster-1' };
const membership: Membership = { voters: ['node-1'], outgoing: null, learners: [], addresses: {} };

function entry(index: number, term: number, text = `${index}/${term}`): Entry {
  return { index, term, kind: 'command', data: Buffer.from(text) };
}

function write(
  entries: Entry[],
  hardState: HardState | null = null,
  truncateFrom: number | null = null,
): Write {
  return { token: 0, truncateFrom, entries, hardState };
}

function range(from: number, to: number, term: number, text?: string): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) => entry(from + i, term, text));
}

function snapshotAt(index: number, term: number): SnapshotMeta {
  return { index, term, membership, membershipIndex: Math.min(index, 1) };
}

function newDisk(seed = 'raft'): SimDisk {
  return new SimDisk({ random: new SeededRandom(seed) });
}

function open(disk: SimDisk, options: Partial<RaftLogStoreOptions> = {}, who = ids): Promise<RaftLogStore> {
  return RaftLogStore.open(disk, folder, who, { snapshot: null, segmentBytes: 4096, ...options });
}

function show(storage: RaftLogStore): string[] {
  const entries = storage.slice(storage.firstIndex(), storage.lastIndex() + 1, Number.MAX_SAFE_INTEGER);
  if (entries === undefined) return [];
  return entries.map(({ index, term, data }) => `${index}/${term}=${Buffer.from(data).toString()}`);
}

async function reopened(storage: RaftLogStore, disk: SimDisk): Promise<RaftLogStore> {
  await storage.close();
  return open(disk);
}

describe('entries, term and vote', () => {
  test('a new log is empty, and has everything that was written after a restart', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    expect([storage.firstIndex(), storage.lastIndex(), storage.term(0)]).toEqual([1, 0, 0]);
    expect(storage.hardState).toEqual({ term: 0, vote: null, commit: 0 });
    expect(storage.membership).toBeNull();
    await storage.write([write(range(1, 3, 1), { term: 1, vote: 'node-1', commit: 0 })]);
    await storage.write([write([entry(4, 2)], { term: 2, vote: null, commit: 3 })]);
    await storage.close();

    const again = await open(disk);
    expect(show(again)).toEqual(['1/1=1/1', '2/1=2/1', '3/1=3/1', '4/2=4/2']);
    expect(again.hardState).toEqual({ term: 2, vote: null, commit: 3 });
    expect([1, 3, 4, 5].map((index) => again.term(index))).toEqual([1, 1, 2, undefined]);
  });

  test('only durable entries are visible', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    disk.hang();
    const writing = storage.write([write([entry(1, 1)], { term: 1, vote: 'node-1', commit: 0 })]);
    await new Promise((resolve) => setImmediate(resolve));
    expect([storage.lastIndex(), storage.term(1), storage.hardState.term]).toEqual([0, undefined, 0]);
    disk.release();
    await writing;
    expect([storage.lastIndex(), storage.term(1), storage.hardState.term]).toEqual([1, 1, 1]);
  });

  test('entries that a newer leader has replaced stay truncated after a restart', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    await storage.write([write(range(1, 5, 1, 'old'))]);
    await storage.write([write(range(4, 4, 3, 'new'), { term: 3, vote: null, commit: 2 }, 4)]);
    const expected = ['1/1=old', '2/1=old', '3/1=old', '4/3=new'];
    expect(show(storage)).toEqual(expected);
    expect(storage.term(5)).toBeUndefined();
    await storage.close();
    expect(show(await open(disk))).toEqual(expected);
  });

  test('several writes keep their order', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    const first = storage.write([write(range(1, 3, 1)), write(range(3, 4, 2), null, 3)]);
    const second = storage.write([write([entry(3, 3)], { term: 3, vote: null, commit: 0 }, 3)]);
    const nothing = storage.write([write([])]);
    await Promise.all([first, second, nothing]);
    expect(show(storage)).toEqual(['1/1=1/1', '2/1=2/1', '3/3=3/3']);
  });

  test('an empty write waits for the previous one', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    disk.hang();
    const order: string[] = [];
    const first = storage.write([write([entry(1, 1)])]).then(() => order.push('entry'));
    const second = storage.write([write([])]).then(() => order.push('nothing'));
    disk.release();
    await Promise.all([first, second]);
    expect(order).toEqual(['entry', 'nothing']);
  });

  test('the newest membership is found, and the previous one after a truncation', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    const of = (index: number, voters: string[]): Entry => ({
      index,
      term: 1,
      kind: 'membership',
      data: encode({ ...membership, voters }),
    });
    await storage.write([write([of(1, ['a']), entry(2, 1), of(3, ['a', 'b'])])]);
    await storage.close();
    const again = await open(disk);
    expect(again.membership).toMatchObject({ index: 3, membership: { voters: ['a', 'b'] } });
    await again.write([write([entry(3, 2)], null, 3)]);
    expect(again.membership).toMatchObject({ index: 1, membership: { voters: ['a'] } });
    await again.compactTo(snapshotAt(3, 2));
    expect(again.membership).toMatchObject({ index: 1, membership });
  });

  test('after an error of the disk nothing can be written any more', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    await storage.write([write([entry(1, 1)])]);
    disk.injectedErrors.push({ name: 'write', code: 'ENOSPC' });
    await expect(storage.write([write([entry(2, 1)])])).rejects.toMatchObject({ code: 'CANNOT_WRITE' });
    await expect(storage.write([write([entry(3, 1)])])).rejects.toMatchObject({ code: 'CANNOT_WRITE' });
    expect([storage.lastIndex(), storage.broken?.code]).toEqual([1, 'CANNOT_WRITE']);
  });

  test('the log of another node or cluster is rejected', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    for (let i = 1; i <= 60; i++) await storage.write([write([entry(i, 1, 'x'.repeat(100))])]);
    await storage.close();
    await expect(open(disk, {}, { ...ids, nodeId: 'node-2' })).rejects.toMatchObject({
      code: 'DISK_FOREIGN',
    });
    await expect(open(disk, {}, { ...ids, clusterId: 'cluster-2' })).rejects.toMatchObject({
      code: 'DISK_FOREIGN',
    });
    await (await open(disk)).close();
  });
});

describe('reading', () => {
  test('a slice respects the byte limit and has at least one entry', async () => {
    const storage = await open(newDisk());
    await storage.write([write(range(1, 10, 1, 'x'.repeat(68)))]);
    const lengths = [1, 100, 199, 200, 1000].map((bytes) => (storage.slice(3, 8, bytes) as Entry[]).length);
    expect(lengths).toEqual([1, 1, 1, 2, 5]);
  });

  test('all entries can be read after several truncations', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    await storage.write([write(range(1, 150, 1, 'first'))]);
    await storage.write([write(range(100, 300, 2, 'second'), null, 100)]);
    await storage.write([write(range(290, 400, 5, 'third'), null, 290)]);
    const expected = [
      ...range(90, 99, 1, 'first'),
      ...range(100, 289, 2, 'second'),
      ...range(290, 400, 5, 'third'),
    ];
    for (const each of [storage, await reopened(storage, disk)]) {
      expect(each.slice(90, 401, Number.MAX_SAFE_INTEGER)).toEqual(expected);
    }
  });
});

describe('snapshots', () => {
  test('compaction keeps trailing entries, deletes files, and survives a restart', async () => {
    const disk = newDisk();
    const options = { trailingEntries: 50 };
    const storage = await open(disk, options);
    for (let at = 1; at <= 400; at += 10) {
      const last = at + 9;
      await storage.write([
        write(range(at, last, 1 + Math.floor(at / 100), 'x'.repeat(50)), {
          term: 9,
          vote: 'node-1',
          commit: last,
        }),
      ]);
    }
    const bytes = disk.bytes();
    const meta = { ...snapshotAt(300, 3), membership: { ...membership, learners: ['node-2'] } };
    await storage.compactTo(meta);
    expect([storage.firstIndex(), storage.lastIndex()]).toEqual([251, 400]);
    expect([storage.term(249), storage.term(250), storage.term(251)]).toEqual([undefined, 3, 3]);
    expect(storage.slice(250, 260, 1000)).toBeUndefined();
    expect(storage.snapshot()).toEqual(meta);
    expect(disk.bytes()).toBeLessThan(bytes * 0.6);
    await storage.close();

    const again = await open(disk, { ...options, snapshot: meta });
    expect([again.damage, again.lastIndex(), again.term(300), again.term(400)]).toEqual([null, 400, 3, 4]);
    expect(again.firstIndex()).toBeLessThanOrEqual(251);
    expect(again.hardState).toEqual({ term: 9, vote: 'node-1', commit: 400 });
    expect(again.slice(260, 262, 1000)?.map((e) => e.index)).toEqual([260, 261]);
    await again.close();

    // The only server does not read the segments that its snapshot covers, wherever that snapshot ends.
    for (let index = 251; index <= 400; index++) {
      const snapshot = snapshotAt(index, again.term(index)!);
      const alone = await open(disk, { ...options, snapshot });
      expect([alone.damage, alone.hardState]).toEqual([null, again.hardState]);
      expect(alone.slice(index, 401, Infinity)).toEqual(again.slice(index, 401, Infinity));
      expect(alone.firstIndex()).toBeGreaterThan(index - 50);
      await alone.close();
    }
  });

  test('the disk usage stays limited when snapshots are taken', async () => {
    const disk = newDisk();
    const storage = await open(disk, { trailingEntries: 20 });
    let most = 0;
    for (let at = 1; at <= 5000; at += 50) {
      await storage.write([write(range(at, at + 49, 1, 'x'.repeat(50)))]);
      await storage.compactTo(snapshotAt(at + 49, 1));
      most = Math.max(most, disk.bytes());
    }
    expect(most).toBeLessThan(6 * 4096);
    await storage.close();
    expect((await open(disk, { snapshot: snapshotAt(5000, 1) })).damage).toBeNull();
  });

  test('after everything was compacted the next entry follows the snapshot', async () => {
    const disk = newDisk();
    const storage = await open(disk, { trailingEntries: 0 });
    await storage.write([write(range(1, 100, 1))]);
    await storage.compactTo(snapshotAt(100, 1));
    expect([storage.firstIndex(), storage.lastIndex(), storage.term(100)]).toEqual([101, 100, 1]);
    await storage.write([write([entry(101, 2)])]);
    await storage.close();
    const again = await open(disk, { snapshot: snapshotAt(100, 1) });
    expect([again.damage, again.lastIndex(), again.term(101)]).toEqual([null, 101, 2]);
  });

  test('a snapshot of the leader replaces a conflicting log', async () => {
    const disk = newDisk();
    const storage = await open(disk);
    await storage.write([write(range(1, 80, 1), { term: 4, vote: 'node-2', commit: 10 })]);
    const meta = snapshotAt(60, 3);
    await storage.installSnapshot(meta);
    expect([storage.firstIndex(), storage.lastIndex(), storage.term(60), storage.term(80)]).toEqual([
      61,
      60,
      3,
      undefined,
    ]);
    expect(storage.hardState).toEqual({ term: 4, vote: 'node-2', commit: 60 });
    await storage.write([write([entry(61, 4)])]);
    await storage.close();
    const again = await open(disk, { snapshot: meta });
    expect(show(again)).toEqual(['61/4=61/4']);
    expect(again.hardState).toEqual({ term: 4, vote: 'node-2', commit: 60 });
  });

  test('if a crash interrupts the installation of a snapshot, the next start completes it', async () => {
    for (const [log, meta] of [
      [range(1, 30, 1), snapshotAt(60, 3)],
      [range(1, 80, 1), snapshotAt(60, 3)],
    ] as const) {
      const disk = newDisk();
      const storage = await open(disk);
      await storage.write([write([...log], { term: 2, vote: null, commit: 5 })]);
      await storage.close();
      const again = await open(disk, { snapshot: meta });
      expect([again.damage, again.firstIndex(), again.lastIndex(), again.term(60)]).toEqual([
        null,
        61,
        60,
        3,
      ]);
      await again.close();
      expect((await open(disk, { snapshot: meta })).lastIndex()).toBe(60);
    }
  });

  test('an older snapshot is ignored', async () => {
    const storage = await open(newDisk());
    await storage.installSnapshot(snapshotAt(50, 2));
    await storage.compactTo(snapshotAt(40, 1));
    expect(storage.snapshot()?.index).toBe(50);
  });
});

describe('damage', () => {
  async function damagedStorage(): Promise<{ disk: SimDisk; storage: RaftLogStore }> {
    const disk = newDisk();
    const storage = await open(disk);
    for (let at = 1; at <= 20; at++) await storage.write([write([entry(at, 1, 'x'.repeat(30))])]);
    await storage.close();
    const path = disk.paths().find((name) => name.endsWith('.log'))!;
    disk.flipBit(path, 600);
    return { disk, storage: await open(disk) };
  }

  test('lost entries are reported, and nothing can be written', async () => {
    const { disk, storage } = await damagedStorage();
    expect(storage.damage).toMatchObject({ to: 20, reason: expect.stringContaining('unreadable') });
    expect(storage.damage!.from).toBe(storage.lastIndex() + 1);
    const next = entry(storage.lastIndex() + 1, 1);
    await expect(storage.write([write([next])])).rejects.toMatchObject({ code: 'DISK_DAMAGED' });
    expect((await open(disk)).damage).not.toBeNull();
  });

  test('installing a snapshot clears the damage, and the damaged file is kept', async () => {
    const { disk, storage } = await damagedStorage();
    const meta = snapshotAt(30, 2);
    await storage.installSnapshot(meta);
    await storage.write([write([entry(31, 2)])]);
    await storage.close();
    const again = await open(disk, { snapshot: meta });
    expect([again.damage, again.lastIndex()]).toEqual([null, 31]);
    expect(disk.paths().some((path) => path.endsWith('.damaged'))).toBe(true);
  });

  test('a log without its first entries, or without committed entries, is damaged', async () => {
    const disk = newDisk();
    const storage = await open(disk, { trailingEntries: 0 });
    for (let at = 1; at <= 200; at += 10) await storage.write([write(range(at, at + 9, 1))]);
    await storage.compactTo(snapshotAt(190, 1));
    await storage.close();
    expect((await open(disk)).damage).toMatchObject({ from: 1 });

    const short = newDisk();
    const other = await open(short);
    await other.write([write(range(1, 5, 1), { term: 1, vote: null, commit: 9 })]);
    await other.close();
    expect((await open(short)).damage).toMatchObject({ from: 6, to: 9 });
  });
});

describe('crashes', () => {
  /** The expected log after each write. */
  interface Expected {
    readonly entries: readonly string[];
    readonly hardState: HardState;
    readonly snapshot: SnapshotMeta | null;
  }

  function nextWrite(random: SeededRandom, truth: Expected): { write: Write; truth: Expected } {
    const covered = truth.snapshot?.index ?? 0;
    let entries = [...truth.entries];
    let truncateFrom: number | null = null;
    const term = truth.hardState.term + (random.chance(0.3) ? 1 : 0);
    const last = covered + entries.length;
    if (random.chance(0.2) && entries.length > 0 && term > truth.hardState.term) {
      truncateFrom = random.int(Math.max(covered, truth.hardState.commit) + 1, last + 2);
      entries = entries.slice(0, truncateFrom - covered - 1);
    }
    const first = covered + entries.length + 1;
    const added = range(first, first + random.int(0, 4) - 1, term, 'x'.repeat(random.int(0, 400)));
    entries.push(...added.map((e) => `${e.index}/${e.term}=${Buffer.from(e.data).toString()}`));
    const commit = random.int(truth.hardState.commit, covered + entries.length + 1);
    const hardState = { term, vote: random.pick(['a', 'b', null]), commit };
    return { write: write(added, hardState, truncateFrom), truth: { ...truth, entries, hardState } };
  }

  function matches(storage: RaftLogStore, truth: Expected): boolean {
    const covered = truth.snapshot?.index ?? 0;
    const behind = show(storage).slice(Math.max(0, covered + 1 - storage.firstIndex()));
    return (
      storage.lastIndex() === covered + truth.entries.length &&
      JSON.stringify(storage.hardState) === JSON.stringify(truth.hardState) &&
      (truth.entries.length === 0 || JSON.stringify(behind) === JSON.stringify(truth.entries))
    );
  }

  test.each(['all', 'some', 'torn'] as const)(
    'after a power failure that loses %s of the unflushed data every acknowledged write is there: 40 seeds',
    async (kind) => {
      for (let seed = 1; seed <= 40; seed++) {
        const random = new SeededRandom(`raft/${kind}/${seed}`);
        const clock = new VirtualClock();
        const disk = new SimDisk({ random: random.fork('disk'), clock });
        /** Possible states of the disk; the first one has been acknowledged. */
        let possible: Expected[] = [
          { entries: [], hardState: { term: 0, vote: null, commit: 0 }, snapshot: null },
        ];
        for (let life = 0; life < 4; life++) {
          const snapshot = possible[0]!.snapshot;
          const opening = open(disk, { snapshot, clock, trailingEntries: 5 });
          await clock.settleFor(50);
          const storage = await opening;
          expect(storage.damage, `seed ${seed}, life ${life}`).toBeNull();
          const found = possible.find((truth) => matches(storage, truth));
          expect(found, `seed ${seed}, life ${life}: ${show(storage).join(' ').slice(0, 200)}`).toBeDefined();
          possible = [found!];
          let stopped = false;
          const run = async (): Promise<void> => {
            while (!stopped) {
              const inFlight: Promise<void>[] = [];
              const burst = random.int(1, 4);
              for (let i = 0; i < burst; i++) {
                const { write: next, truth } = nextWrite(random, possible.at(-1)!);
                possible.push(truth);
                inFlight.push(
                  storage.write([next]).then(() => void possible.splice(0, possible.indexOf(truth))),
                );
              }
              await Promise.all(inFlight);
              const now = possible[0]!;
              const covered = now.snapshot?.index ?? 0;
              if (!random.chance(0.2) || now.hardState.commit <= covered) continue;
              const meta = snapshotAt(now.hardState.commit, storage.term(now.hardState.commit)!);
              possible = [{ ...now, entries: now.entries.slice(meta.index - covered), snapshot: meta }];
              await storage.compactTo(meta);
            }
          };
          void run();
          await clock.settleFor(random.between(0, 30));
          stopped = true;
          disk.crash(kind);
        }
      }
    },
  );

  test('after a crash at any step of the first start the next start succeeds', async () => {
    for (let step = 1; ; step++) {
      const disk = newDisk(`first start ${step}`);
      let crashed = false;
      disk.onOperation = ({ number }) => {
        if (number !== step) return;
        crashed = true;
        disk.crash('some');
      };
      const vote = { term: 1, vote: 'node-1', commit: 0 };
      const start = open(disk).then((storage) => storage.write([write([entry(1, 1)], vote)]));
      await Promise.race([start, new Promise((resolve) => setImmediate(resolve))]);
      disk.onOperation = null;
      const storage = await open(disk);
      expect([storage.damage, storage.firstIndex()]).toEqual([null, 1]);
      expect([0, 1]).toContain(storage.lastIndex());
      expect(storage.hardState.vote).toBe(storage.lastIndex() === 1 ? 'node-1' : null);
      if (!crashed) break;
    }
  });
});
