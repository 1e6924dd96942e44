import type http from 'node:http';
import net from 'node:net';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../../checks/host/network/http.ts';
import { type ProxyFor, proxyFromEnvironment } from '../../../../checks/host/network/http-proxy.ts';
import { textOf } from '../../../../checks/output-buffer.ts';
import { httpCheck } from '../../../../checks/types/http.ts';
import { hostClock } from '../../../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../../../proto/schema/definitions.ts';
import { serve } from '../../../http/serve.ts';
import { define } from '../../fakes.ts';
import { context } from '../../real-host.ts';
import { closedPort, closeServers, dnsServer, httpServer, httpsServer, trustTestCa } from '../servers.ts';

afterAll(closeServers);

function proxyOf(url: string, env: Record<string, string>): string | undefined {
  return proxyFromEnvironment(env)(new URL(url))?.host;
}

test.each([
  ['http://a.test/', 'plain:3128'],
  ['https://a.test/', 'secure:3129'],
  ['http://localhost/', undefined],
  ['http://127.8.9.1/', undefined],
  ['http://[::1]:8080/', undefined],
  ['http://[::ffff:127.0.0.1]/', undefined],
])('requests use the proxy of their protocol, except to loopback addresses: %s', (url, proxy) => {
  expect(proxyOf(url, { HTTP_PROXY: 'plain:3128', https_proxy: 'http://secure:3129' })).toBe(proxy);
});

// The rules of Go's package golang.org/x/net/http/httpproxy.
test.each([
  ['*', 'http://a.test/', false],
  ['b.test, a.test', 'http://a.test/', false],
  ['a.test', 'http://A.test:8080/', false],
  ['a.test', 'http://sub.a.test/', false],
  ['a.test', 'http://nota.test/', true],
  ['.a.test', 'http://sub.a.test/', false],
  ['.a.test', 'http://a.test/', true],
  ['*.a.test', 'http://sub.a.test/', false],
  ['a.test:8080', 'http://a.test:8080/', false],
  ['a.test:8080', 'http://a.test/', true],
  ['a.test:80', 'http://a.test/', false],
  ['192.0.2.7', 'http://192.0.2.7/', false],
  ['192.0.2.7:81', 'http://192.0.2.7/', true],
  ['192.0.2.0/24', 'http://192.0.2.7/', false],
  ['192.0.2.0/24', 'http://198.51.100.7/', true],
  ['2001:db8::1', 'http://[2001:db8::1]/', false],
  ['[2001:db8::1]:80', 'http://[2001:db8::1]/', false],
  ['2001:db8::/32', 'http://[2001:db8::1]/', false],
  ['', 'http://a.test/', true],
])('NO_PROXY=%s and %s: proxy %s', (noProxy, url, usesProxy) => {
  expect(proxyOf(url, { HTTP_PROXY: 'proxy:3128', NO_PROXY: noProxy })).toBe(
    usesProxy ? 'proxy:3128' : undefined,
  );
});

/** A proxy that connects every tunnel to one local port, and records its requests. */
async function startProxy(targetPort: number, status = 200) {
  const requests: string[] = [];
  const record = ({ method, url, headers }: http.IncomingMessage) =>
    requests.push(`${method} ${url} ${headers['proxy-authorization'] ?? ''}`.trim());
  const { port, listener } = await serve((_, response) => {
    record(response.req);
    return { body: 'from the proxy' };
  });
  listener.on('connect', (request, socket) => {
    record(request);
    if (status !== 200) return socket.end(`HTTP/1.1 ${status} Forbidden\r\n\r\n`);
    const upstream = net.connect(targetPort, '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 Connection established\r\n\r\n');
      upstream.pipe(socket).pipe(upstream);
    });
    for (const each of [upstream, socket]) each.on('error', () => {});
  });
  return { requests, port };
}

function get(url: string, proxy: string) {
  const proxyFor: ProxyFor = () => new URL(proxy);
  return hostHttp(hostLookup(), proxyFor).request({
    needsCertificate: true,
    ...{ method: 'GET', url, headers: [], body: '', tls: trustTestCa },
    ...{ timeoutMs: 10_000, bodyBytesMax: 1_000, redirectsMax: 0 },
  });
}

