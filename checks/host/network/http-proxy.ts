/**
 * Selects the proxy for an HTTP check. As in Consul, HTTP_PROXY, HTTPS_PROXY and NO_PROXY are interpreted by
 * the rules of Go's `http.ProxyFromEnvironment`.
 */

import { BlockList, isIP, type Socket } from 'node:net';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import { requestTunnel } from '../../../proto/runtime/network/http-tunnel.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { unlessAborted } from './deadline.ts';

/** Returns the proxy to use for a URL, or null to connect directly. */
export type ProxyFor = (url: URL) => URL | null;

/**
 * Tests whether one NO_PROXY entry matches a host and port. `host` must be in lower case and without
 * brackets.
 */
type Exclusion = (host: string, port: string) => boolean;

type Environment = Readonly<Record<string, string | undefined>>;

export function proxyFromEnvironment(env: Environment): ProxyFor {
  const httpProxy = parseProxy(env.HTTP_PROXY || env.http_proxy || '');
  const httpsProxy = parseProxy(env.HTTPS_PROXY || env.https_proxy || '');
  if (httpProxy === null && httpsProxy === null) return () => null;
  const isDirect = readNoProxy(env);
  return (url) => {
    const proxy = url.protocol === 'https:' ? httpsProxy : httpProxy;
    return proxy === null || isDirect(url) ? null : proxy;
  };
}

/** Returns a test for the URLs that need no proxy: those that NO_PROXY names, and those of loopback. */
export function readNoProxy(env: Environment): (url: URL) => boolean {
  const loopback = new BlockList();
  loopback.addSubnet('127.0.0.0', 8);
  loopback.addAddress('::1', 'ipv6');
  const exclusions = (env.NO_PROXY || env.no_proxy || '')
    .toLowerCase()
    .split(',')
    .map((entry) => parseExclusion(entry.trim()));
  return (url) => {
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const port = url.port || (url.protocol === 'https:' ? '443' : '80');
    if (host === 'localhost' || contains(loopback, host)) return true;
    return exclusions.some((excludes) => excludes(host, port));
  };
}

/** Parses the address of a proxy. A plain `host:port` without a scheme means an HTTP proxy. */
function parseProxy(text: string): URL | null {
  const url = /^(?:https?|socks5):\/\//i.test(text) ? text : `http://${text}`;
  return text !== '' && URL.canParse(url) ? new URL(url) : null;
}

/**
 * Parses one NO_PROXY entry: `*`, a subnet, an IP address, or a domain, which includes its subdomains.
 * `.domain` and `*.domain` match only the subdomains.
 */
function parseExclusion(entry: string): Exclusion {
  if (entry === '*') return () => true;
  const [, subnet = '', prefix] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (isIP(subnet) !== 0 && Number(prefix) <= (isIP(subnet) === 6 ? 128 : 32)) {
    const list = new BlockList();
    list.addSubnet(subnet, Number(prefix), familyOf(subnet));
    return (host) => contains(list, host);
  }
  const [, name = '', port] =
    isIP(entry) === 0 ? (/^\[?(.*?)\]?(?::(\d+))?$/.exec(entry) ?? []) : ['', entry];
  const domain = name.replace(/^\*(?=\.)/, '');
  const matches = (host: string) =>
    host === domain || (isIP(domain) === 0 && host.endsWith(domain.startsWith('.') ? domain : `.${domain}`));
  return (host, itsPort) => domain !== '' && matches(host) && (port === undefined || port === itsPort);
}

function contains(list: BlockList, host: string): boolean {
  return isIP(host) !== 0 && list.check(host, familyOf(host));
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4';
}

/**
 * Asks the proxy at the other end of `socket` to open a tunnel to `target` (`host:port`). Afterwards the
 * socket is connected to the target.
 */
export async function openTunnel(
  socket: Socket,
  target: string,
  proxy: URL,
  signal: LightAbortSignal,
): Promise<void> {
  const response = await unlessAborted(signal, requestTunnel(socket, target, proxy));
  if (response.statusCode === 200) return;
  const { statusCode, statusMessage } = response;
  // The statuses 403 and 407 mean that the proxy refuses this host, which says nothing about the checked
  // server. A 5xx status means that the proxy could not reach the server.
  const isLocal = statusCode === 403 || statusCode === 407;
  throw new NetworkError(
    'PROXY',
    `proxy ${proxy.host} refused to connect: ${statusCode} ${statusMessage}`,
    isLocal,
  );
}
