import { connect, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { afterEach, expect, test } from 'vitest';
import { receiverHttp } from '../../../../agent/run/daemon/receiver-http.ts';
import { hostLookup } from '../../../../checks/host/dns/lookup.ts';
import type { ReceiverRequest } from '../../../../server/notify/deliver/receivers/host.ts';
import {
  closeServers,
  httpServer,
  httpsServer,
  rawServer,
  tcpServer,
  trustTestCa,
} from '../../../checks/host/servers.ts';

afterEach(closeServers);

function post(url: string, options: Partial<ReceiverRequest> = {}, proxyPort?: number) {
  const proxy = proxyPort === undefined ? null : new URL(`http://ann:pw@127.0.0.1:${proxyPort}`);
  const request = receiverHttp(hostLookup(), () => proxy);
  return request({ method: 'POST', url, headers: {}, body: '{}', timeoutMs: 60_000, ...options });
}

test('a proxy gets the whole URL of an unencrypted request, and its credentials', async () => {
  const proxy = await httpServer(({ url, headers }, response) =>
    response.end(`${url} ${headers.host} ${headers['proxy-authorization']}`),
  );
  expect((await post('http://chat.test/a?b', {}, proxy)).body).toBe(
    'http://chat.test/a?b chat.test Basic YW5uOnB3',
  );
});

test('an encrypted request goes through a tunnel, without the credentials of the proxy', async () => {
  const port = await httpsServer('good', ({ url, headers }, response) =>
    response.end(`${url} ${headers.host} ${headers['proxy-authorization']}`),
  );
  const proxy = await tcpServer((socket) =>
    socket.once('data', () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      pipeline(socket, connect(port, '127.0.0.1'), socket, () => {});
    }),
  );
  const { body } = await post(
    'https://localhost:1/a',
    { tls: trustTestCa, headers: { Host: 'chat.test' } },
    proxy,
  );
  expect(body).toBe('/a chat.test undefined');
});

test('a configured header replaces a default in another case, but not the length', async () => {
  const port = await httpServer(({ headers }, response) =>
    response.end(`${headers['user-agent']} ${headers['content-length']}`),
  );
  const headers = { 'user-agent': 'mine', 'Content-Length': '99' };
  expect((await post(`http://127.0.0.1:${port}/`, { headers })).body).toBe('mine 2');
});

test('only the first MiB of a body is read', async () => {
  const port = await httpServer((_request, response) => response.write('x'.repeat(3_000_000)));
  expect((await post(`http://127.0.0.1:${port}/`)).body).toHaveLength(1_048_576);
});

test('the status counts if the body is incomplete or does not end', async () => {
  const closing = await rawServer('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nok');
  expect(await post(`http://127.0.0.1:${closing}/`)).toMatchObject({ status: 200 });
  const hanging = await httpServer((_request, response) => response.write('ok'));
  expect(await post(`http://127.0.0.1:${hanging}/`, { timeoutMs: 2_000 })).toMatchObject({
    status: 200,
    body: 'ok',
  });
});

test.each([
  ['', 'other side closed'],
  ['220 mail.test ESMTP\r\n', 'does not match the HTTP/1.1 protocol'],
])('the answer %j is a network error with a reason', async (answer, reason) => {
  await expect(post(`http://127.0.0.1:${await rawServer(answer)}/`)).rejects.toMatchObject({
    name: 'NetworkError',
    message: expect.stringContaining(reason),
  });
});

/**
 * Sends two requests to a server that answers the first one. Returns the number of connections and the second
 * result.
 */
async function twoRequests(onSecond: (socket: Socket) => void) {
  let connections = 0;
  let requests = 0;
  const port = await tcpServer((socket) => {
    connections += 1;
    socket.on('data', () => (++requests === 2 ? onSecond(socket) : socket.write(ok)));
  });
  const request = receiverHttp(hostLookup(), () => null);
  const send = () =>
    request({ method: 'GET', url: `http://127.0.0.1:${port}/`, headers: {}, body: '', timeoutMs: 60_000 });
  await send();
  const result = await send().then(
    ({ body }) => body,
    ({ name }) => name,
  );
  return { connections, result };
}

const ok = 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok';

test('a connection is used again', async () => {
  expect(await twoRequests((socket) => socket.write(ok))).toEqual({ connections: 1, result: 'ok' });
});

test('a request is repeated if the server closes the kept connection, but not once its response has begun', async () => {
  expect(await twoRequests((socket) => socket.end())).toEqual({ connections: 2, result: 'ok' });
  expect(await twoRequests((socket) => socket.end('HTTP/1.1 2'))).toEqual({
    connections: 1,
    result: 'NetworkError',
  });
});
