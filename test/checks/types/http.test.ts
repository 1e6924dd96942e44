import { once } from 'node:events';
import { createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { httpCheck } from '../../../checks/types/http.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { parseCheckDefinition, type SpecOf } from '../../../proto/schema/definitions.ts';
import { outputText } from '../../../proto/wording/check-output.ts';
import { define } from '../fakes.ts';
import {
  closedPort,
  closeServers,
  httpServer,
  httpsServer,
  listening,
  rawServer,
  tcpServer,
} from '../host/servers.ts';
import { context } from '../real-host.ts';

const checkType = httpCheck(hostHttp(hostLookup()), hostClock());
afterAll(closeServers);

/**
 * `/status/N` responds with status N, `/big` with 10,000 bytes, and `/seen` with the headers of the request.
 */
const target = httpServer((request, response) => {
  const status = Number(/^\/status\/(\d+)$/.exec(request.url!)?.[1] ?? 200);
  if (request.url === '/big') response.end('x'.repeat(10_000));
  else if (request.url === '/redir') response.writeHead(302, { Location: '/status/200' }).end();
  else if (request.url === '/seen') response.end(JSON.stringify(request.headers));
  else response.writeHead(status).end(status === 204 ? undefined : `body of ${status}\n`);
});

async function run(path: string, keys: object = {}, more: object = {}) {
  const url = path.startsWith('/') ? `http://127.0.0.1:${await target}${path}` : path;
  const spec = define({ http: url, interval: '10s', ...keys }).spec as SpecOf<'http'>;
  const result = await checkType.run(spec, context(more));
  return { ...result, output: result.output.replaceAll(`127.0.0.1:${await target}`, 'TARGET') };
}

test.each([
  ['/status/200', 'passing', 'HTTP GET http://TARGET/status/200: 200 OK Output: body of 200\n'],
  ['/status/204', 'passing', 'HTTP GET http://TARGET/status/204: 204 No Content Output: '],
  ['/status/301', 'critical', 'Get "http://TARGET/status/301": 301 response missing Location header'],
  ['/status/404', 'critical', 'HTTP GET http://TARGET/status/404: 404 Not Found Output: body of 404\n'],
  [
    '/status/429',
    'warning',
    'HTTP GET http://TARGET/status/429: 429 Too Many Requests Output: body of 429\n',
  ],
  [
    '/status/500',
    'critical',
    'HTTP GET http://TARGET/status/500: 500 Internal Server Error Output: body of 500\n',
  ],
])('as recorded from Consul: %s is %s', async (path, status, output) => {
  expect(await run(path)).toMatchObject({ status, output });
});

test('the output contains the first 4096 bytes of a long body', async () => {
  const { output } = await run('/big');
  expect(output).toBe(`HTTP GET http://TARGET/big: 200 OK Output: ${'x'.repeat(4_096)}`);
});

test('a redirected check names where it ended, without credentials, session and query', async () => {
  const redirectTo = async (port: number) => {
    const Location = `http://ada:secret@127.0.0.1:${port}/status/200;id=secret?code=secret#secret`;
    return `http://127.0.0.1:${await httpServer((_, response) => response.writeHead(302, { Location }).end())}/`;
  };
  const url = await redirectTo(await target);
  const { output } = await run(url);
  expect(output).toBe(
    `HTTP GET ${url}: 200 OK (redirected to http://TARGET/status/200) Output: body of 200\n`,
  );
  expect(outputText(output)).toBe(`200 OK\nGET ${url}, redirected to http://TARGET/status/200`);

  const port = await closedPort();
  const deadEnd = await redirectTo(port);
  expect(outputText((await run(deadEnd)).output)).toBe(
    `connection refused\nGET ${deadEnd}\nRedirected to http://127.0.0.1:${port}/status/200`,
  );
});

test('only a check that has never had a response is advised to use https', async () => {
  let isAlive = false;
  const port = await httpServer((request, response) => (isAlive ? response.end() : request.socket.end()));
  const spec = define({ http: `http://127.0.0.1:${port}/`, interval: '10s' }).spec as SpecOf<'http'>;
  const cause = async () => outputText((await checkType.run(spec, context())).output).split('\n')[0];
  expect(await cause()).toContain('use https://');
  isAlive = true;
  expect(await cause()).toBe('200 OK');
  isAlive = false;
  expect(await cause()).toBe('the server closed the connection without a response');
});

const apiKey = { header: { 'X-Api-Key': 'abc' } };

// biome-ignore format: a table
test.each([
  [{ header: { 'User-Agent': 'Gatus/1.0', 'X-Tenant': 'shop' } }, 'passing', /"user-agent":"Gatus\/1.0","x-tenant":"shop"/],
  [apiKey, 'warning', /^the header X-Api-Key was not sent after the redirect/],
  [{ header: { 'X-Tenant': 'from-a-file' } }, 'warning', /^the header X-Tenant was not sent/],
  [{ ...apiKey, assert: { status: 200, body_not: 'error' } }, 'warning', /X-Api-Key was not sent/],
  [{ ...apiKey, assert: { json: { error: { exists: false } } } }, 'warning', /X-Api-Key was not sent/],
  [{ ...apiKey, assert: { body: 'host' } }, 'passing', /X-Api-Key was not sent/],
  [{ ...apiKey, assert: { json: { host: { exists: true } } } }, 'passing', /X-Api-Key was not sent/],
  [{ ...apiKey, assert: { body: 'x-api-key' } }, 'critical', /X-Api-Key was not sent/],
  [{ ...apiKey, trust_redirects: true, assert: { body: 'x-api-key' } }, 'passing', /^HTTP GET/],
])('after a redirect to another server, a check with %j is %s', async (keys, status, output) => {
  const Location = `http://127.0.0.1:${await target}/seen`;
  const port = await httpServer((_, response) => response.writeHead(302, { Location }).end());
  const { spec } = define({ http: `http://127.0.0.1:${port}/`, interval: '10s', ...keys });
  const redact = (text: string) => text.replace('from-a-file', '***');
  expect(await checkType.run(spec as SpecOf<'http'>, context({ redact }))).toMatchObject({
    status,
    output: expect.stringMatching(output),
  });
});

test('disable_redirects treats a redirect as the response', async () => {
  expect(await run('/redir', { disable_redirects: true })).toMatchObject({ status: 'critical' });
});

test.each([
  [false, {}, undefined],
  [true, {}, 'no-cache'],
  [true, { Accept: 'text/html' }, 'no-cache'],
  [true, { 'cache-control': 'max-age=60' }, 'max-age=60'],
  [true, { 'Cache-Control': '' }, ''],
])(
  'a check (of a target: %s) with the headers %j sends Cache-Control: %s',
  async (isOfTarget, header, sent) => {
    const { spec } = define({ http: `http://127.0.0.1:${await target}/seen`, interval: '10s', header });
    const own = { ...(spec as SpecOf<'http'>), ...(isOfTarget && { isOfTarget }) };
    const { output } = await checkType.run(own, context());
    expect(JSON.parse(output.slice(output.indexOf('{')))['cache-control']).toBe(sent);
  },
);

test.each([
  ['/', '/?'],
  ['/a?b=c%20d&e#top', '/a?b=c%20d&e&'],
])('cache_bust requests %s with a new parameter in each run, which the output lacks', async (path, start) => {
  const seen: string[] = [];
  const port = await httpServer((request, response) => response.end(void seen.push(request.url!)));
  const once = () => run(`http://127.0.0.1:${port}${path}`, { cache_bust: true });
  expect((await once()).output).toBe((await once()).output);
  expect(seen.map((url) => url.split('rollcall_cache_bust=')[0])).toEqual([start, start]);
  expect(seen[0]).not.toBe(seen[1]);
});

test('a result says whether the server has answered', async () => {
  const resets = await httpServer((request) => request.socket.resetAndDestroy());
  const hangs = await httpServer(() => {});
  const at = (port: number) => `http://127.0.0.1:${port}/`;
  for (const url of ['/status/500', '/status/301', at(await closedPort()), at(resets)])
    expect(await run(url), url).toMatchObject({ status: 'critical', hasAnswered: true });
  const noNameServer = { dns_server: `127.0.0.1:${await closedPort()}` };
  const short = { timeoutMs: 100 };
  for (const result of [
    await run(at(hangs), {}, short),
    await run('http://shop.example/', noNameServer, short),
  ])
    expect([result.status, result.hasAnswered ?? false]).toEqual(['critical', false]);
});

test('headers of the definition replace the default headers', async () => {
  const { output } = await run('/seen', { header: { 'user-agent': ['mine'], Host: ['example.test'] } });
  const seen = JSON.parse(output.slice(output.indexOf('{')));
  expect(seen).toMatchObject({
    host: 'example.test',
    'user-agent': 'mine',
    accept: 'text/plain, text/*, */*',
  });
  expect((await run('/seen')).output).toContain('"user-agent":"Consul Health Check"');
});

test("a refused connection and a timeout have Consul's texts", async () => {
  const refused = await closedPort();
  expect(await run(`http://127.0.0.1:${refused}/`)).toMatchObject({
    status: 'critical',
    output: `Get "http://127.0.0.1:${refused}/": dial tcp 127.0.0.1:${refused}: connect: connection refused`,
  });
  const silent = await tcpServer();
  expect(await run(`http://127.0.0.1:${silent}/health`, {}, { timeoutMs: 80 })).toMatchObject({
    status: 'critical',
    output: `Get "http://127.0.0.1:${silent}/health": context deadline exceeded (Client.Timeout exceeded while awaiting headers)`,
  });
});

test('a service that still serves its open connections, but accepts no new ones, is critical', async () => {
  // It ignores `Connection: close`, so a client that kept the connection would get more responses.
  const service = createServer((socket) => {
    socket.on('data', () => socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok'));
    socket.on('error', () => {});
  });
  await once(service.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}/`;
  expect((await run(url)).status).toBe('passing');
  service.close();
  expect(await run(url)).toMatchObject({
    status: 'critical',
    output: expect.stringContaining('connection refused'),
  });
});

test('the certificate is read for an assertion on its expiry', async () => {
  const port = await httpsServer('good', (_request, response) => response.end());
  const keys = { tls_skip_verify: true, assert: { certificate_days: { warning: 100_000 } } };
  expect(await run(`https://127.0.0.1:${port}/`, keys)).toMatchObject({
    status: 'warning',
    output: expect.stringContaining('the certificate is valid for'),
  });
});

