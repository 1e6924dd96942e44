/**
 * A server that `rollcall init` has made, behind several proxies at once, and the tests that every proxy must
 * pass.
 */
import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { type EnrolledWalkthrough, GuideCluster } from '../../docs/enrolled-walkthrough.ts';
import type { PeerProcess } from '../../interop/programs/peer-process.ts';
import { freePort } from '../../ports.ts';
import { type ProxySetup, startProxy } from './programs.ts';

export const siteName = 'rollcall.example.com';
/** The id has a slash, as that of a failing file system has. */
export const checkId = 'memory:/all';

/** Sends requests through one proxy, with the operator token unless `headers` say otherwise. */
export class ProxyClient {
  readonly url: string;
  readonly port: number;
  readonly token: string;
  readonly #setup: ProxySetup;
  readonly #ca: string;

  constructor(setup: ProxySetup, port: number, { host }: EnrolledWalkthrough) {
    this.url = `${setup.hasDefaults ? 'http' : 'https'}://${siteName}:${port}${setup.prefix ?? ''}`;
    this.port = port;
    this.token = host.read('etc/operator.token');
    this.#setup = setup;
    this.#ca = host.read('rollcall.pem');
  }

  /** The same address without the name, which no resolver knows. */
  get loopbackUrl(): string {
    return this.url.replace(siteName, '127.0.0.1');
  }

  #options(headers: object) {
    const common = { Host: `${siteName}:${this.port}`, 'X-Consul-Token': this.token };
    return { ca: this.#ca, servername: siteName, agent: false, headers: { ...common, ...headers } };
  }

