import net from 'node:net';
import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { StreamRecord } from '../../../../../proto/schema/event.ts';
import { member, startApi, type TestApi } from '../harness.ts';

interface Subscriber {
  readonly status: number;
  readonly headers: Headers;
  /** Everything that was received. */
  text(): string;
  records(): StreamRecord[];
  close(): void;
  ended: Promise<void>;
}

async function subscribe(
  api: TestApi,
  query: string,
  headers: Record<string, string> = {},
): Promise<Subscriber> {
  const abort = new AbortController();
  const answer = await fetch(api.url(`/v1/events/stream${query}`), { headers, signal: abort.signal });
  let received = '';
  const ended = (async () => {
    const decoder = new TextDecoder();
    for await (const chunk of answer.body!) received += decoder.decode(chunk, { stream: true });
  })().catch(() => {});
  return {
    status: answer.status,
    headers: answer.headers,
    text: () => received,
    records: () =>
      received
        .split('\n')
        .filter((line) => line.startsWith('{') || line.startsWith('data: '))
        .map((line) => JSON.parse(line.replace(/^data: /, ''))),
    close: () => abort.abort(),
    ended,
  };
}

const lines = { accept: 'application/x-ndjson' };
const offsets = (records: readonly StreamRecord[]) =>
  records.flatMap((one) => ('Offset' in one ? [one.Offset] : []));

test('server-sent events have ids, and new events follow the old ones', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 3);
  const subscriber = await subscribe(api, '?after=1');
  expect(subscriber.headers.get('content-type')).toBe('text/event-stream');
  expect(subscriber.headers.get('x-rollcall-log')).toBe('log-1');
  await expect.poll(() => offsets(subscriber.records())).toEqual([2, 3, 4]);
  api.server.flap('ext', 'passing');
  await expect.poll(() => offsets(subscriber.records())).toEqual([2, 3, 4, 5]);
  expect(subscriber.text()).toMatch(/\nid: 5\ndata: \{"Schema":1,"Offset":5,.*\}\n\n$/);
  subscriber.close();
});

test('JSON lines have one event each, in the schema of the log', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const subscriber = await subscribe(api, '?after=0', lines);
  expect(subscriber.headers.get('content-type')).toBe('application/x-ndjson');
  await expect.poll(() => subscriber.records()).toHaveLength(2);
  expect(subscriber.text().trim().split('\n')).toHaveLength(2);
  expect(subscriber.records()[1]).toMatchObject({
    Schema: 1,
    Offset: 2,
    Kind: 'check.added',
    Node: 'ext',
    Check: 'flap',
    To: 'critical',
    Evidence: null,
    Ref: 0,
  });
  subscriber.close();
});

test('a stream without an offset starts now and sends its position', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 3);
  const subscriber = await subscribe(api, '');
  await expect.poll(() => subscriber.text()).toContain('event: position\nid: 4\ndata: {"Position":4}');
  api.server.flap('ext', 'passing');
  await expect.poll(() => offsets(subscriber.records())).toEqual([5]);
  subscriber.close();
});

test('Last-Event-ID wins over after', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 3);
  const subscriber = await subscribe(api, '?after=0', { 'last-event-id': '3' });
  await expect.poll(() => offsets(subscriber.records())).toEqual([4]);
  subscriber.close();
});

test('a filtered stream has only matching events', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 2);
  api.server.join('web-1', '10.0.0.9');
  api.server.flap('other', 'critical');
  const subscriber = await subscribe(api, '?after=0&kind=node.*&filter=Node%20matches%20%22%5Eweb%22', lines);
  await expect.poll(() => subscriber.records()).toMatchObject([{ Kind: 'node.joined', Node: 'web-1' }]);
  subscriber.close();
});

test('trimmed events are a gap, except with after=0', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 9);
  api.server.firstKept = 6;
  const subscriber = await subscribe(api, '?after=2');
  await expect.poll(() => offsets(subscriber.records())).toEqual([6, 7, 8, 9, 10]);
  expect(subscriber.text()).toContain('event: gap\nid: 5\ndata: {"Gap":{"From":3,"To":5,');
  subscriber.close();
  const fromFirst = await subscribe(api, '?after=0', lines);
  await expect.poll(() => fromFirst.records().length).toBe(5);
  expect(offsets(fromFirst.records())).toEqual([6, 7, 8, 9, 10]);
  fromFirst.close();
});