test("an assertion on the status replaces Consul's rule, other assertions do not", async () => {
  expect((await run('/status/404', { assert: { status: 404 } })).status).toBe('passing');
  expect((await run('/status/200', { assert: { status: 404 } })).status).toBe('critical');
  expect((await run('/status/500', { assert: { body: 'body of 500' } })).status).toBe('critical');
  const warned = await run('/status/429', { assert: { body: 'body' } });
  expect(warned.status).toBe('warning');
});

test('failed assertions come before the response in the output', async () => {
  expect((await run('/status/200', { assert: { body: 'ready' } })).output).toBe(
    'body lacks "ready"\nHTTP GET http://TARGET/status/200: 200 OK Output: body of 200\n',
  );
});

test('assertions check more of the body than the output contains', async () => {
  const deep = await httpServer((_request, response) => response.end(`${' '.repeat(100_000)}ready`));
  const result = await run(`http://127.0.0.1:${deep}/`, { assert: { body: 'ready' } });
  expect(result.status).toBe('passing');
  expect(result.output.length).toBeLessThan(4_200);
});

test('a truncated body is critical unless it is allowed, and always fails an assertion on the body', async () => {
  const port = await rawServer('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{"status":"up"}');
  const url = `http://127.0.0.1:${port}/`;
  expect(await run(url)).toMatchObject({ status: 'critical' });
  expect(await run(url, { allow_incomplete_body: true })).toMatchObject({
    status: 'passing',
    output: `HTTP GET ${url}: 200 OK Output: {"status":"up"}\nThe body is incomplete: unexpected EOF`,
  });
  const asserted = await run(url, { allow_incomplete_body: true, assert: { json: { status: 'up' } } });
  expect(asserted.status).toBe('critical');
  expect(asserted.output).toContain('the body is incomplete: unexpected EOF\n');
});

