/**
 * Resolves host names with the name server that is set in a check's definition, instead of the host's name
 * servers.
 */
import { isIP } from 'node:net';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { Lookup } from './lookup.ts';
import { hostResolver } from './resolver.ts';

/**
 * Returns a lookup function that asks the name server `server` for IPv4 addresses, and for IPv6 addresses if
 * there are none. The parameter `lookup` resolves the name of `server` itself. Every address in the answer is
 * also passed through `lookup`, which may reject addresses that the check must not connect to.
 */
export function lookupAt(server: Endpoint, lookup: Lookup, timeoutMs: number): Lookup {
  const resolver = hostResolver(undefined, lookup);
  return async (host, signal, port, version) => {
    if (isIP(host) !== 0) return lookup(host, signal, port, version);
    const ask = (type: 'A' | 'AAAA') => resolver.resolve(host, type, { server, timeoutMs, signal });
    const addresses = await ask(version === 6 ? 'AAAA' : 'A').catch((error) => {
      if (signal.aborted) throw signal.reason;
      if (error.code === 'ENODATA' && version === undefined) return ask('AAAA');
      throw error;
    });
    return (await Promise.all(addresses.map((address) => lookup(address, signal, port)))).flat();
  };
}
