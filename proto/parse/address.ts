/**
 * Parses and formats hosts and ports. An IPv6 address has brackets only before a port (`[::1]:8301`); in the
 * program a host never has brackets.
 */
import { isIPv4, isIPv6 } from 'node:net';
import { ExpectedError } from '../errors.ts';
import type { Endpoint } from '../runtime/host.ts';

/** One label of a host name. Names in container networks may contain underscores. */
const label = /^[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?$/;
const hostBytesMax = 253;

/**
 * Looks for two colons first, because compiling the regular expression of `isIPv6` takes a twentieth of a
 * command's time.
 */
export function isIPv6Address(text: string): boolean {
  return text.indexOf(':') !== text.lastIndexOf(':') && isIPv6(text);
}

/** True for an IP address or a valid DNS name; a trailing dot is allowed. */
export function isHost(host: string): boolean {
  if (isIPv4(host) || isIPv6Address(host)) return true;
  const name = host.endsWith('.') ? host.slice(0, -1) : host;
  if (name === '' || name.length > hostBytesMax) return false;
  const labels = name.split('.');
  // Reject a numeric last label: `300.1.2.3` is a mistyped IP address, not a host name.
  return labels.every((part) => label.test(part)) && !/^\d+$/.test(labels.at(-1)!);
}

/**
 * Parses `host`, `host:port`, `[::1]:port`, `[::1]` or `::1`; the port is optional. Throws BAD_REQUEST with
 * the reason for anything else. The last part of an IPv6 address without brackets is never a port.
 */
export function parseAddress(text: string, defaultPort: number): Endpoint {
  const { host, port } = split(text.trim());
  if (host === '') throw bad(text, 'the host is missing');
  if (!isHost(host)) throw bad(text, `"${host}" is neither an IP address nor a host name`);
  if (port === null) return { host, port: defaultPort };
  if (!/^\d{1,5}$/.test(port) || Number(port) < 1 || Number(port) > 65_535) {
    throw bad(text, `the port must be a number from 1 to 65535, not "${port}"`);
  }
  return { host, port: Number(port) };
}

function split(text: string): { host: string; port: string | null } {
  if (/^\w+:\/\//.test(text)) throw bad(text, 'it is a URL, so leave out the scheme and the path');
  if (text.startsWith('[')) {
    const end = text.indexOf(']');
    if (end === -1) throw bad(text, 'the closing bracket is missing');
    const host = text.slice(1, end);
    if (!isIPv6Address(host)) throw bad(text, `"${host}" in brackets is not an IPv6 address`);
    const rest = text.slice(end + 1);
    if (rest === '') return { host, port: null };
    if (!rest.startsWith(':')) throw bad(text, `"${rest}" after the bracket is not a port`);
    return { host, port: rest.slice(1) };
  }
  if (isIPv6Address(text)) return { host: text, port: null };
  const colon = text.indexOf(':');
  if (colon === -1) return { host: text, port: null };
  if (colon !== text.lastIndexOf(':')) {
    throw bad(text, 'an IPv6 address with a port is written [ADDRESS]:PORT');
  }
  return { host: text.slice(0, colon), port: text.slice(colon + 1) };
}

function bad(text: string, reason: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `"${text}" is not a valid HOST[:PORT]: ${reason}`);
}

/** Formats an endpoint as `10.0.0.1:8301` or `[::1]:8301`. */
export function formatAddress(endpoint: Endpoint): string {
  return `${bracketed(endpoint.host)}:${endpoint.port}`;
}

/** The host in the form for a URL: IPv6 in brackets, with `%` of a zone escaped. */
export function urlHost(host: string): string {
  return bracketed(host).replace('%', '%25');
}

function bracketed(host: string): string {
  return isIPv6Address(host) ? `[${host}]` : host;
}

/**
 * Whether the host is an unspecified address, such as `0.0.0.0` or `::`. An agent can listen on such an
 * address, but other members cannot connect to it.
 */
export function isUnspecified(host: string): boolean {
  return host === '0.0.0.0' || (isIPv6Address(host) && /^[0:]+$/.test(host));
}

/** Removes the prefix `::ffff:` that dual-stack sockets put before an IPv4 address. */
export function unmapIPv4(host: string): string {
  return host.startsWith('::ffff:') && host.includes('.') ? host.slice(7) : host;
}

/** A loopback address or `localhost`. */
export function isLoopback(host: string): boolean {
  if (host === 'localhost') return true;
  if (isIPv4(host)) return host.startsWith('127.');
  return isIPv6Address(host) && /^[0:]+:0*1$/.test(host);
}

/** Addresses of private networks (RFC 1918) and of carrier-grade NAT (RFC 6598). */
export function isPrivateIPv4(host: string): boolean {
  if (!isIPv4(host)) return false;
  const [a, b] = host.split('.').map(Number) as [number, number];
  return (
    a === 10 ||
    (a === 172 && b >= 16 && b < 32) ||
    (a === 192 && b === 168) ||
    (a === 100 && b >= 64 && b < 128)
  );
}