test('a check with an assertion accepts what curl accepts, unless it says otherwise', async () => {
  const assert = { json: { accept: '*/*' } };
  expect(await run('/seen', { assert })).toMatchObject({ status: 'passing' });
  expect(await run('/seen', { assert, header: { accept: 'text/xml' } })).toMatchObject({
    status: 'critical',
  });
});

test('the method is sent in upper case', async () => {
  expect((await run('/status/200', { method: 'get' })).output).toMatch(/^HTTP GET .*: 200 OK/);
});

test('a failure names the proxy, without its password', async () => {
  const proxy = `127.0.0.1:${await httpServer((_request, response) => response.writeHead(503).end())}`;
  const { output } = await run('http://shop.test/', { proxy: `http://me:secret@${proxy}` });
  expect(outputText(output)).toBe(
    `503 Service Unavailable (through the proxy ${proxy})\nGET http://shop.test/`,
  );
  const closing = `127.0.0.1:${await rawServer('')}`;
  expect((await run('http://shop.test/', { proxy: `http://${closing}` })).output).toContain(
    `proxy ${closing}`,
  );
});

test('a port with only HTTP/2 is named as such', async () => {
  const port = await listening(createHttp2Server().on('sessionError', () => {}));
  expect((await run(`http://127.0.0.1:${port}/`)).output).toContain('speaks only HTTP/2');
});

test.each([
  ['http://[fe80::5%25eth0]:8000/', 'with a zone'],
  ['http://shop.test:80800/', 'at most 65535'],
  ['shop.test', 'begins with http://'],
])('%s is refused with its true reason', (http, reason) => {
  expect(parseCheckDefinition({ name: 'web', http, interval: '10s' })).toMatchObject({
    errors: [{ message: expect.stringContaining(reason) }],
  });
});