  /** Resolves as soon as the headers of the response have arrived. */
  open(method: string, path: string, headers = {}, body = ''): Promise<IncomingMessage> {
    const { request } = this.#setup.hasDefaults ? http : https;
    return new Promise((resolve, reject) => {
      request(this.loopbackUrl + path, { method, ...this.#options(headers) }, resolve)
        .on('error', reject)
        .end(body);
    });
  }

  /** Returns the status and the body, such as `200 true`. */
  async ask(method: string, path: string, headers = {}, body = ''): Promise<string> {
    const response = await this.open(method, path, headers, body);
    return `${response.statusCode} ${await text(response)}`;
  }

  async openWebSocket(path: string, origin = new URL(this.url).origin): Promise<WebSocket> {
    const socket = new WebSocket(this.loopbackUrl + path, this.#options({ Origin: origin }));
    await once(socket, 'open');
    return socket;
  }

  /**
   * Opens every kind of stream and a blocking query, waits for `idle`, and expects that each then delivers a
   * change.
   */
  async expectDeliveries(idle: () => Promise<void> = async () => {}): Promise<void> {
    const name = `news-${crypto.randomUUID()}`;
    const events = `/v1/events/stream?check=${name}`;
    const streams = [
      [events, 'text/event-stream', name],
      [events, 'application/x-ndjson', name],
      ['/v1/events/local/stream', 'application/x-ndjson', name],
      ['/v1/agent/monitor', '*/*', 'reload'],
    ] as const;
    const readers = await Promise.all(
      streams.map(async ([path, Accept, expected]) => {
        const response = await this.open('GET', path, { Accept, 'Accept-Encoding': 'gzip' });
        // Apache on Debian compresses plain text, which must not delay it.
        const body: Readable =
          response.headers['content-encoding'] === 'gzip' ? response.pipe(createGunzip()) : response;
        const reader = {
          message: `${path} as ${Accept}`,
          expected,
          received: '',
          end: (): unknown => response.destroy(),
        };
        body.on('data', (data) => (reader.received += data));
        return reader;
      }),
    );
    let blocked: Promise<string> | undefined;
    if (!this.#setup.hasDefaults) {
      const socket = await this.openWebSocket(events);
      const reader = { message: 'WebSocket', expected: name, received: '', end: () => socket.terminate() };
      socket.on('message', (data) => (reader.received += data));
      readers.push(reader);
      await this.ask('PUT', `/v1/kv/${name}`, {}, 'old');
      const index = (await this.open('GET', `/v1/kv/${name}`)).resume().headers['x-consul-index'];
      blocked = this.ask('GET', `/v1/kv/${name}?raw&index=${index}&wait=10m`);
    }
    await idle();
    for (const reader of readers) reader.received = '';
    await this.ask(
      'PUT',
      '/v1/agent/check/register',
      {},
      JSON.stringify({ Name: name, TTL: '1h', Status: 'passing' }),
    );
    await this.ask('PUT', `/v1/agent/check/warn/${name}`);
    await this.ask('PUT', `/v1/kv/${name}`, {}, 'new');
    await this.ask('PUT', '/v1/agent/reload');
    for (const reader of readers) {
      await expect
        .poll(() => reader.received, { message: `${this.#setup.name}: ${reader.message}` })
        .toContain(reader.expected);
      reader.end();
    }
    if (blocked) expect(await blocked, this.#setup.name).toBe('200 new');
  }
}

/** Defines the common tests. The returned functions are for further tests of the same suite. */
export function testProxies(setups: readonly ProxySetup[]) {
  const cluster = new GuideCluster();
  const processes: PeerProcess[] = [];
  const clients = new Map<string, ProxyClient>();
  const through = (name: string) => clients.get(name)!;
  let server: EnrolledWalkthrough;

  async function start(): Promise<void> {
    server = await cluster.init('server-1');
    server.save('etc/check.yaml', `checks: [{id: "${checkId}", memory: true, interval: 1h}]`);
    await server.systemctl('reload');
    await server.run(
      `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${siteName} \
        -addext subjectAltName=DNS:${siteName},IP:127.0.0.1 -out rollcall.pem -keyout rollcall.pem.key`,
    );
    for (const setup of setups) {
      const client = new ProxyClient(setup, await freePort(), server);
      const proxy = startProxy(setup, server.host.home, client.port, server.host.ports.http);
      clients.set(setup.name, client);
      processes.push(proxy);
      await expect
        .poll(() => client.ask('GET', '/').catch((error) => `${setup.name}: ${error}\n${proxy.output}`))
        .toBe('200 Consul Agent');
    }
  }

  // The start uses `expect.poll`, which Vitest does not allow in `beforeAll`.
  let started: Promise<void> | undefined;
  beforeEach(() => (started ??= start()));

  afterAll(async () => {
    await Promise.all(processes.map((proxy) => proxy.end('SIGTERM')));
    await cluster.stop();
  });

  describe.each(setups)('$name', ({ name, hasDefaults }) => {
    test('delivers changes to clients that wait for them', () => through(name).expectDeliveries());

    test('leads a browser to the page, and accepts an id with a slash', async () => {
      const client = through(name);
      const { headers } = (await client.open('GET', '/', { Accept: 'text/html' })).resume();
      expect(new URL(headers.location!, `${client.url}/`).href).toBe(`${client.url}/ui`);
      expect(await client.ask('GET', `/ui/nodes/server-1/checks/${encodeURIComponent(checkId)}`)).toMatch(
        /^200 .*<div id="page">/s,
      );
    });

    test('gives a visitor without a token no rights', async () => {
      const ask = (method: string, path: string) => through(name).ask(method, path, { 'X-Consul-Token': '' });
      expect(await ask('GET', '/v1/catalog/nodes')).toBe('200 []');
      for (const path of ['/v1/agent/self', '/v1/agent/monitor', '/v1/events/stream', '/v1/snapshot'])
        expect(await ask('GET', path), path).toMatch(/^403 /);
      for (const path of ['/v1/agent/reload', '/v1/agent/maintenance?enable=true', '/v1/kv/a'])
        expect(await ask('PUT', path), path).toMatch(/^403 /);
    });

    if (hasDefaults) {
      test('a WebSocket is refused with the name of the missing header', async () => {
        const headers = { Connection: 'Upgrade', Upgrade: 'websocket', 'Sec-WebSocket-Key': 'a2V5' };
        expect(await through(name).ask('GET', '/v1/events/stream', headers)).toMatch(
          /^426 .*"Upgrade: websocket"/,
        );
      });
    } else {
      test('refuses the WebSocket of another site', () =>
        expect(through(name).openWebSocket('/v1/events/stream', 'https://other.example')).rejects.toThrow(
          '403',
        ));
    }
  });

  return { through, server: () => server };
}
