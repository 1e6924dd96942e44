import { readdirSync } from 'node:fs';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { hostLookup, type Lookup } from '../../../../checks/host/dns/lookup.ts';
import { unlessAborted } from '../../../../checks/host/network/deadline.ts';
import { hostHttp } from '../../../../checks/host/network/http.ts';
import { textOf } from '../../../../checks/output-buffer.ts';
import type { HttpRequest } from '../../../../proto/runtime/check-host.ts';
import {
  closedPort,
  closeServers,
  http2TlsServer,
  httpServer,
  httpsServer,
  rawServer,
  tcpServer,
  trustTestCa,
} from '../servers.ts';

const http = hostHttp(hostLookup());
afterAll(closeServers);

function get(url: string, more: Partial<HttpRequest> = {}) {
  return http.request({
    method: 'GET',
    url,
    headers: [],
    body: '',
    timeoutMs: 3_000,
    bodyBytesMax: 1_000,
    redirectsMax: 10,
    needsCertificate: true,
    ...more,
  });
}

const at = (port: number, path = '/') => `http://127.0.0.1:${port}${path}`;

test('the response has status, reason, headers and body, and the connection is closed', async () => {
  let connection = '';
  const port = await httpServer((request, response) => {
    connection = request.headers.connection ?? '';
    response.writeHead(207, 'Mostly Fine', { 'X-A': ['1', '2'], 'Content-Type': 'text/plain' });
    response.end('hello');
  });
  const answer = await get(at(port, '/path?q=1'));
  expect(answer).toMatchObject({ status: 207, statusText: 'Mostly Fine', certificate: null });
  expect(answer.headers).toMatchObject({ 'x-a': '1, 2', 'content-type': 'text/plain' });
  expect(Buffer.from(answer.body).toString()).toBe('hello');
  expect(connection).toBe('close');
});

test('the request has method, headers, body, host and credentials', async () => {
  const port = await httpServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk) => chunks.push(chunk));
    request.on('end', () => {
      const { host, authorization } = request.headers;
      const seen = [
        request.method,
        request.url,
        request.headers['x-a'],
        host,
        authorization,
        Buffer.concat(chunks),
      ];
      response.end(seen.join(' | '));
    });
  });
  const answer = await get(`http://user:p%40ss@127.0.0.1:${port}/x`, {
    method: 'POST',
    headers: [
      ['X-A', '1'],
      ['X-A', '2'],
      ['Host', 'example.test'],
    ],
    body: '{"a":1}',
  });
  expect(Buffer.from(answer.body).toString()).toBe(
    `POST | /x | 1, 2 | example.test | Basic ${Buffer.from('user:p@ss').toString('base64')} | {"a":1}`,
  );
});

test('a 302 redirect is followed with GET, and a 307 with the same method', async () => {
  const port = await httpServer((request, response) => {
    if (request.url === '/302') response.writeHead(302, { Location: '/end' }).end();
    else if (request.url === '/307') response.writeHead(307, { Location: '/end' }).end();
    else response.end(request.method);
  });
  const text = async (path: string) =>
    Buffer.from((await get(at(port, path), { method: 'POST', body: 'x' })).body).toString();
  expect(await text('/302')).toBe('GET');
  expect(await text('/307')).toBe('POST');
  expect((await get(at(port, '/302'), { redirectsMax: 0 })).status).toBe(302);
});

test('a redirect to another host gets no configured header', async () => {
  const seen: Array<string | undefined> = [];
  const other = await httpServer((request, response) => {
    seen.push(request.headers.authorization, request.headers['x-a'] as string);
    response.end();
  });
  const port = await httpServer((_request, response) => {
    response.writeHead(302, { Location: at(other) }).end();
  });
  await get(at(port), {
    headers: [
      ['Authorization', 'Bearer x'],
      ['X-A', '1'],
    ],
  });
  expect(seen).toEqual([undefined, undefined]);
});

