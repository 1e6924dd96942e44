import { expect, test } from 'vitest';
import { ExpectedError } from '../../../proto/errors.ts';
import { StoredEvent } from '../../../proto/rpc/event-page.ts';
import { LogRanges } from '../../../server/events/log-ranges.ts';
import { SimDisk } from '../../sim/machine/disk.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

const folder = '/data/events';

function events(from: number, to: number): StoredEvent[] {
  return Array.from(
    { length: to - from + 1 },
    (_, i) => new StoredEvent(from + i, Buffer.from(`{"Offset":${from + i}}`)),
  );
}

async function open(
  disk: SimDisk,
  next: number,
  logId = 'log-1',
): Promise<{ ranges: LogRanges; seen: number[] }> {
  const seen: number[] = [];
  const ranges = await LogRanges.open(disk, folder, { logId, next }, { segmentBytes: 4096 }, ({ offset }) =>
    seen.push(offset),
  );
  return { ranges, seen };
}

function newDisk(): SimDisk {
  return new SimDisk({ random: new SeededRandom('ranges') });
}

test('events of one range are read again after a restart', async () => {
  const disk = newDisk();
  const { ranges } = await open(disk, 1);
  await ranges.append(events(1, 10));
  await ranges.close();
  const again = await open(disk, 1);
  expect([again.ranges.last, again.ranges.firstContiguous([]), again.seen.length]).toEqual([10, 1, 10]);
  expect((await again.ranges.read(4, { limit: 2, bytesMax: 1000 })).map(({ offset }) => offset)).toEqual([
    4, 5,
  ]);
});

test('missing events are reported from the newest range to the oldest and backfilled from their beginning', async () => {
  const disk = newDisk();
  const { ranges } = await open(disk, 1);
  await ranges.append(events(1, 10));
  await ranges.begin(21);
  await ranges.append(events(21, 25));
  await ranges.begin(41);
  expect([ranges.last, ranges.firstContiguous([]), ranges.missing(1, [])]).toEqual([
    40,
    41,
    { from: 26, to: 40 },
  ]);
  expect([1, 10, 11, 25, 26].map((offset) => ranges.holds(offset))).toEqual([true, true, false, true, false]);
  await ranges.backfill({ from: 26, to: 40 }, events(26, 40));
  expect([ranges.firstContiguous([]), ranges.missing(1, [])]).toEqual([21, { from: 11, to: 20 }]);
  expect([ranges.missing(15, []), ranges.missing(21, [])]).toEqual([{ from: 15, to: 20 }, null]);
  await ranges.backfill({ from: 15, to: 20 }, events(15, 20));
  expect([ranges.firstContiguous([]), ranges.missing(1, [])]).toEqual([15, { from: 11, to: 14 }]);
  await ranges.close();
  expect((await open(disk, 1)).ranges.missing(1, [])).toEqual({ from: 11, to: 14 });
});

test('a backfill and a new live range at the same time use different files', async () => {
  const disk = newDisk();
  const { ranges } = await open(disk, 10);
  await Promise.all([ranges.backfill({ from: 1, to: 9 }, events(1, 3)), ranges.begin(21)]);
  await ranges.append(events(21, 22));
  const texts = async (offset: number) =>
    (await ranges.read(offset, { limit: 3, bytesMax: 1000 })).map(({ json }) => json.toString());
  expect(await texts(1)).toEqual(['{"Offset":1}', '{"Offset":2}', '{"Offset":3}']);
  expect(await texts(21)).toEqual(['{"Offset":21}', '{"Offset":22}']);
});

test('backfilled events can be read only when they are durable', async () => {
  const disk = newDisk();
  const { ranges } = await open(disk, 1);
  await ranges.append(events(1, 3));
  await ranges.begin(6);
  disk.hang();
  const filled = ranges.backfill({ from: 4, to: 5 }, events(4, 5));
  expect([ranges.firstContiguous([]), ranges.holds(5), ranges.missing(1, [])]).toEqual([
    6,
    false,
    { from: 4, to: 5 },
  ]);
  disk.release();
  await filled;
  expect([ranges.firstContiguous([]), ranges.holds(5), ranges.missing(1, [])]).toEqual([1, true, null]);
});