test('a wrong request gets an error status, not a stream', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const cases: Array<[query: string, status: number, text: RegExp]> = [
    ['?after=-1', 400, /^Invalid after: "-1" is not an offset/],
    ['?after=x', 400, /^Invalid after: "x"/],
    ['?after=99999999999999999999', 400, /^Invalid after/],
    ['?after=99', 400, /after the last event/],
    ['?kind=node.exploded', 400, /is not an event kind/],
    ['?filter=Node%20%3D', 400, /^Failed to create boolean expression evaluator/],
    ['?log=another&after=1', 410, /this is log log-1, not another; its first available offset is 1/],
  ];
  for (const [query, status, text] of cases) {
    for (const path of ['/v1/events/stream', '/v1/events']) {
      const response = await api.request(path + query);
      expect([query, response.status]).toEqual([query, status]);
      expect(response.text).toMatch(text);
    }
  }
});

test('without servers a new stream is rejected, and an open one resumes later', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const subscriber = await subscribe(api, '?after=0', lines);
  await expect.poll(() => offsets(subscriber.records())).toEqual([1, 2]);
  api.server.fail(new ExpectedError('NO_SERVERS'));
  const late = await api.request('/v1/events/stream?after=0');
  expect([late.status, late.text]).toEqual([500, 'No known Consul servers']);
  api.server.fail(null);
  api.server.flap('ext', 'passing');
  await expect.poll(() => offsets(subscriber.records())).toEqual([1, 2, 3]);
  subscriber.close();
});

test('a restarted server that has not opened its event log is not taken for one with a new log', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 3);
  api.server.logId = '';
  for (const path of [
    '/v1/events/stream?after=3&log=log-1',
    '/v1/events?after=3&log=log-1',
    '/v1/events/stream',
  ]) {
    expect(await api.request(path)).toMatchObject({
      status: 500,
      text: 'this server is still waiting for the other servers',
    });
  }
});

test('an error of the log is the last record of the stream', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const subscriber = await subscribe(api, '?after=0');
  await expect.poll(() => offsets(subscriber.records())).toEqual([1, 2]);
  api.server.fail(new ExpectedError('OFFSET_TRIMMED', 'the log was replaced'));
  await subscriber.ended;
  expect(subscriber.text()).toContain(
    'event: error\ndata: {"Error":{"Code":"OFFSET_TRIMMED","Message":"the log was replaced"}}\n\n',
  );
});

test('when the agent stops, streams end with a STOPPING record', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const subscriber = await subscribe(api, '?after=0', lines);
  await expect.poll(() => subscriber.records()).toHaveLength(2);
  await api.http.stop();
  await subscriber.ended;
  expect(subscriber.records().at(-1)).toMatchObject({ Error: { Code: 'STOPPING' } });
});

test('a subscriber that never reads does not delay others, nor fill the memory', async () => {
  const api = await startApi();
  const socket = net.connect(api.http.address.port, '127.0.0.1');
  await new Promise((resolve) => socket.once('connect', resolve));
  socket.pause();
  socket.write('GET /v1/events/stream?after=0 HTTP/1.1\r\nHost: localhost\r\n\r\n');
  const output = 'x'.repeat(4_000);
  const read = { taken: 0 };
  const stream = api.server.stream;
  api.server.stream = ((method, params, options) => {
    const items = stream(method, params, options);
    return (async function* () {
      for await (const item of items) {
        read.taken += 1;
        yield { ...item, Output: output };
      }
    })();
  }) as typeof stream;
  api.server.flap('ext', 'critical', 3_000);
  const other = await subscribe(api, '?after=2990', lines);
  await expect.poll(() => offsets(other.records()).at(-1)).toBe(3_001);
  // The kernel buffers a few megabytes; the rest was not read from the log.
  expect(read.taken).toBeLessThan(2_500);
  other.close();
  socket.destroy();
});

