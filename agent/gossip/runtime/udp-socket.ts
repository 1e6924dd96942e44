/** UDP sockets for IPv4 and IPv6 addresses, without DNS. */

import { createSocket, type Socket } from 'node:dgram';
import { isIPv4 } from 'node:net';
import { isIPv6Address } from '../../../proto/parse/address.ts';

/** Creates a UDP socket of the right address family for binding to `localHost`. */
export function udpSocketFor(localHost: string): Socket {
  const family = isIPv6Address(localHost) || localHost.includes('%') ? 6 : 4;
  return createSocket({
    type: family === 6 ? 'udp6' : 'udp4',
    lookup: (host, _options, callback) => callback(null, host, family),
  });
}

/**
 * Returns the address to use for sending to `host` from a socket bound to `localHost`, for example
 * `::ffff:10.0.0.1` on a dual-stack socket. Returns undefined if the socket cannot reach that address family.
 */
export function reachableFrom(localHost: string, host: string): string | undefined {
  if (isIPv4(host) === isIPv4(localHost)) return host;
  return localHost === '::' && isIPv4(host) ? `::ffff:${host}` : undefined;
}
