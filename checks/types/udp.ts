/**
 * The UDP check sends an empty datagram, and is critical if the port is closed (ICMP "port unreachable"). It
 * passes if there is no response, because most UDP services ignore an empty datagram. This differs from
 * Consul, where a check of such a service never passes.
 */

import { formatAddress } from '../../proto/parse/address.ts';
import type { Dialer } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, passing } from './check-type.ts';
import { dialFailure } from './network-failure.ts';

export function udpCheck(dialer: Dialer): CheckType<SpecOf<'udp'>> {
  return {
    async run({ target }, { timeoutMs, signal }) {
      try {
        const responded = await dialer.udp({ target, timeoutMs, signal });
        const text = responded ? 'Success' : 'no response, but the port is not closed';
        return passing(`UDP connect ${formatAddress(target)}: ${text}`);
      } catch (error) {
        return dialFailure(error);
      }
    },
  };
}