test('trimming deletes whole ranges, and missing events can still be backfilled', async () => {
  const disk = newDisk();
  const { ranges } = await open(disk, 1);
  await ranges.append(events(1, 10));
  await ranges.begin(101);
  await ranges.append(events(101, 105));
  await ranges.trim(50);
  expect(ranges.holds(5)).toBe(false);
  const files = disk.paths().filter((path) => path.endsWith('.log'));
  expect(files).toHaveLength(1);
  await ranges.backfill({ from: 50, to: 100 }, events(50, 100));
  expect([ranges.firstContiguous([]), disk.paths().filter((path) => path.endsWith('.log')).length]).toEqual([
    50, 2,
  ]);
});

test('opening a log deletes the files of other logs', async () => {
  const disk = newDisk();
  const { ranges } = await open(disk, 1);
  await ranges.append(events(1, 10));
  await ranges.close();
  const other = await open(disk, 1, 'log-2');
  expect([other.ranges.last, other.seen]).toEqual([0, []]);
  await other.ranges.close();
  expect((await open(disk, 1)).ranges.last).toBe(0);
});

test('deleted segment files are reported as damage when the commit hint remains', async () => {
  const disk = newDisk();
  const { ranges } = await open(disk, 1);
  await ranges.append(events(1, 10));
  await ranges.close();
  for (const path of disk.paths()) if (path.endsWith('.log')) await disk.remove(path);
  const again = (await open(disk, 11)).ranges;
  expect(again.damage).toMatchObject([{ from: 1, to: 10 }]);
  expect([again.last, again.missing(1, [])]).toEqual([10, { from: 1, to: 10 }]);
  await again.backfill({ from: 1, to: 10 }, events(1, 10));
  expect(again.firstContiguous([])).toBe(1);
});

test('a process that is killed while it creates the log does not move the first offset', async () => {
  for (let step = 1; ; step++) {
    const disk = newDisk();
    let wasKilled = false;
    disk.onOperation = ({ number }) => {
      if (number !== step) return;
      wasKilled = true;
      disk.killProcess();
    };
    await Promise.race([open(disk, 1), new Promise((resolve) => setImmediate(resolve))]);
    if (!wasKilled) break;
    disk.onOperation = null;
    const { ranges } = await open(disk, 1);
    await ranges.append(events(1, 2));
    const page = await ranges.read(1, { limit: 2, bytesMax: 1000 });
    const texts = page.map(({ json }) => json.toString());
    expect(texts, `step ${step}`).toEqual(['{"Offset":1}', '{"Offset":2}']);
  }
});

const jobs: Readonly<Record<string, (disk: SimDisk, ranges: LogRanges) => Promise<unknown>>> = {
  'trimming a whole range': (_disk, ranges) => ranges.trim(460),
  'setting damage aside': async (disk, ranges) => {
    disk.flipBit(disk.paths().filter((path) => path.endsWith('.log'))[0]!, 3000);
    await ranges.verify();
    expect(ranges.damage).toHaveLength(1);
  },
  backfilling: (_disk, ranges) => ranges.backfill({ from: 401, to: 449 }, events(401, 449)),
  'skipping offsets': (_disk, ranges) => ranges.skip(500),
  'deleting the log': (_disk, ranges) => ranges.destroy(),
  'deleting files of another log': async (disk, ranges) => {
    await ranges.close();
    await open(disk, 1, 'log-2');
  },
};

test.each(Object.entries(jobs))('a disk error while %s is a named error', async (_what, job) => {
  let refused = 0;
  for (let step = 1; ; step++) {
    const disk = newDisk();
    const { ranges } = await open(disk, 1);
    for (let at = 1; at <= 400; at += 10) await ranges.append(events(at, at + 9));
    await ranges.begin(450);
    await ranges.append(events(450, 460));
    const start = disk.operations;
    let reported = false;
    disk.onOperation = ({ number, name }) => {
      if (number !== start + step) return;
      reported = true;
      disk.injectedErrors.push({ name, code: 'EIO' });
    };
    const error: unknown = await job(disk, ranges).catch((reason: unknown) => reason);
    if (!reported) break;
    if (error === undefined) continue;
    refused += 1;
    const codes = ['CANNOT_WRITE', 'DISK_DAMAGED'];
    const isNamed = error instanceof ExpectedError && codes.includes(error.code);
    expect(isNamed, `step ${step}: ${String(error)}`).toBe(true);
  }
  expect(refused).toBeGreaterThan(0);
});
