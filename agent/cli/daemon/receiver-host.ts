/** What receivers of notifications need from this host. */

import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { connectTcp } from '../../../checks/host/network/connect.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { networkError } from '../../../checks/host/network/network-error.ts';
import { secureContext } from '../../../checks/host/network/trusted-cas.ts';
import { hostSpawner } from '../../../checks/host/process/spawner.ts';
import { hostClock } from '../../../proto/host-clock.ts';
import type { ReceiverHost } from '../../../server/notify/receivers/host.ts';

export function realReceiverHost(): ReceiverHost {
  const lookup = hostLookup();
  return {
    clock: hostClock(),
    http: hostHttp(lookup),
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
