import { request as rawRequest } from 'node:http';
import net from 'node:net';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { bodyBytesMax } from '../../../../agent/api/http/body.ts';
import { startHttp } from '../../../../agent/api/http/server.ts';
import { countClosed, openClients } from '../../../sockets.ts';
import { startApi, type TestApi } from './harness.ts';

/** Sends bytes that `fetch` would not send, and returns the raw response. */
function raw(api: TestApi, text: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(api.http.address.port, '127.0.0.1', () => socket.write(text));
    let received = '';
    socket.on('data', (chunk) => {
      received += chunk.toString('latin1');
    });
    socket.on('close', () => resolve(received));
    socket.on('error', reject);
  });
}

test.each([
  ['with a length', 'Content-Length: 5\r\n\r\nhello'],
  ['in chunks', 'Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n'],
])('a request that offers HTTP/2 is served with its body %s, and so is the next one', async (_, body) => {
  const api = await startApi();
  const offer = 'HTTP/1.1\r\nHost: localhost\r\nUpgrade: h2c\r\nConnection: Upgrade';
  const socket = net.connect(api.http.address.port, '127.0.0.1');
  let received = '';
  socket.setEncoding('utf8').on('data', (chunk) => {
    received += chunk;
  });
  socket.write(`PUT /v1/event/fire/deploy ${offer}\r\n${body}`);
  await expect.poll(() => received).toContain(`"Payload":"${btoa('hello')}"`);
  socket.write(`GET /v1/agent/members ${offer}\r\n\r\n`);
  await expect.poll(() => received).toContain('client1');
  socket.destroy();
});

test('a malformed request gets an error status and does not disturb others', async () => {
  const api = await startApi();
  expect(await raw(api, '\x16\x03\x01 garbage\r\n\r\n')).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/);
  const header = `GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\nX-Long: ${'x'.repeat(20_000)}\r\n\r\n`;
  expect(await raw(api, header)).toMatch(/^HTTP\/1\.1 431 /);
  expect((await api.request('/v1/status/leader')).status).toBe(200);
});

test('a body that is too large gets status 413 and the limit', async () => {
  const api = await startApi();
  const response = await api.request('/v1/catalog/register', {
    method: 'PUT',
    body: 'x'.repeat(bodyBytesMax + 1),
  });
  expect([response.status, response.text]).toEqual([
    413,
    'Request body(1048577 bytes) too large, max size: 1048576 bytes',
  ]);
});

test('the content type of a body is ignored', async () => {
  const api = await startApi();
  const types = [
    'application/json; charset=utf-8',
    'application/x-www-form-urlencoded',
    'text/plain',
    'nonsense',
    'multipart/form-data; boundary=x',
  ];
  for (const type of types) {
    const response = await api.request('/v1/agent/service/register', {
      json: { Name: 'web' },
      headers: { 'content-type': type },
    });
    expect([type, response.status, response.text]).toEqual([type, 200, '']);
  }
});

test('large responses are compressed if the client accepts gzip, small ones are not', async () => {
  const api = await startApi();
  for (let n = 0; n < 40; n++) api.server.join(`node-${n}`, `10.0.0.${n}`);
  const get = (path: string) =>
    new Promise<{ encoding: string | undefined; body: Buffer }>((resolve, reject) => {
      const sent = rawRequest(
        api.url(path),
        { headers: { 'accept-encoding': 'gzip, deflate' } },
        (answer) => {
          const chunks: Buffer[] = [];
          answer.on('data', (chunk: Buffer) => chunks.push(chunk));
          answer.on('end', () =>
            resolve({ encoding: answer.headers['content-encoding'], body: Buffer.concat(chunks) }),
          );
        },
      );
      sent.on('error', reject);
      sent.end();
    });
  const large = await get('/v1/catalog/nodes');
  expect(large.encoding).toBe('gzip');
  expect(JSON.parse(gunzipSync(large.body).toString())).toHaveLength(40);
  expect((await get('/v1/status/leader')).encoding).toBeUndefined();
});

test('every response has the configured headers, also an error', async () => {
  const api = await startApi({ config: { responseHeaders: { 'Access-Control-Allow-Origin': '*' } } });
  for (const path of ['/v1/status/leader', '/v1/agent/service/nope', '/']) {
    expect((await api.request(path)).header('access-control-allow-origin')).toBe('*');
  }
});

test('a path with double slashes is redirected, a wrong escape is rejected', async () => {
  const api = await startApi();
  const response = await api.request('/v1//catalog//nodes?stale');
  expect([response.status, response.header('location')]).toEqual([301, '/v1/catalog/nodes?stale']);
  expect(
    (
      await raw(api, 'GET /v1/agent/service/%zz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n')
    ).slice(0, 12),
  ).toBe('HTTP/1.1 400');
});

test('an unexpected error is reported to the agent, and the client gets no details', async () => {
  const api = await startApi({
    journalLength: () => {
      throw new TypeError('secret detail');
    },
  });
  const response = await api.request('/v1/agent/info');
  expect([response.status, response.text]).toEqual([500, 'internal error']);
  expect(api.bugs).toHaveLength(1);
});

test('a port in use rejects with EADDRINUSE', async () => {
  const api = await startApi();
  const context = { facts: { datacenter: 'dc1' }, config: () => ({}) } as Parameters<typeof startHttp>[0];
  const taken = startHttp(context, api.http.address);
  await expect(taken).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test('without access control, more clients than the budget has room for keep their connections', async () => {
  const api = await startApi();
  const open = async () => {
    const request = 'GET /v1/agent/checks HTTP/1.1\r\nHost: localhost\r\n\r\n';
    const clients = await openClients(600, api.http.address.port, request);
    await expect.poll(() => clients.every(({ received }) => received().includes('200 OK'))).toBe(true);
    return clients;
  };
  expect(countClosed([...(await open()), ...(await open())])).toBe(0);
});
