/**
 * Creates what notification receivers (such as email or webhooks) need from this host: network connections, child
 * processes and the clock.
 */

import { hostname } from 'node:os';
import { hostLookup } from '../../checks/host/dns/lookup.ts';
import { connectTcp } from '../../checks/host/network/connect.ts';
import { proxyFromEnvironment } from '../../checks/host/network/http-proxy.ts';
import { networkError } from '../../checks/host/network/network-error.ts';
import { secureContext } from '../../checks/host/network/trusted-cas.ts';
import { hostSpawner } from '../../checks/host/process/spawner.ts';
import { hostClock } from '../../proto/host-clock.ts';
import type { ReceiverHost } from '../../server/notify/receivers/host.ts';
import { receiverHttp } from './receiver-http.ts';

export function realReceiverHost(secrets: ReceiverHost['secrets']): ReceiverHost {
  const lookup = hostLookup();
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
