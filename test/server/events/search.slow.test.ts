import { expect, test } from 'vitest';
import { fullAccess } from '../../../proto/acl/access.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import type { EventFilter, EventSearch } from '../../../proto/rpc/rpc.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { EventIndex } from '../../../server/events/event-index.ts';
import { searchEvents } from '../../../server/events/search.ts';
import { emptyState } from '../../../server/state/fsm/state.ts';
import { realClock } from '../../agent/api/http/real-clock.ts';
import { syntheticLog, timeOf } from './synthetic-log.ts';

/** A search ends after a second of computing, which a busy machine must not cause here. */
const clock = { ...realClock, nowMs: () => 0 };
const state = emptyState('log');

async function indexed(last: number, fieldsOf: (offset: number) => Partial<HealthEvent>) {
  const log = syntheticLog(last, fieldsOf);
  const index = new EventIndex(log, clock);
  await index.catchUp();
  log.eventsRead = 0;
  const search = async (filter: Partial<EventFilter>, more: Partial<EventSearch> = {}) => {
    const query = {
      filter: { ...everyEvent, ...filter },
      text: '',
      after: 0,
      before: null,
      limit: 10,
      ...more,
    };
    const found = await searchEvents({ index, clock, state: () => state }, query, fullAccess);
    return { ...found, offsets: found.events.map(({ event }) => event.Offset) };
  };
  return { log, search };
}

test('a failure is found behind 120,000 newer events, without reading them', async () => {
  const { log, search } = await indexed(120_007, (offset) => ({
    Node: `web-${offset % 100}`,
    ...(offset === 7 && { Kind: 'node.failed' }),
  }));
  for (const nodes of [['web-7'], []])
    expect(await search({ nodes, kinds: ['node.failed'] })).toMatchObject({
      offsets: [7],
      before: 0,
      since: '',
    });
  expect(log.eventsRead).toBeLessThan(10);
  log.first = 50;
  expect(await search({ nodes: ['web-7'], kinds: ['node.failed'] })).toMatchObject({
    offsets: [],
    since: timeOf(50),
  });
});

test('a search by time finds events from before the clock was set back, without reading all events', async () => {
  const { log, search } = await indexed(30_000, (offset) => ({
    Time: timeOf([7, 29_999].includes(offset) ? 100 : 1),
  }));
  expect(await search({}, { sinceWallMs: Date.parse(timeOf(100)) })).toMatchObject({
    offsets: [29_999, 7],
    before: 0,
  });
  expect(log.eventsRead).toBeLessThan(10_000);
});

test('a search that computes for too long ends, and says where to continue', async () => {
  const index = new EventIndex(
    syntheticLog(100, () => ({})),
    clock,
  );
  await index.catchUp();
  let nowMs = 0;
  const slowClock = { ...clock, nowMs: () => (nowMs += 100) };
  const search = { filter: everyEvent, text: 'nothing', after: 0, before: null, limit: 10 };
  const found = await searchEvents({ index, clock: slowClock, state: () => state }, search, fullAccess);
  expect(found).toMatchObject({ events: [], before: 91, since: timeOf(91) });
});

test.each([[{ nodes: ['web-1'] }], [{ services: ['shop-1'] }], [{ expression: 'Node == "web-1"' }]])(
  'the pages of %j have each event once, newest first',
  async (filter) => {
    const { search } = await indexed(9_000, (at) => ({ Node: `web-${at % 30}`, Service: `shop-${at % 30}` }));
    const offsets: number[] = [];
    let before: number | null = null;
    do {
      const found = await search(filter, { before, after: 31, limit: 70 });
      offsets.push(...found.offsets);
      before = found.before;
    } while (before !== 0);
    expect(offsets).toEqual(Array.from({ length: 298 }, (_, at) => 8_971 - at * 30));
  },
);

