import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeEach, expect, test, vi } from 'vitest';
import { StoredEvent } from '../../../proto/rpc/event-page.ts';
import { wakesAtOnceMax } from '../../../proto/runtime/slices/wake-queue.ts';
import type { HealthEvent, StreamRecord } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import { diskReadsMax, pagesHeldMax } from '../../../server/events/disk-pages.ts';
import { EventLog } from '../../../server/events/event-log.ts';
import { type SubscriptionRequest, subscribe } from '../../../server/events/subscription.ts';
import { recordsOf } from '../../event-records.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { SimDisk } from '../../sim/machine/disk.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

let clock: VirtualClock;
let log: EventLog;
let firstKept: number;
let leaderLast: number | null;
let elsewhere: HealthEvent[];

beforeEach(async () => {
  clock = new VirtualClock();
  log = await openLog(0);
  firstKept = 1;
  leaderLast = null;
  elsewhere = [];
});

function openLog(last: number): Promise<EventLog> {
  const disk = new SimDisk({ random: new SeededRandom('subscription') });
  return EventLog.open(disk, '/events', { logId: 'log-1', first: 1, last, gaps: [] });
}

function event(offset: number): HealthEvent {
  const draft = draftEvent({ Kind: 'check.changed', Node: `web-${offset % 2}` });
  return { Schema: 1, Offset: offset, Time: '2026-11-22T03:12:00.000Z', ...draft };
}

function append(from: number, to: number): void {
  const events: HealthEvent[] = [];
  for (let offset = from; offset <= to; offset++) events.push(event(offset));
  log.append(events);
}

const all = (stored: StoredEvent) => stored;

class Reader {
  readonly abort = new AbortController();
  readonly records: StreamRecord[] = [];
  failure: unknown = null;
  readonly done: Promise<void>;

  constructor({
    matches = () => true,
    ...request
  }: Partial<SubscriptionRequest> & { matches?(event: HealthEvent): boolean }) {
    const select = (stored: StoredEvent) => (matches(stored.event) ? stored : null);
    this.done = this.#run({ after: null, logId: '', select, ...request });
  }

  async #run(request: SubscriptionRequest): Promise<void> {
    const ports = {
      source: log,
      clock,
      firstRetained: () => firstKept,
      leaderLast: async () => (leaderLast === null ? null : { last: leaderLast, rewindTo: null }),
      async *fetchFromPeers(after: number) {
        for (const one of elsewhere) if (one.Offset > after) yield [StoredEvent.from(one)];
      },
    };
    try {
      for await (const item of subscribe(ports, request, this.abort.signal)) {
        this.records.push(...recordsOf(item));
      }
    } catch (error) {
      this.failure = error;
    }
  }

  /** Everything received since the last call. Events are returned as their offsets. */
  async received(durationMs = 0): Promise<unknown[]> {
    await clock.settleFor(durationMs);
    return this.records.splice(0).map((record) => ('Offset' in record ? record.Offset : record));
  }
}

test('a subscriber gets each event once and in order', async () => {
  append(1, 3);
  const reader = new Reader({ after: 1 });
  expect(await reader.received()).toEqual([2, 3]);
  append(4, 5);
  append(6, 6);
  expect(await reader.received()).toEqual([4, 5, 6]);
});

test('a subscription from now first returns the position', async () => {
  append(1, 3);
  const reader = new Reader({ after: null });
  expect(await reader.received()).toEqual([{ Position: 3 }]);
  append(4, 4);
  expect(await reader.received()).toEqual([4]);
});

test('a quiet stream sends its position every 15 s', async () => {
  append(1, 2);
  const reader = new Reader({ after: 2 });
  expect(await reader.received(14_999)).toEqual([]);
  expect(await reader.received(15_002)).toEqual([{ Position: 2 }, { Position: 2 }]);
});

test('a filtered subscriber gets its position after every thousand skipped events', async () => {
  append(1, 2_500);
  const reader = new Reader({ after: 0, matches: (one) => one.Offset % 1_200 === 0 });
  expect(await reader.received()).toEqual([{ Position: 1_000 }, 1_200, { Position: 2_200 }, 2_400]);
  expect(await reader.received(15_000)).toEqual([{ Position: 2_500 }]);
});

test('a subscriber without matching events gets its position on a busy log', async () => {
  const reader = new Reader({ after: 0, matches: () => false });
  for (let offset = 1; offset <= 40; offset++) {
    append(offset, offset);
    await clock.settleFor(1_000);
  }
  expect(await reader.received()).toEqual([{ Position: 15 }, { Position: 30 }]);
});

