/**
 * Creates what notification receivers (such as email or webhooks) need from this host: network connections,
 * child processes and the clock.
 */

import { hostname } from 'node:os';
import { hostLookup, type Lookup } from '../../../checks/host/dns/lookup.ts';
import { connectTcp } from '../../../checks/host/network/connect.ts';
import { proxyFromEnvironment } from '../../../checks/host/network/http-proxy.ts';
import { networkError } from '../../../checks/host/network/network-error.ts';
import { secureContext } from '../../../checks/host/network/trusted-cas.ts';
import { hostSpawner } from '../../../checks/host/process/spawner.ts';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { ReceiverHost } from '../../../server/notify/deliver/receivers/host.ts';
import { receiverHttp } from './receiver-http.ts';

/** Returns why no connection to this IP address and port is allowed, or null. */
export type AddressRefusal = (address: string, port: number | undefined) => string | null;

function restricted(lookup: Lookup, refusalOf: AddressRefusal): Lookup {
  return async (host, signal, port) => {
    const found = await lookup(host, signal);
    const reasons = found.map(({ address }) => refusalOf(address, port));
    if (!reasons.includes(null)) throw new NetworkError('EPERM', `not allowed, because ${reasons[0]}`);
    return found.filter((_, at) => reasons[at] === null);
  };
}

export function realReceiverHost(secrets: ReceiverHost['secrets'], refusalOf?: AddressRefusal): ReceiverHost {
  const lookup = refusalOf === undefined ? hostLookup() : restricted(hostLookup(), refusalOf);
  return {
    clock: hostClock(),
    request: receiverHttp(lookup, proxyFromEnvironment(process.env)),
    secrets,
    hostname: hostname(),
    spawner: hostSpawner(),
    connect: async (target, signal) => {
      try {
        return await connectTcp(target, lookup, signal);
      } catch (error) {
        throw networkError(error, 'tcp', target);
      }
    },
    secureContext,
    environment: process.env,
  };
}
