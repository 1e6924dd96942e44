import { expect, onTestFinished, test } from 'vitest';
import { EventFanOut } from '../../../../../agent/api/http/events/event-fan-out.ts';
import type { EventSink } from '../../../../../agent/api/http/events/event-sinks.ts';
import { EventSubscriber } from '../../../../../agent/api/http/events/event-subscriber.ts';
import { GossipServers } from '../../../../../agent/link/servers/gossip-servers.ts';
import { everyEvent } from '../../../../../proto/filter/event-filter.ts';
import type { PageOrMessage } from '../../../../../proto/rpc/event-page.ts';
import type { EventFilter } from '../../../../../proto/rpc/rpc.ts';
import type { StreamRecord } from '../../../../../proto/schema/event.ts';
import { keepaliveMs } from '../../../../../proto/schema/stream-position.ts';
import { recordsOf } from '../../../../event-records.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { FakeServers } from '../../../fake-servers.ts';

/** A client that can stop reading. */
class FakeSink implements EventSink {
  readonly records: StreamRecord[] = [];
  batches = 0;
  hasRoom = true;
  ended = false;
  #wake = () => {};

  write(item: PageOrMessage): boolean {
    if ('Lines' in item) this.batches += 1;
    this.records.push(...recordsOf(item));
    return this.hasRoom;
  }

  async drained(): Promise<void> {
    while (!this.hasRoom) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  readOn(): void {
    this.hasRoom = true;
    this.#wake();
  }

  end(): void {
    this.ended = true;
  }

  get offsets(): number[] {
    return this.records.flatMap((record) => ('Offset' in record ? [record.Offset] : []));
  }
}

function setUp() {
  const clock = new VirtualClock();
  const servers = new FakeServers();
  const rpc = new GossipServers({
    clock,
    random: new SeededRandom('hub'),
    connect: (address) => servers.connect(address),
    servers: () => servers.known('s1', 's2'),
    savedServers: () => [],
  }).link;
  let streams = 0;
  const stream = rpc.stream.bind(rpc);
  rpc.stream = ((...args: Parameters<typeof stream>) => {
    streams += 1;
    return stream(...args);
  }) as typeof rpc.stream;
  const fanOut = new EventFanOut(rpc, clock);
  const aborts: AbortController[] = [];
  const abortAll = () => {
    for (const abort of aborts) abort.abort();
  };
  onTestFinished(abortAll);
  const subscribe = (after: number | null = null, filter: Partial<EventFilter> = {}) => {
    const sink = new FakeSink();
    const last = servers.log.length;
    const start = {
      request: { after, logId: '', filter: { ...everyEvent, ...filter } },
      position: after ?? last,
      lastOffset: last,
      logId: 'log-1',
    };
    const abort = new AbortController();
    aborts.push(abort);
    const subscriber = new EventSubscriber({ rpc, clock, fanOut }, sink, start, abort.signal);
    void subscriber.run();
    return { sink, subscriber };
  };
  const happen = async (count: number) => {
    servers.append(count);
    // `setImmediate` runs in real time, so records may arrive one turn later.
    for (let turn = 0; turn < 3; turn++) await clock.settleFor(5);
  };
  return { clock, servers, subscribe, happen, abortAll, streams: () => streams };
}

const upTo = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, n) => first + n);

test('a hundred subscribers share one feed, and a burst is one write for each', async () => {
  const { clock, subscribe, happen, streams } = setUp();
  await happen(5);
  const subscribers = Array.from({ length: 100 }, () => subscribe());
  await clock.settleFor(1);
  await happen(20);
  await happen(20);
  expect(subscribers.every(({ sink }) => sink.offsets.length === 40 && sink.batches <= 2)).toBe(true);
  expect(subscribers[99]!.sink.offsets).toEqual(upTo(6, 45));
  expect(streams()).toBe(1);
});

test('a subscriber with an old offset catches up and attaches, without loss or duplicates', async () => {
  const { clock, subscribe, happen, streams } = setUp();
  await happen(500);
  const first = subscribe();
  await clock.settleFor(1);
  const late = subscribe(100);
  await clock.settleFor(1);
  await happen(10);
  await happen(10);
  expect(late.sink.offsets).toEqual(upTo(101, 520));
  expect(first.sink.offsets).toEqual(upTo(501, 520));
  expect(streams()).toBe(2);
});

