import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { build } from 'vite';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  connect,
  type GapRecord,
  type HealthEvent,
  RequestError,
} from '../../../../agent/api/client/index.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { serve } from '../../../http/serve.ts';
import { startApi } from '../http/harness.ts';

const polling = { timeout: 60_000 };

type Item = HealthEvent | GapRecord;

/** Offsets of events; a gap as text, such as `4-6`. */
async function take(events: AsyncIterable<Item>, count = Number.POSITIVE_INFINITY) {
  const seen: Array<number | string> = [];
  for await (const item of events) {
    seen.push('Gap' in item ? `${item.Gap.From}-${item.Gap.To}` : item.Offset);
    if (seen.length === count) break;
  }
  return seen;
}

test('events after an offset come in order, once each', async () => {
  const on = await startApi();
  on.server.flap('ext', 'critical', 20);
  const client = connect(`127.0.0.1:${on.http.address.port}`);
  expect(await take(client.events({ after: 5 }), 10)).toEqual([6, 7, 8, 9, 10, 11, 12, 13, 14, 15]);
  expect(client.log).toBe('log-1');
});

test('when an agent fails, the client resumes at the next one without loss or duplicates', async () => {
  const first = await startApi();
  const second = await startApi({ rpc: first.server });
  const errors: string[] = [];
  const client = connect([first.url(''), second.url('')], { onError: (message) => errors.push(message) });
  first.server.flap('ext', 'critical', 10);
  const offsets: number[] = [];
  for await (const event of client.events({ after: 0 })) {
    if ('Gap' in event) throw new Error('unexpected gap');
    offsets.push(event.Offset);
    if (event.Offset === 5) await first.http.stop();
    if (event.Offset === 8) first.server.flap('ext', 'passing', 4);
    if (event.Offset === 15) break;
  }
  expect(offsets).toEqual(Array.from({ length: 15 }, (_, n) => n + 1));
  expect(errors).toHaveLength(1);
});

test('a subscriber that starts with new events misses none if its agent fails before the first one', async () => {
  const first = await startApi();
  const second = await startApi({ rpc: first.server });
  first.server.flap('ext', 'critical', 4);
  const client = connect([first.url(''), second.url('')]);
  const events = client.events();
  const next = events.next();
  await expect.poll(() => client.log, polling).toBe('log-1');
  await first.http.stop();
  first.server.flap('ext', 'passing');
  expect((await next).value).toMatchObject({ Offset: 6 });
  await events.return();
});

test('the client does not stay at an agent that reaches no server', async () => {
  const withoutServers = await startApi();
  withoutServers.server.fail(new ExpectedError('NO_SERVERS'));
  const good = await startApi();
  good.server.flap('ext', 'critical', 3);
  const client = connect([withoutServers.url(''), good.url('')]);
  expect(await take(client.events({ after: 0 }), 4)).toEqual([1, 2, 3, 4]);
});

test('the client retries while no agent responds, until it is aborted', async () => {
  const errors: string[] = [];
  const abort = new AbortController();
  const client = connect('127.0.0.1:1', {
    retryMsMax: 20,
    onError: (message) => {
      errors.push(message);
      if (errors.length === 3) abort.abort();
    },
  });
  expect(await take(client.events({ signal: abort.signal }), 1)).toEqual([]);
  expect(errors).toHaveLength(3);
});

test('by default, the client says once that an agent does not respond, and when it has connected', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const on = await startApi();
  on.server.flap('ext', 'critical');
  let attempts = 0;
  const failThrice: typeof fetch = (...request) =>
    ++attempts <= 3 ? Promise.reject(new Error('refused')) : fetch(...request);
  await take(connect(on.url(''), { fetch: failThrice, retryMsMax: 20 }).events({ after: 0 }), 1);
  expect(warn.mock.calls.flat()).toEqual([
    `rollcall: ${on.url('')}: refused; retrying`,
    `rollcall: connected to ${on.url('')}`,
  ]);
});

test('an unknown option throws, and the error names the right one', async () => {
  const client = connect('127.0.0.1:1');
  const next = (method: 'alerts' | 'events' | 'read', options: object) => client[method](options).next();
  await expect(next('events', { kind: 'alert.*' })).rejects.toThrow(
    'no option "kind". Did you mean "kinds"?',
  );
  await expect(next('alerts', { labels: { team: 'shop' } })).rejects.toThrow("labels: ['team=shop']");
  await expect(next('alerts', { warn_after: '1h' })).rejects.toThrow('Did you mean "warnAfter"?');
  await expect(next('read', { cursor: 'pager' })).rejects.toThrow('Its options are kinds, nodes,');
  await expect(next('alerts', { kinds: ['node.*'] })).rejects.toThrow('Use events()');
  expect(() => connect('127.0.0.1:1', { Token: 'secret' } as object)).toThrow('Did you mean "token"?');
});