test.each([307, 308])('a %i to another host does not get the body', async (status) => {
  let requests = 0;
  const other = await httpServer((_request, response) => response.end(`${++requests}`));
  const port = await httpServer((_request, response) => {
    response.writeHead(status, { Location: at(other) }).end();
  });
  await expect(get(at(port), { method: 'POST', body: 'x' })).rejects.toThrow('the body is not sent');
  expect(requests).toBe(0);
});

test.each([
  ['an endless redirect', '/ring', /stopped after 10 redirects/],
  ['a redirect without a location', '/nowhere', /301 response missing Location header/],
  ['a redirect to a file', '/file', /unsupported protocol scheme "file"/],
  ['a redirect to an invalid URL', '/bad', /failed to parse Location header/],
])('%s is an error with a reason', async (_name, path, message) => {
  const port = await httpServer((request, response) => {
    const location = { '/ring': '/ring', '/file': 'file:///etc/passwd', '/bad': 'http://[' }[request.url!];
    response.writeHead(301, location === undefined ? {} : { Location: location }).end();
  });
  await expect(get(at(port, path))).rejects.toThrow(message);
});

test("a refused connection has Go's text", async () => {
  const port = await closedPort();
  await expect(get(at(port))).rejects.toMatchObject({
    code: 'ECONNREFUSED',
    message: `dial tcp 127.0.0.1:${port}: connect: connection refused`,
  });
});

test('a server that never responds causes a timeout', async () => {
  const silent = await tcpServer();
  await expect(get(at(silent), { timeoutMs: 100 })).rejects.toMatchObject({
    code: 'ETIMEDOUT',
    message: 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)',
  });
});

test('a body that is not complete before the timeout keeps the status and has an error', async () => {
  const port = await httpServer((_request, response) => response.write('x'));
  expect(await get(at(port), { timeoutMs: 200 })).toMatchObject({
    status: 200,
    bodyError: { code: 'ETIMEDOUT', message: expect.stringContaining('while reading body') },
  });
});

test('an endless body is read only up to the limit', async () => {
  let sent = 0;
  const port = await httpServer((_request, response) => {
    const chunk = Buffer.alloc(65_536, 'x');
    const pump = () => {
      while (response.write(chunk)) sent += chunk.length;
    };
    response.on('drain', pump);
    pump();
  });
  const answer = await get(at(port), { bodyBytesMax: 4_096 });
  expect(answer.body).toHaveLength(4_096);
  expect(sent).toBeLessThan(50_000_000);
});

test('a server that closes the connection early causes EOF', async () => {
  const port = await tcpServer((socket) => socket.once('data', () => socket.destroy()));
  await expect(get(at(port))).rejects.toMatchObject({ message: expect.stringMatching(/EOF|reset/) });
});

test('a truncated body keeps its status, as in Consul', async () => {
  const port = await rawServer('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf');
  const answer = await get(at(port));
  expect(answer).toMatchObject({ status: 200, bodyError: { code: 'EOF' } });
  expect(textOf(answer.body)).toBe('half');
});

test.each([
  ['gzip', gzipSync],
  ['X-Gzip', gzipSync],
  ['deflate', deflateSync],
  ['br', brotliCompressSync],
])('a body in %s is decompressed, even when the request did not accept it', async (encoding, pack) => {
  const port = await httpServer((_request, response) => {
    response.writeHead(200, { 'Content-Encoding': encoding }).end(pack('{"status":"up"}'));
  });
  const answer = await get(at(port), { headers: [['Accept-Encoding', 'identity']] });
  expect(textOf(answer.body)).toBe('{"status":"up"}');
});

test('a compressed body is decompressed only up to the limit', async () => {
  const bomb = gzipSync(Buffer.alloc(50_000_000));
  const port = await httpServer((_request, response) => {
    response.writeHead(200, { 'Content-Encoding': 'gzip' }).end(bomb);
  });
  expect(await get(at(port))).toMatchObject({ status: 200, bodyError: null, body: { length: 1_000 } });
});