test('an http request is sent to the proxy with its whole URL', async () => {
  const { port, requests } = await startProxy(0);
  const response = await get('http://web.test/health?full=1', `http://user:secret@127.0.0.1:${port}`);
  expect(textOf(response.body)).toBe('from the proxy');
  const credentials = Buffer.from('user:secret').toString('base64');
  expect(requests).toEqual([`GET http://web.test/health?full=1 Basic ${credentials}`]);
});

test('an https request goes through a tunnel, and the certificate of the server is verified', async () => {
  const target = await httpsServer('good', (request, response) => response.end(request.url));
  const { port, requests } = await startProxy(target);
  const response = await get(`https://localhost:${target}/health`, `http://127.0.0.1:${port}`);
  expect(textOf(response.body)).toBe('/health');
  expect(response.certificate).toMatchObject({ subject: 'localhost' });
  expect(requests).toEqual([`CONNECT localhost:${target}`]);
});

test('errors name the proxy', async () => {
  const closed = await closedPort();
  await expect(get('http://web.test/', `http://127.0.0.1:${closed}`)).rejects.toThrow(
    `proxyconnect tcp: dial tcp 127.0.0.1:${closed}: connect: connection refused`,
  );
  const { port } = await startProxy(0, 403);
  await expect(get('https://web.test/', `http://127.0.0.1:${port}`)).rejects.toThrow(
    `proxy 127.0.0.1:${port} refused to connect: 403 Forbidden`,
  );
  await expect(get('http://web.test/', 'socks5://127.0.0.1:1')).rejects.toThrow(
    'SOCKS proxies are not supported',
  );
});

test('a check of a Unix socket uses no proxy', async () => {
  const port = await httpServer((_request, response) => response.end());
  const request = {
    ...{ method: 'GET', url: 'http://docker/', headers: [], body: '' },
    socketPath: '/no/such.sock',
  };
  const client = hostHttp(hostLookup(), () => new URL(`http://127.0.0.1:${port}`));
  await expect(
    client.request({ ...request, timeoutMs: 10_000, bodyBytesMax: 100, redirectsMax: 0 }),
  ).rejects.toThrow('dial unix /no/such.sock');
});

/** With a proxy in the environment that refuses connections. */
async function runCheck(keys: object) {
  const unreachable = new URL(`http://127.0.0.1:${await closedPort()}`);
  const client = hostHttp(hostLookup(), () => unreachable);
  const { spec } = define({ interval: '10s', ...keys });
  return httpCheck(client, hostClock()).run(spec as SpecOf<'http'>, context());
}

test('the proxy of a check replaces that of the environment', async () => {
  const { port } = await startProxy(0);
  const http = `http://127.0.0.1:${await httpServer((_request, response) => response.end('direct'))}/`;
  const assert = { body_equals: 'from the proxy' };
  expect(await runCheck({ http, assert, proxy: `http://127.0.0.1:${port}` })).toMatchObject({
    status: 'passing',
  });
  expect((await runCheck({ http, proxy: 'none' })).output).toMatch(/Output: direct$/);
  expect((await runCheck({ http })).output).toContain('proxyconnect');
});

test('dns_server resolves the names of a check, also those of redirects', async () => {
  const port = await httpServer(({ headers: { host } }, response) =>
    response.writeHead(host!.startsWith('a.') ? 302 : 200, { Location: `http://b.test:${port}/` }).end(host),
  );
  const names = await dnsServer((question) => (/^[ab]\.test A$/.test(question) ? ['127.0.0.1'] : 'NXDOMAIN'));
  const run = (host: string) =>
    runCheck({ http: `http://${host}:${port}/`, proxy: 'none', dns_server: `127.0.0.1:${names}` });
  expect((await run('a.test')).output).toContain(`Output: b.test:${port}`);
  expect((await run('c.test')).output).toContain(`lookup c.test on 127.0.0.1:${names}: no such host`);
});
