import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { afterAll, expect, test, vi } from 'vitest';
import { chunksOf } from '../../../../checks/host/network/socket-chunks.ts';
import { LightAbortController } from '../../../../proto/runtime/tasks/light-abort.ts';
import { closeServers, tcpServer } from '../servers.ts';

afterAll(closeServers);

async function open(port: number) {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  await once(socket, 'connect');
  const abort = new LightAbortController();
  return { socket, abort, next: chunksOf(socket, abort.signal) };
}

test('the socket pauses while chunks are unread, and no byte is lost', async () => {
  const { socket, next } = await open(await tcpServer((peer) => peer.end(Buffer.alloc(10_000_000))));
  await vi.waitUntil(() => socket.isPaused(), 10_000);
  expect(socket.bytesRead).toBeLessThan(1_000_000);
  let bytes = 0;
  for (let chunk = await next(); chunk !== null; chunk = await next()) bytes += chunk.length;
  expect(bytes).toBe(10_000_000);
});

test('an abort and a reset connection reject', async () => {
  const port = await tcpServer((peer) => peer.on('data', () => peer.resetAndDestroy()));
  const aborted = await open(port);
  const waiting = aborted.next();
  aborted.abort.abort(new Error('stopped'));
  await expect(waiting).rejects.toThrow('stopped');
  const reset = await open(port);
  reset.socket.write('request');
  await expect(reset.next()).rejects.toMatchObject({ code: 'ECONNRESET' });
});

test('small chunks that arrive together are all returned before the reset that follows them', async () => {
  // A TLS socket emits one chunk for each record.
  const socket = new Readable({ read() {} }).on('error', () => {});
  const next = chunksOf(socket as Socket, new LightAbortController().signal);
  const first = next();
  await once(socket, 'resume');
  for (const text of 'abcde') socket.push(text);
  socket.destroy(new Error('reset'));
  expect([await first, await next(), await next(), await next(), await next()].join('')).toBe('abcde');
  await expect(next()).rejects.toThrow('reset');
});

test.each([
  [1, 1_000],
  [16_384, 12],
])('chunks of %i bytes do not pile up until the end of the poll phase', async (bytes, count) => {
  const socket = new Readable({ read() {} });
  const next = chunksOf(socket as Socket, new LightAbortController().signal);
  let read = 0;
  const reading = (async () => {
    while ((await next()) !== null) read++;
  })();
  await once(socket, 'resume');
  for (let sent = 0; sent < count; sent++) {
    socket.push(Buffer.alloc(bytes));
    // Node.js runs these callbacks between two chunks of one poll phase.
    await new Promise((resolve) => process.nextTick(resolve));
  }
  expect(read).toBeGreaterThan(count / 2);
  socket.push(null);
  await reading;
  expect(read).toBe(count);
});