test('the first of several Location headers is used', async () => {
  const end = await httpServer((request, response) => response.end(request.url));
  const port = await rawServer(
    `HTTP/1.1 302 Found\r\nLocation: ${at(end, '/caf\xc3\xa9')}\r\nLocation: /no\r\n\r\n`,
  );
  expect(textOf((await get(at(port))).body)).toBe('/caf%C3%A9');
});

test('a server that only supports HTTP/2 gets an HTTP/2 request', async () => {
  const port = await http2TlsServer('good', (stream, headers) => {
    stream.respond({ ':status': 201, 'content-type': 'text/plain' });
    stream.end(`${headers[':method']} ${headers[':path']} ${headers['x-a']}`);
  });
  const answer = await get(`https://localhost:${port}/x`, { tls: trustTestCa, headers: [['X-A', '1']] });
  expect(answer).toMatchObject({ status: 201, headers: { 'content-type': 'text/plain' } });
  expect(textOf(answer.body)).toBe('GET /x 1');
});

test('an HTTP/2 body that is not complete before the timeout keeps the status', async () => {
  const port = await http2TlsServer('good', (stream) => {
    stream.on('error', () => {});
    stream.respond({ ':status': 200 });
    stream.write('half');
  });
  const answer = await get(`https://localhost:${port}/`, { tls: trustTestCa, timeoutMs: 500 });
  expect(answer).toMatchObject({ status: 200, bodyError: { code: 'ETIMEDOUT' } });
  expect(textOf(answer.body)).toBe('half');
});

test('the error says that a port does not use TLS', async () => {
  const port = await httpServer((_request, response) => response.end());
  await expect(get(`https://localhost:${port}/`)).rejects.toThrow('does not look like a TLS handshake');
});

test('a response that is not HTTP is an error', async () => {
  const port = await tcpServer((socket) => socket.end('SSH-2.0-OpenSSH\r\n'));
  await expect(get(at(port))).rejects.toMatchObject({ name: 'NetworkError' });
});

test('certificates are verified for the host of the URL and returned', async () => {
  const good = await httpsServer('good', (_request, response) => response.end('ok'));
  const answer = await get(`https://localhost:${good}/`, { tls: trustTestCa });
  expect(answer.certificate).toMatchObject({ subject: 'localhost' });
  expect(answer.certificate!.validToWallMs).toBeGreaterThan(Date.parse('2100-01-01'));
  expect(
    await get(`https://127.0.0.1:${good}/`, { tls: trustTestCa, needsCertificate: false }),
  ).toMatchObject({ status: 200, certificate: { validToWallMs: answer.certificate!.validToWallMs } });
  expect(
    (await get(`https://127.0.0.1:${good}/`, { tls: { ...trustTestCa, serverName: 'good.test' } })).status,
  ).toBe(200);
  // The Host header does not change which certificate is valid.
  expect(
    (await get(`https://localhost:${good}/`, { tls: trustTestCa, headers: [['Host', 'x.test']] })).status,
  ).toBe(200);
});

test.each([
  ['for another host', 'other', {}, /failed to verify certificate.*altnames/],
  ['that has expired', 'expired', {}, /certificate has expired/],
  ['of an unknown authority', 'good', { caFile: '' }, /failed to verify certificate/],
  ['for another name', 'good', { serverName: 'x.test' }, /altnames/],
] as const)(
  'a certificate %s is refused, except with tls_skip_verify',
  async (_name, which, more, message) => {
    const port = await httpsServer(which, (_request, response) => response.end('ok'));
    const url = `https://localhost:${port}/`;
    await expect(get(url, { tls: { ...trustTestCa, ...more } })).rejects.toThrow(message);
    expect((await get(url, { tls: { ...trustTestCa, ...more, skipVerify: true } })).status).toBe(200);
  },
);

test('an abort ends the request at once', async () => {
  const silent = await tcpServer();
  const abort = new AbortController();
  const request = get(at(silent), { signal: abort.signal });
  setTimeout(() => abort.abort(), 20);
  await expect(request).rejects.toMatchObject({ code: 'ABORTED' });
});

