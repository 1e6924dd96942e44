/** Opens the connection for an HTTP request, directly or through a proxy. */

import { isIP, type Socket } from 'node:net';
import { formatAddress } from '../../../proto/parse/address.ts';
import { type HttpRequest, NetworkError } from '../../../proto/runtime/check-host.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import type { Lookup } from '../dns/lookup.ts';
import { connectTcp, startTls } from './connect.ts';
import { openTunnel } from './http-proxy.ts';
import { networkError } from './network-error.ts';
import { tlsOptions } from './tls-options.ts';

export const defaultTls: TlsSettings = {
  serverName: '',
  skipVerify: false,
  caFile: '',
  certFile: '',
  keyFile: '',
};

export interface ConnectOptions {
  readonly proxy: URL | null;
  readonly tls: TlsSettings | undefined;
  /** Application protocols to offer in the TLS handshake (ALPN). */
  readonly protocols: string[];
  readonly lookup: Lookup;
  readonly signal: LightAbortSignal;
  /** With a proxy, `lookup` is that of the proxy's name, and `connect` lasts until the tunnel is open. */
  readonly onPhase?: HttpRequest['onPhase'];
}

/**
 * Opens a connection for a request to `url`. With a proxy and an `http:` URL, the connection only leads to
 * the proxy, so the request line must contain the whole URL.
 */
export async function connectToUrl(
  url: URL,
  { proxy, tls = defaultTls, protocols, lookup, signal, onPhase }: ConnectOptions,
): Promise<Socket> {
  const target = endpointOf(url);
  // The proxy resolves host names, because this host may be unable to. IP addresses and localhost still go
  // through `lookup`, which rejects forbidden addresses. Otherwise a check distributed with `rollcall apply`
  // could reach such an address through the proxy.
  if (proxy !== null && (isIP(target.host) !== 0 || target.host === 'localhost'))
    await lookup(target.host, signal, target.port);
  const socket =
    proxy === null
      ? await connectTcp(target, lookup, signal, onPhase)
      : await connectToProxy(proxy, lookup, signal, onPhase);
  if (url.protocol !== 'https:') return socket;
  try {
    if (proxy !== null) await openTunnel(socket, formatAddress(target), proxy, signal);
    onPhase?.(null);
    const options = await tlsOptions(tls, target.host, signal);
    onPhase?.('tls');
    return await startTls(socket, { ...options, ALPNProtocols: protocols }, signal);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function connectToProxy(
  proxy: URL,
  lookup: Lookup,
  signal: LightAbortSignal,
  onPhase: HttpRequest['onPhase'],
): Promise<Socket> {
  if (proxy.protocol === 'socks5:') throw new NetworkError('PROXY', 'SOCKS proxies are not supported', true);
  const endpoint = endpointOf(proxy);
  try {
    const options = proxy.protocol === 'http:' ? null : await tlsOptions(defaultTls, endpoint.host);
    const socket = await connectTcp(endpoint, lookup, signal, onPhase);
    return options === null ? socket : await startTls(socket, options, signal);
  } catch (error) {
    const { code, message } = networkError(error, 'tcp', endpoint);
    // Mark the error as a fault of this host. If the proxy cannot be reached, nothing is known about the
    // health of the server behind it.
    throw new NetworkError(code, `proxyconnect tcp: ${message}`, true);
  }
}

export function endpointOf(url: URL): Endpoint {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  return { host, port: Number(url.port) || (url.protocol === 'https:' ? 443 : 80) };
}
