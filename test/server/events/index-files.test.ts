import { expect, test, vi } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import { EventIndex } from '../../../server/events/event-index.ts';
import { EventLog } from '../../../server/events/event-log.ts';
import { IndexFiles } from '../../../server/events/index-files.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { SimDisk } from '../../sim/machine/disk.ts';
import { SeededRandom } from '../../sim/machine/random.ts';
import { timeOf } from './synthetic-log.ts';

/** The offsets cross the border between two blocks of the index. */
const [first, last] = [4_001, 4_200];
const kinds = [
  'check.changed',
  'service.registered',
  'leader.elected',
  'alert.opened',
  'service.deregistered',
];

function eventAt(Offset: number, host: string): HealthEvent {
  const Kind = kinds[Offset % kinds.length] as HealthEvent['Kind'];
  const Evidence = { LeaderlessSince: timeOf(Offset - 20), Services: ['shop'] };
  const names = { Node: `${host}-${Offset % 7}`, Service: 's', ServiceName: `service-${Offset % 3}` };
  const Scope = Offset % 2 === 0 ? { Scope: { Tags: ['a'] } } : {};
  return {
    ...draftEvent({ Kind }),
    ...names,
    ...Scope,
    Schema: 1,
    Offset,
    Time: timeOf(Offset),
    Evidence,
  } as never;
}

async function start(disk: SimDisk, position = { first, last }) {
  const own = disk.ofProcess();
  const log = await EventLog.open(
    own,
    '/events',
    { logId: 'log', gaps: [], ...position },
    { segmentBytes: 16_384 },
  );
  const index = new EventIndex(log, { nowMs: () => 0 }, undefined, new IndexFiles(own, '/events', log));
  const [clock, reads] = [new VirtualClock(), vi.spyOn(log, 'read')];
  void index.follow(clock, log, new AbortController().signal);
  /** Returns the offset from which events had to be parsed. */
  const load = async () => {
    await index.catchUp();
    return reads.mock.calls[0]![0] + 1;
  };
  return { log, index, load, runInBackground: () => clock.settleFor(30_000) };
}

async function filled(host = 'web', disk = new SimDisk({ random: new SeededRandom('index') })) {
  const server = await start(disk, { first, last: first - 1 });
  for (let offset = first; offset <= last; offset++) {
    server.log.append([eventAt(offset, host)]);
    await server.log.flushed();
  }
  return { disk, ...server };
}

function contentOf({ columns, leaderLosses }: EventIndex) {
  const events = [...columns.upTo(Infinity)];
  return {
    events,
    leaderLosses,
    ofNode: [...columns.ofNode('web-1')],
    services: events.map(({ Node, Offset }) => columns.hosts.servicesAt(Node, Offset, [])),
    times: columns.blocksAfter(0).map(({ fromWallMs, toWallMs }) => [fromWallMs, toWallMs]),
    written: [0, 1].map((more) => columns.mayBeWrittenSince(first, Date.parse(timeOf(4_095 + more)))),
    lastLargerOffset: columns.lastLargerOffset,
  };
}

/** The index as it results from parsing all events. */
async function expectComplete(index: EventIndex, log: EventLog): Promise<void> {
  const parsed = new EventIndex(log, { nowMs: () => 0 });
  await parsed.catchUp();
  expect(contentOf(index)).toEqual(contentOf(parsed));
}

const indexFiles = (disk: SimDisk) => disk.paths().filter((path) => path.includes('/index-'));

test('a start parses only the open segment, and gets the same index', async () => {
  const { disk, runInBackground } = await filled();
  await runInBackground();
  disk.killProcess();
  const { log, index, load } = await start(disk);
  expect(log.closedSegments.length).toBeGreaterThan(2);
  expect(await load()).toBe(log.closedSegments.at(-1)!.last + 1);
  expect(index.leaderLosses).toHaveLength(40);
  await expectComplete(index, log);
});

test.for<[string, (disk: SimDisk, path: string) => unknown]>([
  ['missing', (disk, path) => disk.remove(path)],
  ['damaged', (disk, path) => disk.flipBit(path, 100)],
  ['cut off', async (disk, path) => (await disk.open(path)).truncate(2)],
  [
    'made from other events at the same offsets',
    async (disk, path) => {
      const other = await filled('mal');
      await other.runInBackground();
      disk.overwrite(path, 0, other.disk.content(indexFiles(other.disk).sort()[1]!)!);
    },
  ],
])('a file that is %s is made again', async ([, spoil]) => {
  const { disk, runInBackground } = await filled();
  await runInBackground();
  await spoil(disk, indexFiles(disk).sort()[1]!);
  disk.killProcess();
  const second = await start(disk);
  expect(await second.load()).toBe(second.log.closedSegments[1]!.first);
  await expectComplete(second.index, second.log);
  await second.runInBackground();
  disk.killProcess();
  expect(await (await start(disk)).load()).toBe(second.log.closedSegments.at(-1)!.last + 1);
});

test.for(['all', 'some', 'torn'] as const)('a power cut (%s) at any step loses nothing', async (kind) => {
  const image = (await filled()).disk;
  for (let [step, hasCrashed] = [1, true]; hasCrashed; step += 1) {
    const disk = new SimDisk({ random: new SeededRandom(`${step}`) });
    disk.copyFrom(image);
    const { runInBackground } = await start(disk);
    let steps = 0;
    hasCrashed = false;
    disk.onOperation = ({ path }) => {
      if (!path.includes('/index-') || ++steps !== step) return;
      hasCrashed = true;
      disk.crash(kind);
    };
    await runInBackground();
    disk.onOperation = null;
    const { index, log, load } = await start(disk);
    await load();
    expect([log.first, log.last]).toEqual([first, last]);
    await expectComplete(index, log);
  }
});

test('trimmed events are not listed, and their files are deleted', async () => {
  const { disk, log, runInBackground } = await filled();
  await runInBackground();
  const kept = log.closedSegments[1]!.first + 3;
  await log.trim(kept);
  await runInBackground();
  expect(indexFiles(disk)).toHaveLength(log.closedSegments.length);
  disk.killProcess();
  const second = await start(disk, { first: kept, last });
  await second.load();
  await expectComplete(second.index, second.log);
});

test('a damaged segment is still found after a start, although its index is stored', async () => {
  const { disk, runInBackground } = await filled();
  await runInBackground();
  disk.killProcess();
  disk.flipBit(
    disk
      .paths()
      .filter((path) => path.endsWith('.log'))
      .sort()[1]!,
    3_000,
  );
  const second = await start(disk);
  await second.runInBackground();
  expect(second.log.missing).not.toBeNull();
  expect(second.index.columns.first).toBe(second.log.first);
});

test('a request waits while a damaged segment is set aside, and gets the events after it', async () => {
  const { disk, log, index } = await filled();
  await index.catchUp();
  const segments = disk.paths().filter((path) => path.endsWith('.log'));
  disk.flipBit(segments.sort()[1]!, 3_000);
  const verifying = log.verify();
  for (let turns = 0; log.first <= last && turns < 100_000; turns++) await Promise.resolve();
  expect(log.first).toBe(last + 1);
  await index.catchUp();
  const seen = [...index.columns.upTo(Infinity)].length;
  await verifying;
  expect(seen).toBeGreaterThan(0);
  expect(seen).toBe(last + 1 - log.first);
});

test('a request gets the whole index also if the background work is stopped', async () => {
  const { index } = await start((await filled()).disk);
  const stopped = new AbortController();
  const background = index.catchUp(stopped.signal);
  stopped.abort();
  await Promise.all([background, index.catchUp()]);
  expect(index.last).toBe(last);
});
