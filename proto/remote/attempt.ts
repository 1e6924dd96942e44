/** One attempt to connect to a remote port, step by step; see `dialSteps`. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import net from 'node:net';
import tls from 'node:tls';
import { WebSocket } from 'ws';
import { formatAddress } from '../parse/address.ts';
import type { ByteStream } from '../rpc/byte-stream.ts';
import { requestTunnel } from '../runtime/network/http-tunnel.ts';
import { tlsNameOptions } from '../runtime/network/tls-name.ts';
import { trustedPems } from '../runtime/network/trusted-pems.ts';
import type { DialAttempt } from './dial.ts';
import { failureOfConnect, failureOfError, failureOfUpgrade, otherCluster, type Route } from './failures.ts';
import { type Credentials, connectTls, handshakeOf } from './inner-tls.ts';
import type { Addresses, Names } from './names.ts';
import { type DialStep, RemoteDialError } from './network.ts';
import { endpointOf } from './url.ts';
import { streamOf, webSocketOptions } from './websocket-stream.ts';

/**
 * How long one address of a name may take before the next is tried. The default of Node.js is too short for a
 * slow link.
 */
const addressTimeoutMs = 2_500;

export interface AttemptOptions {
  readonly url: string;
  readonly proxy: URL | null;
  /** The address that the proxy is asked for. Default: the host of the URL. */
  readonly address: string | undefined;
  readonly subprotocol: string;
  readonly credentials: Credentials;
  readonly names: Names;
}

export class Attempt implements DialAttempt {
  readonly connected: Promise<Attempt>;
  stream: ByteStream | undefined;
  isHeldByProxy = false;
  readonly #cancelled = Promise.withResolvers<never>();
  readonly cancelled = this.#cancelled.promise;
  readonly #url: string;
  readonly #route: Route;
  readonly #socket = new net.Socket().on('error', () => {});
  #step: DialStep = 'dns';
  #stepStartedMs = 0;

  /** Starts the attempt. */
  constructor(options: AttemptOptions) {
    this.#url = options.url;
    this.#route = { url: new URL(options.url), proxy: options.proxy };
    this.connected = this.#run(options);
  }

  async #run({ address, subprotocol, credentials, names }: AttemptOptions): Promise<Attempt> {
    const { url, proxy } = this.#route;
    try {
      const trusted = proxy?.protocol === 'https:' ? await this.#do('proxy', authoritiesOfHost()) : null;
      const { host, port } = endpointOf(proxy ?? url);
      const addresses = await this.#do('dns', names.resolve(host));
      await this.#do('tcp', this.#connect(host, port, addresses));
      const remote = { host: this.#socket.remoteAddress ?? host, port };
      let socket = this.#socket;
      // The proxy gets a password, so its certificate is verified. The certificate of the URL protects no
      // secret.
      if (proxy !== null && trusted !== null)
        socket = await this.#do('proxy', secure(socket, proxy, trusted));
      if (proxy !== null) await this.#do('proxy', this.#openTunnel(socket, proxy, address));
      if (url.protocol === 'https:') socket = await this.#do('https', secure(socket, url, null));
      const bytes = await this.#do('websocket', this.#upgrade(socket, subprotocol));
      const stream = await this.#do('tls', connectTls(bytes, remote, credentials));
      if (stream === null) {
        const failure = otherCluster(
          url.host,
          'with a certificate that is not that of a server of this cluster',
        );
        throw new RemoteDialError(this.#url, failure);
      }
      names.keep(host, addresses);
      this.stream = stream;
      return this;
    } catch (error) {
      if (error instanceof RemoteDialError) throw error;
      const waitedMs = performance.now() - this.#stepStartedMs;
      throw new RemoteDialError(this.#url, failureOfError(this.#step, error, this.#route, waitedMs));
    }
  }

  cancel(): void {
    this.isHeldByProxy = false;
    this.#cancelled.reject(Object.assign(new Error('cancelled'), { code: 'ABORT_ERR' }));
    this.#socket.destroy();
  }

  #do<T>(step: DialStep, work: Promise<T>): Promise<T> {
    this.#step = step;
    this.#stepStartedMs = performance.now();
    return Promise.race([this.cancelled, work]);
  }

  async #connect(host: string, port: number, addresses: Addresses): Promise<void> {
    this.#socket.setNoDelay().connect({
      host,
      port,
      lookup: (_name, _options, done) => process.nextTick(done, null, addresses),
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: addressTimeoutMs,
    });
    await once(this.#socket, 'connect');
  }

  /**
   * Uses CONNECT also for an `http://` URL, because proxies drop the upgrade from a request that they
   * forward.
   */
  async #openTunnel(socket: net.Socket, proxy: URL, address?: string): Promise<void> {
    const { url } = this.#route;
    const { host, port } = endpointOf(url);
    this.isHeldByProxy = true;
    const answer = await requestTunnel(socket, formatAddress({ host: address ?? host, port }), proxy);
    this.isHeldByProxy = answer.statusCode! >= 500;
    if (answer.statusCode === 200) return;
    throw new RemoteDialError(this.#url, failureOfConnect(answer, url, proxy));
  }

  #upgrade(socket: net.Socket, subprotocol: string) {
    return new Promise<ReturnType<typeof streamOf>>((resolve, reject) => {
      const webSocket = new WebSocket(this.#route.url.href, subprotocol, {
        ...webSocketOptions,
        createConnection: () => socket,
        // Some web application firewalls refuse a request without this header.
        headers: { 'User-Agent': 'rollcall' },
      });
      webSocket.on('error', reject);
      webSocket.once('open', () => resolve(streamOf(webSocket)));
      webSocket.once('unexpected-response', (_, answer: IncomingMessage) => {
        // A Squid that inspects TLS accepts every CONNECT, and reports its failure here.
        this.isHeldByProxy = answer.statusCode! >= 500 && 'x-squid-error' in answer.headers;
        const issuer = this.#route.url.protocol === 'https:' ? issuerOf(socket as tls.TLSSocket) : '';
        reject(new RemoteDialError(this.#url, failureOfUpgrade(answer, this.#route, issuer)));
      });
    });
  }
}

function issuerOf(socket: tls.TLSSocket): string {
  const { O, CN } = socket.getPeerCertificate()?.issuer ?? {};
  return [...new Set([O, CN].flat())].filter(Boolean).join(', ');
}

/** Building a context takes 0.1 s, and an agent without a connection makes many attempts. */
let latest: { readonly ca: string; readonly context: tls.SecureContext } | undefined;

/** Returns a context that trusts the same authorities as a check. */
async function authoritiesOfHost(): Promise<tls.SecureContext> {
  const read = (path: string) => readFile(path, 'utf8').catch(() => '');
  const ca = (await trustedPems({ caFile: '' }, { named: read, bundle: read })).join('\n');
  if (latest?.ca !== ca) latest = { ca, context: tls.createSecureContext({ ca }) };
  return latest.context;
}

/** Without `trusted`, every certificate is accepted. */
async function secure(
  socket: net.Socket,
  url: URL,
  trusted: tls.SecureContext | null,
): Promise<tls.TLSSocket> {
  const { host } = endpointOf(url);
  const secured = tls.connect({
    socket,
    ...tlsNameOptions(host),
    rejectUnauthorized: trusted !== null,
    // An empty list keeps Node.js from loading its root certificates, which cost memory.
    ...(trusted === null ? { ca: [] } : { secureContext: trusted }),
  });
  await handshakeOf(secured, 'secureConnect');
  return secured;
}