function readerOfNode(node: string) {
  const examined: number[] = [];
  const matches = ({ Offset, Node }: HealthEvent) => examined.push(Offset) > 0 && Node === node;
  return { examined, reader: new Reader({ after: 0, keys: { field: 'node', names: [node] }, matches }) };
}

test('a waiting subscriber examines only the events that have its keys', async () => {
  const [odd, nobody] = [readerOfNode('web-1'), readerOfNode('nobody')];
  for (let offset = 1; offset <= 6; offset++) {
    await clock.settleFor(1);
    append(offset, offset);
  }
  expect([await odd.reader.received(), odd.examined, nobody.examined]).toEqual([[1, 3, 5], [1, 3, 5], []]);
  expect(await nobody.reader.received(15_000)).toEqual([{ Position: 6 }]);
});

test('a subscriber that has slept through events hears of a gap, and of its position after a thousand', async () => {
  const { reader } = readerOfNode('nobody');
  await clock.settleFor(1);
  append(1, 5);
  log.skip({ from: 6, to: 9, reason: 'restored' });
  append(10, 11);
  expect(await reader.received()).toEqual([{ Gap: { From: 6, To: 9, Reason: 'restored' } }]);
  append(12, 2_000);
  expect(await reader.received()).toEqual([{ Position: 1_009 }]);
});

test('trimmed events are reported as a gap', async () => {
  append(1, 10);
  firstKept = 6;
  await log.trim(6);
  const reader = new Reader({ after: 2 });
  const received = await reader.received();
  expect(received[0]).toMatchObject({ Gap: { From: 3, To: 5 } });
  expect(received.slice(1)).toEqual([6, 7, 8, 9, 10]);
});

test('an offset beyond the leader’s last is rejected; a server that is behind waits', async () => {
  append(1, 3);
  leaderLast = 5;
  const ahead = new Reader({ after: 5 });
  const beyond = new Reader({ after: 6 });
  expect(await ahead.received(5_000)).toEqual([]);
  expect(beyond.failure).toMatchObject({ code: 'OFFSET_FUTURE', data: { last: 5 } });
  append(4, 6);
  expect(await ahead.received()).toEqual([6]);
});

test('a subscriber that is ahead waits while there is no leader', async () => {
  const reader = new Reader({ after: 4 });
  await clock.settleFor(60_000);
  expect(reader.failure).toBeNull();
  append(1, 5);
  expect(await reader.received(1_000)).toEqual([5]);
});

test('an offset of another log is rejected', async () => {
  const reader = new Reader({ after: 4, logId: 'log-0' });
  await reader.done;
  expect(reader.failure).toMatchObject({ code: 'OFFSET_TRIMMED' });
});

test('missing events are read from another server', async () => {
  log = await openLog(4);
  append(5, 6);
  elsewhere = [1, 2, 3, 4, 5].map(event);
  const reader = new Reader({ after: 1 });
  expect(await reader.received()).toEqual([2, 3, 4, 5, 6]);
});

test('a server without the events is asked again after a delay', async () => {
  log = await openLog(4);
  append(5, 6);
  const reader = new Reader({ after: 1 });
  expect(await reader.received(500)).toEqual([]);
  elsewhere = [2, 3, 4].map(event);
  expect(await reader.received(1_000)).toEqual([2, 3, 4, 5, 6]);
});

test('a closed subscription leaves no listeners and timers', async () => {
  const reader = new Reader({ after: 0 });
  await clock.settleFor(1);
  reader.abort.abort();
  await reader.done;
  append(1, 1);
  expect(reader.records).toEqual([]);
});

test('a gap is reported also when the position is inside it', async () => {
  append(1, 3);
  const [behind, within] = [new Reader({ after: 2 }), new Reader({ after: 7 })];
  expect(await behind.received()).toEqual([3]);
  log.skip({ from: 4, to: 9, reason: 'restored' });
  append(10, 11);
  expect(await behind.received()).toEqual([{ Gap: { From: 4, To: 9, Reason: 'restored' } }, 10, 11]);
  expect(await within.received(2_000)).toEqual([{ Gap: { From: 8, To: 9, Reason: 'restored' } }, 10, 11]);
});

