/** Resolves host names with the name server that a check names. */
import { isIP } from 'node:net';
import type { Endpoint } from '../../../proto/host.ts';
import type { Lookup } from './lookup.ts';
import { hostResolver } from './resolver.ts';

/**
 * Asks for IPv4 addresses, and for those of IPv6 if there are none. `lookup` finds the name server, and converts the addresses of
 * its answer.
 */
export function lookupAt(server: Endpoint, lookup: Lookup, timeoutMs: number): Lookup {
  const resolver = hostResolver(undefined, lookup);
  return async (host, signal, port) => {
    if (isIP(host) !== 0) return lookup(host, signal, port);
    const ask = (type: 'A' | 'AAAA') => resolver.resolve(host, type, { server, timeoutMs, signal });
    const addresses = await ask('A').catch((error) => {
      if (signal.aborted) throw signal.reason;
      if (error.code === 'ENODATA') return ask('AAAA');
      throw error;
    });
    return (await Promise.all(addresses.map((address) => lookup(address, signal, port)))).flat();
  };
}
