import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { StreamRecord } from '../../../../../proto/schema/event.ts';
import { startApi, type TestApi } from '../harness.ts';

function subscribe(api: TestApi, query: string, headers: Record<string, string> = {}) {
  const records: StreamRecord[] = [];
  const socket = new WebSocket(api.url(`/v1/events/stream${query}`).replace('http:', 'ws:'), { headers });
  const rejected = new Promise<{ status: number | undefined; text: string }>((resolve) => {
    socket.on('unexpected-response', (_request, answer) => {
      let text = '';
      answer.on('data', (chunk) => {
        text += chunk;
      });
      answer.on('end', () => resolve({ status: answer.statusCode, text }));
    });
  });
  const closed = new Promise<number>((resolve) => socket.on('close', resolve));
  socket.on('error', () => {});
  socket.on('message', (data) => records.push(JSON.parse(String(data))));
  return { socket, records, rejected, closed };
}

const offsets = (records: readonly StreamRecord[]) =>
  records.map((one) => ('Offset' in one ? one.Offset : 0));

test('a WebSocket has one record per message, and new events follow the old ones', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 3);
  const subscriber = subscribe(api, '?after=1');
  await expect.poll(() => offsets(subscriber.records)).toEqual([2, 3, 4]);
  api.server.flap('ext', 'passing');
  await expect.poll(() => offsets(subscriber.records)).toEqual([2, 3, 4, 5]);
  subscriber.socket.close();
  await subscriber.closed;
});

test('a wrong WebSocket request gets an error status', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  expect(await subscribe(api, '?after=-1').rejected).toMatchObject({ status: 400 });
  expect(await subscribe(api, '?after=99').rejected).toMatchObject({ status: 400 });
  expect(await subscribe(api, '?after=1&log=another').rejected).toMatchObject({ status: 410 });
  const otherPath = new WebSocket(api.url('/v1/agent/self').replace('http:', 'ws:'));
  const status = new Promise((resolve) => {
    otherPath.on('unexpected-response', (_request, answer) => resolve(answer.statusCode));
  });
  otherPath.on('error', () => {});
  expect(await status).toBe(404);
});

test("a cross-origin WebSocket is rejected, the agent's own page is accepted", async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const foreign = subscribe(api, '?after=0', { origin: 'https://evil.example' });
  expect(await foreign.rejected).toMatchObject({ status: 403 });
  const own = subscribe(api, '?after=0', { origin: api.url('') });
  await expect.poll(() => offsets(own.records)).toEqual([1, 2]);
  own.socket.close();
});

test('the last message has the error, also when the agent stops', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical');
  const first = subscribe(api, '?after=0');
  const second = subscribe(api, '?after=0');
  await expect.poll(() => [first.records.length, second.records.length]).toEqual([2, 2]);
  api.server.fail(new ExpectedError('OFFSET_TRIMMED', 'the log was replaced'));
  expect(await first.closed).toBe(1000);
  expect(first.records.at(-1)).toEqual({
    Error: { Code: 'OFFSET_TRIMMED', Message: 'the log was replaced' },
  });
  api.server.fail(null);
  const third = subscribe(api, '?after=0');
  await expect.poll(() => third.records.length).toBe(2);
  await api.http.stop();
  await third.closed;
  expect(third.records.at(-1)).toMatchObject({ Error: { Code: 'STOPPING' } });
});

test('a WebSocket that sends a message is closed', async () => {
  const api = await startApi();
  const subscriber = subscribe(api, '?after=0');
  subscriber.socket.on('open', () => subscriber.socket.send('hello?'));
  expect(await subscriber.closed).toBe(1008);
});