test('a long poll returns a page and the offset for the next request', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 4);
  const response = await api.request('/v1/events?after=2&limit=2');
  expect(offsets(response.json() as StreamRecord[])).toEqual([3, 4]);
  expect([response.header('x-rollcall-offset'), response.header('x-rollcall-log')]).toEqual(['4', 'log-1']);
  const rest = await api.request('/v1/events?after=4');
  expect(offsets(rest.json() as StreamRecord[])).toEqual([5]);
  const nothing = await api.request('/v1/events?after=5');
  expect([nothing.text, nothing.header('x-rollcall-offset')]).toEqual(['[]', '5']);
  expect((await api.request('/v1/events')).header('x-rollcall-offset')).toBe('5');
  for (const wrong of ['after=-1', 'after=9', 'limit=0', 'wait=soon', 'kind=x', 'filter=x', 'cursor=']) {
    const rejected = await api.request(`/v1/events?${wrong}`);
    const logged = [rejected.status, rejected.header('x-rollcall-offset'), rejected.header('x-rollcall-log')];
    expect([wrong, ...logged]).toEqual([wrong, 400, '5', 'log-1']);
  }
});

test('a long poll with wait returns at the first event', async () => {
  const api = await startApi();
  const blocked = api.request('/v1/events?after=0&wait=1m');
  await expect.poll(() => api.server.lastOffset).toBe(0);
  api.server.join('web-1', '10.0.0.9');
  const response = await blocked;
  expect((response.json() as StreamRecord[])[0]).toMatchObject({ Offset: 1, Kind: 'node.joined' });
  const empty = await api.request('/v1/events?after=1&wait=30ms');
  expect([empty.status, empty.text]).toEqual([200, '[]']);
});

test('the offset advances although no event matches', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 20);
  const response = await api.request('/v1/events?after=0&node=nobody');
  expect([response.text, response.header('x-rollcall-offset')]).toEqual(['[]', '21']);
});

test('a long poll for trimmed events gets status 410 and the next available offset', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 9);
  api.server.firstKept = 6;
  const response = await api.request('/v1/events?after=2');
  expect([response.status, response.text]).toEqual([
    410,
    'event 3 is no longer stored; the next available event is 6',
  ]);
  expect([response.header('x-rollcall-offset'), response.header('x-rollcall-log')]).toEqual(['5', 'log-1']);
  expect(offsets((await api.request('/v1/events?after=0')).json() as StreamRecord[])[0]).toBe(6);
});

test('a stream ahead of its server opens one feed, also with a cursor', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 3);
  let open = 0;
  const named: boolean[] = [];
  api.server.stream = ((_method, params, options) =>
    (async function* () {
      open += 1;
      if ('cursor' in params) named.push(params.cursor !== undefined);
      try {
        yield { Position: 9 };
        await new Promise<void>((resolve) => options?.signal?.addEventListener('abort', () => resolve()));
      } finally {
        open -= 1;
      }
    })()) as typeof api.server.stream;
  api.server.cursors.set('pager', {
    name: 'pager',
    offset: 9,
    lag: 0,
    taken: false,
    warnAfterMs: 300_000,
    pendingProblems: 0,
  });
  const subscriber = await subscribe(api, '?after=9', lines);
  const reader = await subscribe(api, '?cursor=pager', lines);
  await expect.poll(() => open).toBe(2);
  expect(named).toEqual([true]);
  reader.close();
  subscriber.close();
});

test('a page ends before a gap, and the next one gets status 410', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 9);
  const { stream } = api.server;
  api.server.stream = ((method, params, options) =>
    (async function* () {
      for await (const item of stream(method, params, options)) {
        const offset = (item as { Offset: number }).Offset;
        if (offset === 4) yield { Gap: { From: 4, To: 6, Reason: 'restored' } };
        if (offset < 4 || offset > 6) yield item;
      }
    })()) as typeof stream;
  for (const after of [0, 2]) {
    const response = await api.request(`/v1/events?after=${after}`);
    expect(offsets(response.json() as StreamRecord[]).at(-1)).toBe(3);
    expect(response.header('x-rollcall-offset')).toBe('3');
  }
  const rejected = await api.request('/v1/events?after=3');
  expect([rejected.status, rejected.header('x-rollcall-offset')]).toEqual([410, '6']);
});

test('a page of JSON lines contains gaps and ends with its position', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 2);
  api.server.skip(6);
  api.server.flap('ext', 'passing');
  const response = await api.request('/v1/events?after=2', { headers: lines });
  const records = response.text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(response.type).toBe('application/x-ndjson');
  expect(records).toMatchObject([{ Offset: 3 }, { Gap: { From: 4, To: 6 } }, { Offset: 7 }, { Position: 7 }]);
});