test('a gap at the end of the log is reported at once', async () => {
  append(1, 3);
  const reader = new Reader({ after: 3 });
  await reader.received();
  log.skip({ from: 4, to: 4, reason: 'restored' });
  expect(await reader.received()).toEqual([{ Gap: { From: 4, To: 4, Reason: 'restored' } }]);
});

test('an unreadable event is retried with a delay', async () => {
  let asked = 0;
  const source = {
    logId: 'log-1',
    first: 1,
    last: 1,
    gapAt: () => undefined,
    holds: () => true,
    diskPages: log.diskPages,
    readRecent: () => undefined,
    read: async () => {
      asked += 1;
      if (asked > 100) throw new Error('too many reads');
      return [];
    },
    subscribers: log.subscribers,
  };
  const abort = new AbortController();
  const ports = {
    source,
    clock,
    firstRetained: () => 1,
    leaderLast: async () => null,
    async *fetchFromPeers() {},
  };
  const items = subscribe(ports, { after: 0, logId: '', select: all }, abort.signal);
  const next = items.next();
  await clock.settleFor(5_000);
  abort.abort();
  expect(await next).toEqual({ done: true, value: undefined });
  expect(asked).toBeGreaterThan(1);
});

test('slow filters run in separate turns', async () => {
  let runs = 0;
  const nowMs = clock.nowMs.bind(clock);
  vi.spyOn(clock, 'nowMs').mockImplementation(() => nowMs() + 100 * runs);
  const slow = Array.from({ length: 50 }, () => new Reader({ after: 0, matches: () => ++runs > 0 }));
  await nextTurn();
  append(1, 2);
  await nextTurn();
  expect(runs).toBeLessThanOrEqual(2);
  while (slow.some(({ records }) => records.length < 2)) {
    const before = runs;
    await nextTurn();
    expect(runs - before).toBeLessThanOrEqual(1);
  }
});

test('subscribers that stop reading retain a limited number of pages, and miss no event', async () => {
  // Each of these events is sent by itself.
  log.append([1, 2, 3].map((offset) => ({ ...event(offset), Output: 'x'.repeat(40_000) })));
  const stored = await log.read(0, { limit: 3, bytesMax: 200_000 });
  let [running, runningMax] = [0, 0];
  vi.spyOn(log, 'readRecent').mockReturnValue(undefined);
  const read = vi.spyOn(log, 'read').mockImplementation(async (after) => {
    runningMax = Math.max(runningMax, ++running);
    await nextTurn();
    running -= 1;
    return stored.slice(after);
  });
  const ports = {
    source: log,
    clock,
    firstRetained: () => 1,
    leaderLast: async () => null,
    async *fetchFromPeers() {},
  };
  const streams = Array.from({ length: pagesHeldMax + 1 }, () =>
    subscribe(ports, { after: 0, logId: '', select: all }, new AbortController().signal),
  );
  await Promise.all(streams.map((stream) => stream.next()));
  expect(runningMax).toBe(diskReadsMax);
  read.mockClear();
  for (const stream of [streams[1]!, streams[0]!])
    expect((await stream.next()).value).toMatchObject({ Offsets: [2] });
  expect(read).toHaveBeenCalledOnce();
});

test('an event wakes many subscribers over several turns, and none misses an event', async () => {
  const many = Array.from({ length: 3 * wakesAtOnceMax }, () => new Reader({ after: 0 }));
  await nextTurn();
  const turn = nextTurn();
  append(1, 1);
  await turn;
  expect(many.filter(({ records }) => records.length > 0).length).toBe(wakesAtOnceMax);
  append(2, 2);
  many.pop()!.abort.abort();
  for (let turns = 0; turns < 4; turns++) await nextTurn();
  expect(many.every(({ records }) => records.length === 2)).toBe(true);
});

test('events that are known not to match are not examined, and a gap among them is still reported', async () => {
  append(1, 2_000);
  log.skip({ from: 2_001, to: 2_010, reason: 'restored' });
  append(2_011, 3_000);
  const examined: number[] = [];
  const stops = [1_500, 2_001, 2_999, 3_001];
  const reader = new Reader({
    after: 0,
    matches: ({ Offset }) => examined.push(Offset) > 0,
    skip: (after) => stops.find((stop) => stop > after)! - 1,
  });
  await expect.poll(() => examined).toEqual([1_500, 2_999]);
  expect(reader.records.filter((record) => 'Gap' in record)).toEqual([
    { Gap: { From: 2_001, To: 2_010, Reason: 'restored' } },
  ]);
  reader.abort.abort();
});
