/**
 * Limits for API clients, with Consul's configuration keys and responses: `http_config.block_endpoints`,
 * `http_config.allow_write_http_from` and `limits.http_max_conns_per_client`.
 */

import type { IncomingMessage, Server } from 'node:http';
import { BlockList, type Socket } from 'node:net';
import { isIPv6Address } from '../../../../proto/parse/address.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { AgentConfig } from '../../../config/agent-config.ts';

export type AccessRules = Pick<
  AgentConfig,
  'blockedEndpoints' | 'writeNetworks' | 'httpConnectionsPerClientMax'
>;

export const readMethods = new Set(['GET', 'HEAD', 'OPTIONS']);

/**
 * Returns why the client may not send this request, or null if it may. `path` must be URL-decoded. If
 * `writes` is true, the request counts as a write even with a method such as GET.
 */
export function deniedReason(
  request: IncomingMessage,
  path: string,
  rules: AccessRules,
  writes = false,
): string | null {
  if (rules.blockedEndpoints.some((blocked) => path.startsWith(blocked))) {
    return 'Endpoint is blocked by agent configuration';
  }
  if (rules.writeNetworks.length === 0 || (readMethods.has(request.method ?? '') && !writes)) return null;
  return isWithin(rules.writeNetworks, request.socket.remoteAddress) ? null : 'Access is restricted';
}

/**
 * Whether `address` is in one of the CIDR `networks`. `address` is undefined when the client has
 * disconnected.
 */
function isWithin(networks: readonly string[], address: string | undefined): boolean {
  if (address === undefined) return false;
  const list = new BlockList();
  for (const network of networks) {
    const [host = '', bits = ''] = network.split('/');
    list.addSubnet(host, Number(bits), isIPv6Address(host) ? 'ipv6' : 'ipv4');
  }
  return list.check(address, isIPv6Address(address) ? 'ipv6' : 'ipv4');
}

const tooManyConnections =
  'HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nYour IP is issuing too many concurrent connections, please rate limit your calls\n';

/**
 * Answers a new connection with status 429 and closes it if the client's IP address already has
 * `limits.http_max_conns_per_client` open connections.
 */
export function limitConnections(
  server: Server,
  rules: () => AccessRules,
  onRefused: (remote: Endpoint, reason: string) => void,
): void {
  const counts = new Map<string, number>();
  server.prependListener('connection', (socket: Socket) => {
    const address = socket.remoteAddress ?? '';
    const count = (counts.get(address) ?? 0) + 1;
    counts.set(address, count);
    socket.once('close', () => {
      const remaining = (counts.get(address) ?? 1) - 1;
      if (remaining > 0) counts.set(address, remaining);
      else counts.delete(address);
    });
    const { httpConnectionsPerClientMax: max } = rules();
    if (max === 0 || count <= max) return;
    onRefused(
      { host: address, port: socket.remotePort ?? 0 },
      'its address has reached limits.http_max_conns_per_client',
    );
    socket.write(tooManyConnections);
    socket.destroySoon();
  });
}