test('a restored snapshot is one gap, followed by later events', async () => {
  const on = await startApi();
  on.server.flap('ext', 'critical', 2);
  on.server.skip(6);
  on.server.flap('ext', 'passing', 2);
  const client = connect(on.url(''));
  expect(await take(client.events({ after: 0 }), 6)).toEqual([1, 2, 3, '4-6', 7, 8]);
  expect(await take(client.read())).toEqual([1, 2, 3, '4-6', 7, 8]);
  expect(await take(client.read({ after: 3 }))).toEqual(['4-6', 7, 8]);
  expect(await take(client.read({ last: 3 }))).toEqual([3, '4-6', 7, 8]);
  expect(await take(client.read({ after: 0, nodes: ['nobody'] }))).toEqual(['4-6']);
});

test('consecutive gaps, and one at the end of the log, come once each', async () => {
  const on = await startApi();
  on.server.flap('ext', 'critical');
  on.server.skip(5);
  on.server.skip(1_000_000_000_000);
  const client = connect(on.url(''));
  expect(await take(client.read())).toEqual([1, 2, '3-5', '6-1000000000000']);
  expect(await take(client.read({ last: 1 }))).toEqual([2, '3-5', '6-1000000000000']);
  const events = client.events({ after: 2 });
  expect(await take(client.read({ after: 1_000_000_000_000 }))).toEqual([]);
  expect((await events.next()).value).toMatchObject({ Gap: { From: 3 } });
  expect((await events.next()).value).toMatchObject({ Gap: { From: 6 } });
  const next = events.next();
  on.server.flap('ext', 'passing');
  expect((await next).value).toMatchObject({ Offset: 1_000_000_000_001 });
  await events.return();
});

test('trimmed events are a gap, except for a subscriber that starts with the oldest event', async () => {
  const on = await startApi();
  on.server.flap('ext', 'critical', 9);
  on.server.firstKept = 6;
  const client = connect(on.url(''));
  expect(await take(client.events({ after: 2 }), 3)).toEqual(['3-5', 6, 7]);
  expect(await take(client.events({ after: 0 }), 2)).toEqual([6, 7]);
  expect(await take(client.read({ after: 2 }), 2)).toEqual(['3-5', 6]);
  expect(await take(client.read({ last: 1_000 }), 2)).toEqual([6, 7]);
});

test('a new event log is a gap followed by all its events, unless another agent still has the old log', async () => {
  const on = await startApi();
  on.server.flap('ext', 'critical', 4);
  const errors: string[] = [];
  const client = connect(on.url(''), { onError: (message) => errors.push(message) });
  const events = client.events({ after: 3 });
  expect((await events.next()).value).toMatchObject({ Offset: 4 });
  expect((await events.next()).value).toMatchObject({ Offset: 5 });
  expect(client.log).toBe('log-1');
  const other = await startApi();
  other.server.flap('ext', 'critical');
  other.server.logId = 'log-2';
  const both = connect([other.url(''), on.url('')]);
  expect(await take(both.events({ after: 4, log: 'log-1' }), 1)).toEqual([5]);
  on.server.logId = 'log-2';
  const next = take(events, 2);
  on.server.fail(new ExpectedError('OFFSET_TRIMMED', 'the log was replaced'));
  await expect.poll(() => errors, polling).toHaveLength(1);
  on.server.fail(null);
  expect(await next).toEqual(['0-0', 1]);
  expect(client.log).toBe('log-2');
  expect(await take(client.read({ after: 3, log: 'log-1' }), 2)).toEqual(['0-0', 1]);
});

test('`read` throws if the servers stop delivering before the end of the log', async () => {
  const client = connect('http://127.0.0.1:1', {
    fetch: async (url) => {
      const Position = new URL(String(url)).searchParams.has('after') ? 22 : 202;
      const headers = { 'X-Rollcall-Log': 'log-1', 'X-Rollcall-Offset': `${Position}` };
      return new Response(`${JSON.stringify({ Position })}\n`, { headers });
    },
  });
  await expect(take(client.read({ after: 0 }))).rejects.toThrow('no running server has event 23');
});

test.each([
  ['turns to a server that lags', [202, 200, 200, 200]],
  ['ends one page early', [202, 200, 200, 202, 202]],
  ['has an empty log', [0, 0]],
])('`read` does not throw if the agent %s', async (_, positions) => {
  const client = connect('http://127.0.0.1:1', {
    fetch: async () => {
      const Position = positions.shift();
      const headers = { 'X-Rollcall-Log': 'log-1', 'X-Rollcall-Offset': `${Position}` };
      return new Response(`${JSON.stringify({ Position })}\n`, { headers });
    },
  });
  expect([await take(client.read({ after: 0 })), positions]).toEqual([[], []]);
});

