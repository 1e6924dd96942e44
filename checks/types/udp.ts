/**
 * Sends an empty datagram. It is critical when the port is closed (ICMP "port unreachable"). No response is passing, because
 * most UDP services ignore an empty datagram; in Consul, a check of such a service never becomes passing.
 */
import type { Dialer } from '../../proto/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { formatAddress } from '../../proto/text/address.ts';
import { type CheckType, passing } from './check-type.ts';
import { networkFailure } from './network-failure.ts';

export function udpCheck(dialer: Dialer): CheckType<SpecOf<'udp'>> {
  return {
    async run({ target }, { timeoutMs, signal }) {
      try {
        const responded = await dialer.udp({ target, timeoutMs, signal });
        const text = responded ? 'Success' : 'no response, but the port is not closed';
        return passing(`UDP connect ${formatAddress(target)}: ${text}`);
      } catch (error) {
        return networkFailure(error);
      }
    },
  };
}