test('a DNS lookup that hangs causes a timeout', async () => {
  const hanging: Lookup = (_name, signal) => unlessAborted(signal, new Promise(() => {}));
  const request = hostHttp(hanging).request({
    method: 'GET',
    url: 'http://web.test/',
    headers: [],
    body: '',
    timeoutMs: 80,
    bodyBytesMax: 100,
    redirectsMax: 0,
  });
  await expect(request).rejects.toMatchObject({ code: 'ETIMEDOUT' });
});

test('requests do not leak file descriptors', async () => {
  const port = await httpServer((_request, response) => response.end('ok'));
  const silent = await tcpServer();
  const refused = await closedPort();
  const round = () =>
    Promise.allSettled([
      get(at(port)),
      get(at(silent), { timeoutMs: 20 }),
      get(at(silent).replace('http:', 'https:'), { timeoutMs: 20, tls: trustTestCa }),
      get(at(refused)),
      get(at(port), { bodyBytesMax: 1 }),
    ]);
  await round();
  await new Promise((resolve) => setTimeout(resolve, 50));
  const before = readdirSync('/proc/self/fd').length;
  for (let i = 0; i < 10; i++) await round();
  // The servers run in this process, and close their ends a little later.
  await expect
    .poll(() => readdirSync('/proc/self/fd').length, { timeout: 5_000 })
    .toBeLessThanOrEqual(before + 2);
});

test.each([
  [':token', ':token'],
  ['user:100%', 'user:100%'],
  ['user:%E4', 'user:\xe4'],
])('the credentials %s of a URL are sent', async (written, sent) => {
  const port = await httpServer((request, response) => response.end(request.headers.authorization));
  const { body } = await get(`http://${written}@127.0.0.1:${port}/`);
  expect(textOf(body)).toBe(`Basic ${btoa(sent)}`);
});

test('HTTP/1 and HTTP/2 send the length of the body, and headers as UTF-8', async () => {
  const echo = (headers: Record<string, unknown>) =>
    Buffer.from(`${headers['content-length']} ${headers['x-a']}`, 'latin1');
  const http1 = await httpServer((request, response) => response.end(echo(request.headers)));
  const http2 = await http2TlsServer('good', (stream, headers) => {
    stream.respond({ ':status': 200 });
    stream.resume().end(echo(headers));
  });
  for (const url of [at(http1), `https://localhost:${http2}/`]) {
    const { body } = await get(url, {
      tls: trustTestCa,
      method: 'POST',
      body: 'abc',
      headers: [['X-A', 'ü€']],
    });
    expect(textOf(body)).toBe('3 ü€');
  }
});

test('the password of the URL goes with every request to its server, and with no other', async () => {
  const seen: Array<string | undefined> = [];
  const redirecting = () =>
    httpServer((request, response) => {
      const location = locations[seen.push(request.headers.authorization) - 1];
      response.writeHead(location ? 301 : 200, location ? { location } : {}).end();
    });
  const [own, other] = [await redirecting(), await redirecting()];
  const locations: string[] = [at(own, '/admin/'), at(other), '/login', at(own)];
  await get(`http://user:p%40ss@127.0.0.1:${own}/admin`);
  const basic = `Basic ${btoa('user:p@ss')}`;
  expect(seen).toEqual([basic, basic, undefined, undefined, basic]);
});

test.each([
  ['another host is verified with its own name', 'localhost', 'good'],
  ['another port of the host is verified with tls_server_name', '127.0.0.1', 'other'],
] as const)('after a redirect, %s', async (_, host, certificate) => {
  const second = await httpsServer(certificate, (_request, response) => response.end());
  const first = await httpsServer('other', (_request, response) => {
    response.writeHead(302, { location: `https://${host}:${second}/` }).end();
  });
  const tls = { ...trustTestCa, serverName: 'other.test' };
  expect((await get(`https://127.0.0.1:${first}/`, { tls })).status).toBe(200);
});
