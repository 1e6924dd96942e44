import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Api } from '../../../agent/cli/http-api.ts';
import { type HttpRequest, takingTurns } from '../../../agent/cli/http-request.ts';
import { fakeAgent } from './harness.ts';

/** A client of a TCP server that calls `answer` whenever it receives data. */
async function clientOf(answer: (socket: Socket) => void) {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}).on('data', () => answer(socket)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { api: new Api(`127.0.0.1:${(server.address() as AddressInfo).port}`), sockets };
}

const response = (status: number, length = 2) =>
  `HTTP/1.1 ${status} X\r\nContent-Length: ${length}\r\n\r\nab`;
const closed = (stream: Readable) => expect.poll(() => stream.destroyed).toBe(true);

test.each<[string, (socket: Socket) => void]>([
  ['the response is not HTTP', (socket) => socket.write('SSH-2.0-OpenSSH\r\n')],
  ['the connection was lost', (socket) => socket.end()],
  ['connection reset', (socket) => socket.resetAndDestroy()],
])('the error says: %s', async (reason, answer) => {
  const { api } = await clientOf(answer);
  await expect(api.get('/')).rejects.toThrow(`(${reason})`);
});

test('a response that does not start or does not continue times out', async () => {
  const silent = await clientOf(() => {});
  await expect(silent.api.put('/', {}, '', 5)).rejects.toThrow('(the response timed out)');
  const { api } = await clientOf((socket) => socket.write(response(200, 3)));
  await expect(text(await api.download('/', {}, 5))).rejects.toThrow('timed out');
});

test('requests share a connection', async () => {
  const { api, sockets } = await clientOf((socket) => socket.write(response(200)));
  expect([await api.get('/'), await api.get('/'), sockets.length]).toEqual(['ab', 'ab', 1]);
});

test('a request waits for the end of the response before it, but not for a slow one', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const bodies: PassThrough[] = [];
  const send = takingTurns(async () => {
    bodies.push(new PassThrough());
    return { statusCode: 200, headers: {}, body: bodies.at(-1)! };
  });
  for (let count = 0; count < 3; count++) void send(new URL('https://agent/'), {} as HttpRequest);
  await vi.advanceTimersByTimeAsync(1);
  expect(bodies).toHaveLength(1);
  bodies[0]!.destroy();
  await vi.advanceTimersByTimeAsync(1);
  expect(bodies).toHaveLength(2);
  await vi.advanceTimersByTimeAsync(100);
  expect(bodies).toHaveLength(3);
});

test.each(['cancels', 'stops reading'])('the connection is closed when the caller %s', async (how) => {
  const { api, sockets } = await clientOf((socket) => socket.write(response(200, 3)));
  const cancel = new AbortController();
  const body = await api.inBackground(cancel.signal).download('/', {}, 0);
  if (how === 'cancels') cancel.abort();
  else body.destroy();
  await expect(text(body)).rejects.toThrow();
  await closed(sockets[0]!);
});

test('an upload ends when the agent refuses it', async () => {
  const { api } = await clientOf((socket) => socket.bytesWritten === 0 && socket.write(response(403)));
  const upload = new PassThrough();
  upload.write('start');
  await expect(api.put('/', {}, upload)).rejects.toMatchObject({ status: 403, message: 'ab' });
  await closed(upload);
});

test('a streamed body and the body of a DELETE request arrive', async () => {
  const agent = await fakeAgent(({ body }) => ({ body }));
  const api = new Api(agent.address);
  expect(await api.put('/', {}, Readable.from(['a', 'ä']))).toBe('aä');
  expect(await api.delete('/', {}, 'ä')).toBe('ä');
});
