import { expect, test } from 'vitest';
import type { EventStreamRequest } from '../../../../agent/link/servers/event-feed.ts';
import { GossipServers } from '../../../../agent/link/servers/gossip-servers.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import type { StreamRecord } from '../../../../proto/schema/event.ts';
import { followRecords } from '../../../event-records.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { eventAt, FakeServers } from '../../fake-servers.ts';

const filter = {
  kinds: [],
  nodes: [],
  services: [],
  checks: [],
  statuses: [],
  tags: [],
  labels: [],
  expression: '',
};

function setUp() {
  const clock = new VirtualClock();
  const servers = new FakeServers();
  const link = new GossipServers({
    clock,
    random: new SeededRandom('feed'),
    connect: (address) => servers.connect(address),
    servers: () => servers.known('s1', 's2', 's3'),
    savedServers: () => [],
  }).link;
  return { clock, servers, link };
}

/** Reads in the background and adds to `seen`. */
function listen(rpc: Rpc, clock: VirtualClock, request: Partial<EventStreamRequest> = {}) {
  const seen: StreamRecord[] = [];
  const abort = new AbortController();
  const done = (async () => {
    const feed = followRecords(
      rpc,
      { after: 0, logId: '', filter, ...request },
      { clock, signal: abort.signal },
    );
    for await (const record of feed) seen.push(record);
  })();
  return { seen, abort, done };
}

const offsets = (records: readonly StreamRecord[]) =>
  records.map((record) => 'Offset' in record && record.Offset);

test('each event is read once and in order while servers fail', async () => {
  const { clock, servers, link } = setUp();
  const listener = listen(link, clock);
  for (let round = 0; round < 12; round++) {
    servers.append(10);
    await clock.settleFor(5);
    const used = link.status().used!.name;
    servers.kill(used);
    servers.append(10);
    await clock.settleFor(3_000);
    servers.down.delete(used);
  }
  await clock.settleFor(20_000);
  expect(offsets(listener.seen)).toEqual(Array.from({ length: 240 }, (_, n) => n + 1));
  listener.abort.abort();
  await listener.done;
});

test('a request for new events misses none when the server fails before the first event', async () => {
  const { clock, servers, link } = setUp();
  servers.append(5);
  const listener = listen(link, clock, { after: null });
  await clock.settleFor(5);
  servers.kill(link.status().used!.name);
  servers.append(2);
  await clock.settleFor(5_000);
  expect(offsets(listener.seen)).toEqual([6, 7]);
  listener.abort.abort();
});

test('the stream waits while no server is available, and continues with the next one', async () => {
  const { clock, servers, link } = setUp();
  servers.append(1);
  const listener = listen(link, clock);
  await clock.settleFor(5);
  for (const name of ['s1', 's2', 's3']) servers.kill(name);
  await clock.settleFor(60_000);
  servers.append(1);
  servers.down.clear();
  await clock.settleFor(20_000);
  expect(offsets(listener.seen)).toEqual([1, 2]);
  listener.abort.abort();
});

test('a stream that cannot start throws', async () => {
  const { clock, servers, link } = setUp();
  for (const name of ['s1', 's2', 's3']) servers.down.add(name);
  await expect(listen(link, clock).done).rejects.toMatchObject({ code: 'NO_SERVERS' });
});

test('a new event log with another id ends the stream with an error', async () => {
  const { clock, link } = setUp();
  await expect(listen(link, clock, { after: null, logId: 'another' }).done).rejects.toMatchObject({
    code: 'OFFSET_TRIMMED',
  });
});

test('an error record ends the stream', async () => {
  const { clock, servers, link } = setUp();
  servers.log.push(eventAt(1), { Error: { Code: 'OFFSET_TRIMMED', Message: 'gone' } }, eventAt(2));
  const listener = listen(link, clock);
  await listener.done;
  expect(listener.seen).toHaveLength(2);
});
