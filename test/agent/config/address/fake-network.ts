/**
 * The network of a host, described in a few words. test/network/addresses.ts runs the same rule against the
 * kernel.
 */
import { BlockList, isIP, isIPv6 } from 'node:net';
import type {
  HostNetwork,
  InterfaceKind,
  LocalAddress,
} from '../../../../agent/config/address/host-network.ts';

export interface FakeNetworkOptions {
  /**
   * Source addresses by subnet, such as `{ '0.0.0.0/0': '10.0.0.5' }`. The subnets of the interfaces have
   * routes by themselves.
   */
  readonly routes?: Readonly<Record<string, string>>;
  /** Default: `hardware`. */
  readonly kinds?: Readonly<Record<string, InterfaceKind>>;
  readonly names?: Readonly<Record<string, readonly string[]>>;
  readonly shortLived?: readonly string[];
  /** Interfaces without a link. They keep their routes. */
  readonly down?: readonly string[];
}

/**
 * `interfaces` has the addresses of each interface, separated by spaces:
 * `{ eth0: '10.0.0.5/24 10.0.0.9/32' }`.
 */
export function fakeNetwork(
  interfaces: Readonly<Record<string, string>>,
  { routes = {}, kinds = {}, names = {}, shortLived = [], down = [] }: FakeNetworkOptions = {},
): HostNetwork {
  const addresses = Object.entries({ lo: '127.0.0.1/8', ...interfaces }).flatMap(([name, list]) =>
    list.split(' ').map((cidr): LocalAddress => {
      const [address = '', bits] = cidr.split('/');
      return {
        address,
        prefixLength: Number(bits),
        interface: name,
        isShortLived: shortLived.includes(address),
      };
    }),
  );
  const table = [
    ...Object.entries(routes).map(([cidr, source]) => ({
      base: cidr.split('/')[0]!,
      bits: Number(cidr.split('/')[1]),
      source,
    })),
    ...addresses.map(({ address, prefixLength }) => ({ base: address, bits: prefixLength, source: address })),
  ].toSorted((a, b) => b.bits - a.bits);
  return {
    addresses: async () => addresses.filter((each) => !down.includes(each.interface)),
    kindOf: async (name) => kinds[name] ?? 'hardware',
    resolve: async (host) => (isIP(host) === 0 ? (names[host] ?? []) : [host]),
    interfaceOfSubnet: async (address) => addresses.find((each) => each.address === address)?.interface ?? '',
    async sourceFor(destination) {
      const type = isIPv6(destination) ? 'ipv6' : 'ipv4';
      const route = table.find(({ base, bits }) => {
        if (isIP(base) !== isIP(destination)) return false;
        const list = new BlockList();
        list.addSubnet(base, bits, type);
        return list.check(destination, type);
      });
      return route?.source ?? null;
    },
  };
}
