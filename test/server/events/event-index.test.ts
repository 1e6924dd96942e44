import { expect, test } from 'vitest';
import { runAtOnce } from '../../../proto/runtime/slices/scheduler.ts';
import { EventIndex } from '../../../server/events/event-index.ts';
import { IndexColumns } from '../../../server/events/index-columns.ts';
import { timelinesOf } from '../../../server/events/timelines.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { checkOf, FsmHarness, put, turned } from '../fsm-harness.ts';
import { logOf } from '../history-log.ts';
import { syntheticLog } from './synthetic-log.ts';

const clock = { nowMs: () => 0 };

function timeline({ columns }: EventIndex, node: string, check: string) {
  return runAtOnce(timelinesOf(columns, node, [check])).get(check);
}

/** A node whose check flaps; its events are 1 (joined), 2 (added) and one for each flap. */
function flapping(flaps: number): FsmHarness {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.journal('web-1', [put(1, checkOf('http'))]);
  flap(harness, 2, flaps);
  return harness;
}

function flap(harness: FsmHarness, from: number, count: number): void {
  for (let revision = from; revision < from + count; revision++) {
    harness.journal('web-1', [turned(revision, 'http', revision % 2 === 0 ? 'critical' : 'passing')]);
  }
}

test('the index reads each event only once', async () => {
  const harness = flapping(20);
  const log = logOf(harness);
  const index = new EventIndex(log, clock);
  await Promise.all([index.catchUp(), index.catchUp()]);
  expect(log.pagesRead).toBe(11);
  expect(timeline(index, 'web-1', 'http')!.offsets).toHaveLength(21);
  flap(harness, 22, 2);
  await index.catchUp();
  expect(log.pagesRead).toBe(12);
  expect(timeline(index, 'web-1', 'http')!.offsets.at(-1)).toBe(24);
});

test('after a trim the status before the first change is still known', async () => {
  const harness = flapping(6);
  const log = logOf(harness);
  const index = new EventIndex(log, clock);
  await index.catchUp();
  log.first = 6;
  await index.catchUp();
  expect(timeline(index, 'web-1', 'http')).toMatchObject({ before: 'critical', offsets: [6, 7, 8] });
});

test('a trim during indexing is not an error', async () => {
  const log = logOf(flapping(6));
  const { read } = log;
  log.read = async (after, limits) => {
    if (after === 2) log.first = 6;
    return read.call(log, after, limits);
  };
  const index = new EventIndex(log, clock);
  await index.catchUp();
  expect(timeline(index, 'web-1', 'http')!.offsets).toEqual([6, 7, 8]);
});

test('another log or backfilled events rebuild the index', async () => {
  const log = logOf(flapping(6), 5);
  const index = new EventIndex(log, clock);
  await index.catchUp();
  expect(timeline(index, 'web-1', 'http')!.offsets).toEqual([5, 6, 7, 8]);
  log.first = 1;
  await index.catchUp();
  expect(timeline(index, 'web-1', 'http')!.offsets).toHaveLength(7);
  const other = logOf(flapping(1));
  Object.assign(log, { logId: 'log-2', read: other.read });
  Object.defineProperty(log, 'last', { value: 3 });
  await index.catchUp();
  expect(timeline(index, 'web-1', 'http')!.offsets).toEqual([2, 3]);
});

test('the oldest events are removed when the index is full, and are not read again', async () => {
  const log = syntheticLog(20_000, () => ({ Node: 'web-1' }));
  const index = new EventIndex(log, clock, 8_192);
  await index.catchUp();
  await index.catchUp();
  const { offsets } = timeline(index, 'web-1', 'http')!;
  expect([index.columns.first, offsets[0], offsets.at(-1)]).toEqual([12_288, 12_288, 20_000]);
  expect(log.eventsRead).toBe(20_000);
});

test('the names of trimmed events are removed, and their numbers are used again', async () => {
  const log = syntheticLog(10_000, (offset) => ({ Node: `node-${offset}`, Check: `task-${offset}` }));
  const index = new EventIndex(log, clock);
  await index.catchUp();
  Object.assign(log, { first: 9_001, last: 12_000 });
  await index.catchUp();
  expect(index.columns.nameCount).toBe(2 * 3_000);
  expect(timeline(index, 'node-5', 'task-5')).toBeUndefined();
  const events = [...index.columns.upTo(12_000)];
  expect(events).toHaveLength(3_000);
  expect(events.filter(({ Offset, Node, Check }) => Node + Check !== `node-${Offset}task-${Offset}`)).toEqual(
    [],
  );
});

test('many new events are indexed at once, while they are still in memory', async () => {
  const log = syntheticLog(0, () => ({ Node: 'web-1' }));
  const [virtual, stopped, listeners] = [new VirtualClock(), new AbortController(), new Set<() => void>()];
  const onAppend = (listener: () => void) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const index = new EventIndex(log, clock);
  const following = index.follow(virtual, { onAppend, verify: async () => {} }, stopped.signal);
  await index.catchUp();
  const indexedAfter = async (last: number) => {
    log.last = last;
    for (const listener of listeners) listener();
    await virtual.settleFor(100);
    return log.eventsRead;
  };
  expect([await indexedAfter(999), await indexedAfter(1_000)]).toEqual([0, 1_000]);
  stopped.abort();
  await following;
});

test('the events of a node reach back across the gap of a restore', () => {
  const harness = flapping(1);
  const columns = new IndexColumns(1);
  const offsets = [71, 79, 17_991_854_268_943];
  for (const Offset of offsets) columns.add({ ...harness.events.at(-1)!, Offset });
  expect([...columns.ofNode('web-1')].map(({ Offset }) => Offset)).toEqual(offsets.toReversed());
});