test('an invalid request throws and is not retried', async () => {
  const on = await startApi();
  const client = connect(on.url(''));
  for (const options of [{ after: 99 }, { filter: 'Node =' }]) {
    for (const events of [client.events(options), client.read(options)]) {
      expect(await take(events, 1).catch((error) => error)).toBeInstanceOf(RequestError);
    }
  }
  expect(() => connect([])).toThrow('address of an agent');
});

test('a snapshot has the position from which events continue, and sends the filters of events', async () => {
  const on = await startApi();
  on.server.flap('ext', 'critical');
  const urls: string[] = [];
  const client = connect(['127.0.0.1:1', on.url('')], {
    onError: () => {},
    fetch: (url, request) => {
      urls.push(String(url));
      return fetch(url, request);
    },
  });
  const selection = { nodes: ['ext'], kinds: ['check.*'] };
  const { Checks, after, log } = await client.snapshot(selection);
  expect(urls.at(-1)).toBe(on.url('/v1/events/snapshot?kind=check.*&node=ext'));
  expect({ Checks, after, log }).toMatchObject({ Checks: [{ Status: 'critical' }], after: 2, log: 'log-1' });
  on.server.flap('ext', 'passing');
  expect(await take(client.events({ ...selection, after, log }), 1)).toEqual([3]);
});

test('filters are sent to the agent', async () => {
  const on = await startApi();
  on.server.flap('ext', 'critical', 3);
  on.server.join('web-1', '10.0.0.9');
  const client = connect(on.url(''));
  const selection = { after: 0, kinds: ['node.*'], nodes: ['web-1'], filter: 'To == "alive"' };
  expect(await take(client.events(selection), 1)).toEqual([5]);
});

test('the client does not stay at a server that is not an agent', async () => {
  const { address } = await serve(() => ({ body: '<html>not an agent</html>\n' }));
  const on = await startApi();
  on.server.flap('ext', 'critical');
  expect(await take(connect([address, on.url('')]).events({ after: 0 }), 2)).toEqual([1, 2]);
});

test('the client runs in a browser: its bundle has no imports and uses only browser APIs', async () => {
  const entry = fileURLToPath(new URL('../../../../agent/api/client/index.ts', import.meta.url));
  const built = await build({
    configFile: false,
    logLevel: 'silent',
    build: { write: false, minify: false, lib: { entry, name: 'rollcall', formats: ['iife'] } },
  });
  const [{ output }] = [built].flat() as unknown as [{ output: Array<{ code: string }> }];
  const { code } = output[0]!;
  expect(output).toHaveLength(1);
  expect(code).not.toMatch(/^\s*import\b|\brequire\(|\bprocess\.|\bBuffer\b|['"]node:/m);
  const on = await startApi();
  on.server.flap('ext', 'critical', 3);
  const browser = {
    fetch,
    URLSearchParams,
    TextDecoder,
    AbortController,
    AbortSignal,
    setTimeout,
    clearTimeout,
  };
  const { connect: connectInBrowser } = runInNewContext(`${code}; rollcall`, browser);
  expect(await take(connectInBrowser([on.url('')]).events({ after: 0 }), 4)).toEqual([1, 2, 3, 4]);
});

test.each([{}, { cursor: 'pager' }])(
  'a subscriber with %j that is ahead of restored servers goes back after its gap, and others get no gap',
  async (options) => {
    const on = await startApi();
    on.server.flap('ext', 'critical', 4);
    on.server.rewindTo = 3;
    const other = connect(on.url('')).events({ after: 4 });
    await other.next();
    expect(await take(connect(on.url('')).events({ after: 99, ...options }), 3)).toEqual(['100-3', 4, 5]);
    expect(on.server.cursors.get('pager')?.offset).toBe('cursor' in options ? 4 : undefined);
    on.server.flap('ext', 'passing');
    expect(await take(other, 1)).toEqual([6]);
  },
);

test('a stream without a response is reported with the time and the possible causes', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const errors: string[] = [];
  const stop = new AbortController();
  const client = connect('proxy', {
    fetch: (_url, request) =>
      new Promise((_resolve, reject) =>
        request!.signal!.addEventListener('abort', () => reject(request!.signal!.reason)),
      ),
    onError: (message) => errors.push(message),
  });
  const taken = take(client.events({ after: 0, signal: stop.signal }));
  await vi.advanceTimersByTimeAsync(30_000);
  stop.abort();
  await taken;
  expect(errors).toEqual([expect.stringMatching(/no response within 30 s.*proxy.*buffering/)]);
});
