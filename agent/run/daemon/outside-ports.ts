/** The lookups, connections and pings with which a leader tests its own uplink. */

import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { connectTcp } from '../../../checks/host/network/connect.ts';
import { icmpCheck } from '../../../checks/types/icmp.ts';
import { type OutsidePorts, testTimeoutMs } from '../../../server/leader/targets/outside-hosts.ts';
import type { ServerContext } from '../../link/servers/embedded-server.ts';

export function realOutsidePorts({ checkHost, clock }: ServerContext): OutsidePorts {
  const lookup = hostLookup();
  const icmp = icmpCheck(checkHost.sandbox, clock, checkHost.pingService);
  const pings = async (host: string, signal: AbortSignal) => {
    const limits = { checkId: 'uplink', timeoutMs: testTimeoutMs, outputBytesMax: 0, signal };
    const { status } = await icmp.run({ type: 'icmp', host, warningMs: null, criticalMs: null }, limits);
    return status === 'passing';
  };
  const connects = (host: string, port: number, signal: AbortSignal) =>
    connectTcp(
      { host, port },
      async (address) => [{ address, family: isIPv6(address) ? 6 : 4 }],
      signal,
    ).then(
      (socket) => Boolean(socket.destroy()),
      (error) => error?.code === 'ECONNREFUSED',
    );
  return {
    lookup: (host, signal) =>
      lookup(host, signal).then(
        (found) => found.map(({ address }) => address),
        () => [],
      ),
    answers: ({ host, port }, signal) =>
      port === 'ping' ? pings(host, signal) : connects(host, port, signal),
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