test('a search for words examines a limited number of events, and says where to continue', async () => {
  const { search } = await indexed(15_000, (offset) => ({
    Output: offset === 3 ? 'Disk (sda) is FULL' : 'ok',
  }));
  const text = 'full (SDA)';
  expect(await search({}, { text })).toMatchObject({ offsets: [], before: 5_001, since: timeOf(5_001) });
  expect(await search({}, { text, before: 5_001 })).toMatchObject({ offsets: [3], before: 0 });
});

test('events that were appended since the last search are found', async () => {
  const { log, search } = await indexed(5, () => ({ Node: 'web-1' }));
  log.last = 7;
  expect(await search({ nodes: ['web-1'] }, { after: 5 })).toMatchObject({ offsets: [7, 6], offset: 7 });
});

test('a timeline has each event once, in the order of observation, from either end and across blocks', async () => {
  // Every 1,000th event happened long before it was written.
  const observed = (offset: number) => (offset % 1_000 === 0 ? offset / 10 : offset);
  const { search } = await indexed(10_000, (offset) => ({
    Node: 'web',
    ObservedAt: timeOf(observed(offset)),
  }));
  const period = { sinceWallMs: Date.parse(timeOf(150)), untilWallMs: Date.parse(timeOf(5_000)), limit: 700 };
  const expected = Array.from({ length: 10_000 }, (_, at) => at + 1)
    .filter((offset) => observed(offset) >= 150 && observed(offset) < 5_000)
    .sort((a, b) => observed(a) - observed(b) || a - b);
  for (const nodes of [[], ['web']])
    for (const timeline of ['oldest', 'newest'] as const) {
      const offsets: number[] = [];
      for (let before: number | null = null; before !== 0;) {
        const found: { offsets: number[]; before: number } = await search(
          { nodes },
          { ...period, timeline, before },
        );
        offsets.push(...found.offsets);
        before = found.before;
      }
      expect(timeline === 'oldest' ? offsets : offsets.reverse()).toEqual(expected);
    }
});

test("a service's timeline has the silences and plans of its hosts", async () => {
  const events: Partial<HealthEvent>[] = [
    { Kind: 'service.registered', Service: 'shop', ServiceName: 'shop' },
    { Kind: 'silence.changed' },
    { Kind: 'maintenance.planned' },
    { Kind: 'silence.changed', Node: 'db' },
    { Kind: 'silence.changed', Service: 'shop-db', ServiceName: 'shop-db' },
  ];
  const empty = { Node: 'web', Service: '', ServiceName: '', Check: '' };
  const { search } = await indexed(5, (offset) => ({ ...empty, ...events[offset - 1] }));
  expect((await search({ services: ['shop'] }, { timeline: 'oldest' })).offsets).toEqual([1, 2, 3]);
});

test("a service's timeline has the events of a host only while it ran there, and a shown line is found", async () => {
  const billing = { Service: 'billing-1', ServiceName: 'billing' };
  const failure = { Kind: 'node.failed', From: 'alive', To: 'failed' } as const;
  const events: Partial<HealthEvent>[] = [
    failure,
    { Kind: 'service.registered', ...billing },
    failure,
    { ...failure, Node: 'db' },
    { Kind: 'check.changed', ...billing, Check: 'http', From: 'passing', To: 'critical' },
    { Kind: 'service.deregistered', ...billing },
    failure,
  ];
  const { search } = await indexed(7, (offset) => ({
    Node: 'web',
    Service: '',
    ServiceName: '',
    Check: '',
    From: '',
    To: '',
    ...events[offset - 1],
  }));
  const found = async (filter: Partial<EventFilter>, text = '') =>
    (await search(filter, { timeline: 'oldest', text })).offsets;
  expect(await found({ services: ['billing'] })).toEqual([2, 3, 5, 6]);
  expect((await search({ services: ['billing'] })).offsets).toEqual([6, 5, 2]);
  expect(await found({}, 'billing failed')).toEqual([3]);
  expect(await found({}, 'billing critical')).toEqual([5]);
  expect(await found({}, 'web: http went from passing to critical.')).toEqual([5]);
});
