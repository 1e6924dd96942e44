/**
 * What callers without credentials can take from the ports of a real agent, and that honest clients still get
 * through.
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { pipelinedMax } from '../../../../agent/api/http/pipelining.ts';
import { freePort } from '../../../ports.ts';
import { countClosed, openClient, openClients } from '../../../sockets.ts';
import { AgentHarness } from '../../agent-harness.ts';

const secret = '11111111-2222-3333-4444-555555555555';
const token = `X-Consul-Token: ${secret}`;
const mebibyte = 1024 * 1024;
const perAddressMax = 1_152;
const ports = { http: 0, status_page: await freePort() };
const harness = new AgentHarness(afterAll);

const head = (request: string, ...headers: string[]) =>
  [`${request} HTTP/1.1`, 'Host: localhost', ...headers, '\r\n'].join('\r\n');
const ask = (method: 'GET' | 'PUT', path: string, body?: unknown) =>
  harness.request(method, path, body, { 'X-Consul-Token': secret });

beforeAll(async () => {
  harness.write(`
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${secret}}}
status_page: {groups: [{name: Shop, services: [{service: shop}]}]}
ports: {status_page: ${ports.status_page}}
`);
  await harness.start();
  ports.http = Number(new URL(harness.url).port);
  const write = async () => expect((await ask('PUT', '/v1/kv/watched', 1)).text).toBe('true');
  await vi.waitFor(write, { timeout: 60_000, interval: 100 });
});

test.each([
  ['status_page', 'GET /unknown', 404],
  ['status_page', 'GET /v1/status/page', 200],
  ['status_page', 'POST /', 403],
  ['http', 'PUT /v1/unknown', 404],
  ['http', 'PUT /v1/kv/key', 403],
  ['http', 'PUT /v1/snapshot', 403],
  ['http', 'PUT /v1/agent/service/register', 403],
  ['http', 'PUT /v1/txn', 403],
] as const)('on ports.%s, %s gets status %i without its body', async (port, request, status) => {
  for (const more of [[], ['Expect: 100-continue'], ['Connection: close']]) {
    const { received } = await openClient(ports[port], head(request, 'Content-Length: 500000', ...more));
    await expect.poll(received, { interval: 5 }).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
  }
});

test('a write whose Content-Length follows 100 other headers is refused, and not stored without its body', async () => {
  const others = Array.from({ length: 120 }, (_, at) => `X-${at}: 1`);
  const { received } = await openClient(
    ports.http,
    `${head('PUT /v1/kv/many', token, ...others, 'Content-Length: 2')}42`,
  );
  await expect.poll(received, { interval: 5 }).toMatch(/^HTTP\/1.1 431 /);
});

test('a login cannot send a large body', async () => {
  const { received } = await openClient(ports.http, head('POST /v1/acl/login', 'Content-Length: 500000'));
  await expect.poll(received, { interval: 5 }).toMatch(/^HTTP\/1.1 413 /);
});

test('an allowed request is invited to send its body', async () => {
  const request = head('PUT /v1/kv/key', token, 'Content-Length: 2', 'Expect: 100-continue');
  const { socket, received } = await openClient(ports.http, request);
  await expect.poll(received).toContain('100 Continue');
  socket.write('ok');
  await expect.poll(received).toMatch(/200 OK.*true$/s);
});

test('a client can finish sending a refused body, and its connection is closed only then', async () => {
  const request = head('PUT /v1/kv/key', `Content-Length: ${8 * mebibyte}`, 'Connection: close');
  const { socket, received } = await openClient(ports.http, request);
  expect(await new Promise((resolve) => socket.write(Buffer.alloc(8 * mebibyte), resolve))).toBeFalsy();
  await expect.poll(() => socket.closed).toBe(true);
  expect([socket.errored, received().slice(0, 12)]).toEqual([null, 'HTTP/1.1 403']);
});

test('unfinished bodies without a token share 16 MiB, and those with a token do not count', async () => {
  const unfinished = (request: string, bytes: number, ...headers: string[]) =>
    head(request, `Content-Length: ${bytes}`, ...headers) + ' '.repeat(bytes - 1);
  const known = await openClients(20, ports.http, unfinished('PUT /v1/catalog/register', mebibyte, token));
  const unknown = await openClients(600, ports.http, unfinished('POST /v1/acl/login', 32 * 1024));
  await expect.poll(() => countClosed(unknown)).toBeGreaterThanOrEqual(80);
  expect(countClosed(known)).toBe(0);
});

test('a few pipelined requests are answered, and too many close the connection', async () => {
  const flood = await openClient(ports.status_page, head('GET /status').repeat(pipelinedMax + 50));
  await expect.poll(() => flood.socket.closed).toBe(true);
  const { received } = await openClient(ports.status_page, head('GET /v1/status/page').repeat(20));
  await expect.poll(() => received().match(/200 OK/g)?.length).toBe(20);
});

test('a reverse proxy keeps 700 connections to the status page while another address floods it', async () => {
  const proxy = await openClients(700, ports.status_page, head('GET /v1/status/page'));
  await expect.poll(() => proxy.every(({ received }) => received().includes('200 OK'))).toBe(true);
  const flood = await openClients(900, ports.status_page, '', '127.0.0.2');
  await expect.poll(() => countClosed(flood)).toBeGreaterThanOrEqual(64);
  expect(countClosed(proxy)).toBe(0);
});

test('1,000 watchers keep waiting while their own address floods the port, and the refusals are counted', async () => {
  const countRefused = async () => {
    const { text } = await ask('GET', '/v1/agent/metrics?format=prometheus');
    return Number(/^rollcall_connections_refused_total\{port="http"\} (\d+)$/m.exec(text)![1]);
  };
  const refusedBefore = await countRefused();
  const { headers } = await fetch(`http://127.0.0.1:${ports.http}/v1/kv/watched?token=${secret}`);
  const watch = head(`GET /v1/kv/watched?raw&index=${headers.get('x-consul-index')}`, token);
  const watchers = await openClients(1_000, ports.http);
  for (const { socket } of watchers) socket.write(watch);
  await ask('GET', '/v1/kv/watched');
  const flood = await openClients(perAddressMax + 100, ports.http);
  await expect.poll(() => countClosed(flood)).toBe(100);
  await ask('PUT', '/v1/kv/watched', 42);
  await expect.poll(() => watchers.filter(({ received }) => received().endsWith('42')).length).toBe(1_000);
  expect(await countRefused()).toBeGreaterThanOrEqual(refusedBefore + 100);
});
