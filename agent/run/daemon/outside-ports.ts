/** The lookups and connections with which a leader tests its own uplink. */

import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { connectTcp } from '../../../checks/host/network/connect.ts';
import type { OutsidePorts } from '../../../server/leader/targets/outside-hosts.ts';

export function realOutsidePorts(): OutsidePorts {
  const lookup = hostLookup();
  return {
    lookup: (host, signal) =>
      lookup(host, signal).then(
        (found) => found.map(({ address }) => address),
        () => [],
      ),
    answers: (target, signal) =>
      connectTcp(target, async (address) => [{ address, family: isIPv6(address) ? 6 : 4 }], signal).then(
        (socket) => Boolean(socket.destroy()),
        (error) => error?.code === 'ECONNREFUSED',
      ),
    subnets() {
      try {
        const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
        return all.flatMap(({ cidr, internal }) => (internal || cidr === null ? [] : cidr));
      } catch {
        // The process has no free file descriptor, or may not open a netlink socket.
        return [];
      }
    },
  };
}