test('last=N starts N events before the end, gaps not counted', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 4);
  api.server.skip(1_000_000);
  api.server.flap('ext', 'passing', 2);
  const newest = async (query: string) => {
    const response = await api.request(`/v1/events?${query}`, { headers: lines });
    return response.text.match(/"Offset":\d+/g)?.map((text) => Number(text.slice(9))) ?? response.text;
  };
  expect(await newest('last=2')).toEqual([1_000_001, 1_000_002]);
  expect(await newest('last=4')).toEqual([4, 5, 1_000_001, 1_000_002]);
  api.server.firstKept = 3;
  expect(await newest('last=99')).toEqual([3, 4, 5, 1_000_001, 1_000_002]);
  expect(await newest('last=0')).toBe('{"Position":1000002}\n');
  expect(await newest('last=x')).toMatch(/^Invalid last/);
  expect(await newest('last=2&after=1')).toMatch(/^Invalid last/);
  const subscriber = await subscribe(api, '?last=3');
  await expect.poll(() => offsets(subscriber.records())).toEqual([5, 1_000_001, 1_000_002]);
  subscriber.close();
  const back = await subscribe(api, '?last=3', { 'last-event-id': '1000001' });
  await expect.poll(() => offsets(back.records())).toEqual([1_000_002]);
  back.close();
});

test('a long poll for a future offset is rejected, also with a short wait', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const { stream } = api.server;
  api.server.stream = ((method, params, options) =>
    (async function* () {
      await new Promise((resolve) => setTimeout(resolve, 50));
      yield* stream(method, params, options);
    })()) as typeof stream;
  const response = await api.request('/v1/events?after=99');
  expect([response.status, response.header('x-rollcall-offset')]).toEqual([400, '2']);
});

test('an event snapshot has the catalog and its offset', async () => {
  const api = await startApi();
  api.members.push(member('web-1'));
  api.server.join('web-1', '10.0.0.9');
  api.server.flap('ext', 'critical');
  const response = await api.request('/v1/events/snapshot');
  expect(response.json()).toMatchObject({
    Offset: 3,
    Log: 'log-1',
    Nodes: [{ Node: 'ext' }, { Node: 'web-1', State: 'alive', Life: 1 }],
    Checks: [{ CheckID: 'flap' }, { CheckID: 'serfHealth' }],
  });
  expect(response.header('x-rollcall-offset')).toBe('3');
});

test('a server of the previous release gives a whole snapshot, but never one that ignores a filter', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  api.server.unknownMethods.add('catalog.listed');
  expect((await api.request('/v1/events/snapshot')).json()).toMatchObject({
    Offset: 2,
    Nodes: [{ Node: 'ext' }],
  });
  expect((await api.request('/v1/events/snapshot?node=web-1')).text).toContain('upgrade the servers');
});

test('an event snapshot takes the filters of the stream, but none whose events could not update it', async () => {
  const api = await startApi();
  api.server.join('web-1', '10.0.0.9');
  api.server.flap('ext', 'critical');
  const read = async (query: string) => (await api.request(`/v1/events/snapshot?${query}`)).json();
  expect(await read('status=critical')).toMatchObject({
    Offset: 3,
    Nodes: [],
    Checks: [{ CheckID: 'flap' }],
  });
  expect(await read('node=web-1')).toMatchObject({ Nodes: [{ Node: 'web-1' }], Checks: [] });
  expect(await read('kind=node.*')).toMatchObject({
    Nodes: [{ Node: 'ext' }, { Node: 'web-1' }],
    Checks: [],
  });
  expect(await read('kind=alert.*')).toMatchObject({ Offset: 3, Nodes: [], Services: [], Checks: [] });
  for (const [query, reason] of [
    ['kind=check.changed', "it selects check.changed without check.added. Select 'check.*'"],
    ['filter=Output contains disk', 'Output differs between the events'],
  ]) {
    const { status, text } = await api.request(`/v1/events/snapshot?${query}`);
    expect([status, text]).toEqual([400, expect.stringContaining(reason!)]);
  }
});