test('a subscriber with a full socket detaches, loses nothing and attaches again', async () => {
  const { clock, subscribe, happen } = setUp();
  const slow = subscribe();
  const quick = subscribe();
  await clock.settleFor(1);
  slow.sink.hasRoom = false;
  for (let n = 0; n < 50; n++) await happen(10);
  expect(quick.sink.offsets).toEqual(upTo(1, 500));
  // One batch was being sent when the socket filled up; later ones are not buffered.
  expect(slow.sink.offsets.length).toBeLessThanOrEqual(10);
  slow.sink.readOn();
  await clock.settleFor(100);
  await happen(10);
  expect(slow.sink.offsets).toEqual(upTo(1, 510));
});

test('subscribers lose nothing when servers fail', async () => {
  const { clock, servers, subscribe, happen } = setUp();
  const subscribers = [subscribe(), subscribe(0), subscribe(null, { checks: ['web'] })];
  await clock.settleFor(1);
  for (const name of ['s1', 's2', 's1', 's2']) {
    await happen(5);
    servers.kill(name);
    servers.append(5);
    servers.down.delete(name);
    await clock.settleFor(20_000);
    await happen(0);
  }
  for (const { sink } of subscribers) expect(sink.offsets).toEqual(upTo(1, 40));
});

test('a filtered subscriber gets its position within a second after 1,000 skipped events', async () => {
  const { clock, subscribe, happen } = setUp();
  const { sink, subscriber } = subscribe(null, { nodes: ['nobody'] });
  await clock.settleFor(1);
  await happen(999);
  await clock.settleFor(2_000);
  await happen(1_501);
  await clock.settleFor(1_000);
  expect(sink.offsets).toEqual([]);
  expect(sink.records).toEqual([{ Position: 0 }, { Position: 2_500 }]);
  expect(subscriber.position).toBe(2_500);
});

test('subscribers with equal and different filters each get their own events, from their own position', async () => {
  const { clock, subscribe, happen, streams } = setUp();
  await happen(2);
  const web = [subscribe(null, { checks: ['web'] }), subscribe(null, { checks: ['web'] })];
  const others = [subscribe(null, { checks: ['db'] }), subscribe(null, { expression: 'Offset == 5' })];
  await clock.settleFor(1);
  web[1]!.subscriber.onPosition(4);
  await happen(4);
  expect([...web, ...others].map(({ sink }) => sink.offsets)).toEqual([[3, 4, 5, 6], [5, 6], [], [5]]);
  expect(streams()).toBe(1);
});

test('a quiet subscriber gets its position, unless its socket is full', async () => {
  const { clock, subscribe } = setUp();
  const reading = subscribe(0);
  const full = subscribe(0);
  full.sink.hasRoom = false;
  await clock.settleFor(4 * keepaliveMs);
  expect(reading.sink.records.length).toBeGreaterThanOrEqual(3);
  expect(reading.sink.records.every((record) => 'Position' in record && record.Position === 0)).toBe(true);
  expect(full.sink.records).toEqual([]);
});

test('an error of the feed ends all subscribers with the reason', async () => {
  const { servers, subscribe, happen } = setUp();
  const subscribers = [subscribe(0), subscribe(0)];
  await happen(3);
  servers.log.push({ Error: { Code: 'OFFSET_TRIMMED', Message: 'the log was replaced' } });
  servers.wake();
  await happen(0);
  for (const { sink } of subscribers) {
    expect(sink.offsets).toEqual([1, 2, 3]);
    expect([sink.ended, sink.records.at(-1)]).toMatchObject([true, { Error: { Code: 'OFFSET_TRIMMED' } }]);
  }
});

test('a subscriber that is stopped gets a STOPPING record', async () => {
  const { clock, subscribe, happen, abortAll } = setUp();
  const { sink } = subscribe();
  await happen(1);
  abortAll();
  await clock.settleFor(1);
  expect([sink.ended, sink.records.at(-1)]).toMatchObject([true, { Error: { Code: 'STOPPING' } }]);
});

test('a gap before the position of a subscriber is not sent again', async () => {
  const { happen, subscribe } = setUp();
  await happen(5);
  const { subscriber, sink } = subscribe(5);
  const gap = (From: number, To: number) => ({ Gap: { From, To, Reason: 'restored' } });
  for (const each of [gap(2, 4), gap(6, 8), gap(6, 8)]) subscriber.receive(each);
  expect(sink.records).toEqual([gap(6, 8)]);
});
