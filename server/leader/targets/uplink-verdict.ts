/**
 * Decides whether our own connection may be the reason why targets have fallen silent. The verdict never holds
 * a failure back. It adds a remark to the messages, and `lost` also makes the time of those targets unknown.
 */
import { isIP, isIPv4, SocketAddress } from 'node:net';
import {
  type AddressList,
  isListed,
  linkLocal,
  listOf,
  loopback,
} from '../../../proto/parse/address-lists.ts';
import { isOwnHost } from '../../../proto/schema/definitions/own-address.ts';

/** What is known of one outside target or receiver since the first target fell silent. */
export interface Sign {
  /** Identifies the target or receiver. A target has a sign for each of its checks. */
  readonly name: string;
  /** The addresses that it had while its name could be resolved. */
  readonly addresses: readonly string[];
  /**
   * `silent` means that it has answered before. `unresolved` means that its address answers, but that its name
   * is not found any more. With `awaited`, its next run will soon show whether it answers.
   */
  readonly state: 'answers' | 'silent' | 'unresolved' | 'awaited';
}

/** With `unclear`, nothing answers, but too little has fallen silent to suspect the connection. */
export type UplinkVerdict = 'works' | 'unclear' | 'doubted' | 'lost';

/**
 * `before` is the verdict so far. Only an answer lowers it, because a new leader cannot find the evidence of
 * the old one again: it has never seen these hosts answer, and may not be able to resolve their names.
 */
export function judgeUplink(signs: readonly Sign[], before: UplinkVerdict = 'unclear'): UplinkVerdict {
  const withState = (...states: Sign['state'][]) => signs.filter(({ state }) => states.includes(state));
  if (withState('answers').length > 0) return 'works';
  if (before === 'lost') return 'lost';
  const mayWork = withState('unresolved', 'awaited').length > 0;
  if (!mayWork && hasUnrelatedNetworks(withState('silent'))) return 'lost';
  const names = new Set(withState('silent', 'unresolved').map(({ name }) => name));
  return names.size > 1 || before === 'doubted' ? 'doubted' : 'unclear';
}

/**
 * Hosts that share a network are related, also through a third host. An IPv4 and an IPv6 address may be one
 * machine, so each family is counted by itself.
 */
function hasUnrelatedNetworks(signs: readonly Sign[]): boolean {
  const networksByName = Map.groupBy(signs, ({ name }) => name)
    .values()
    .map((own) => new Set(own.flatMap(({ addresses }) => addresses.map(networkOf))));
  const groupOf = new Map<string, Set<string>>();
  for (const networks of networksByName) {
    const group = networks.values().reduce((all, each) => all.union(groupOf.get(each) ?? networks), networks);
    for (const network of group) groupOf.set(network, group);
  }
  const groups = [...new Set(groupOf.values())];
  return ['/16', '/32'].some(
    (size) => groups.filter((group) => group.values().some((network) => network.endsWith(size))).length > 1,
  );
}

/** Returns the block that a provider typically gets as a whole: a /16 of IPv4, or a /32 of IPv6. */
export function networkOf(address: string): string {
  if (isIPv4(address)) return `${address.split('.', 2).join('.')}.0.0/16`;
  const canonical = new SocketAddress({ address: address.replace(/%.*/, ''), family: 'ipv6' }).address;
  const mapped = canonical.replace('::ffff:', '');
  if (isIPv4(mapped)) return networkOf(mapped);
  const [first, second] = canonical.split(':');
  return `${first}:${second || 0}::/32`;
}

const privateNetworks = listOf([
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  'fc00::/7',
]);
const localName = /^[^.]+\.?$|\.(local|localdomain|lan|home|internal|home\.arpa)\.?$/i;

/**
 * Whether the way to `host` leads through the uplink. Its addresses decide, and its name only if it has never
 * been resolved. `ownSubnets` matters for IPv6, where the printer next door has a public address too.
 */
export function isOutside(host: string, addresses: readonly string[], ownSubnets: AddressList): boolean {
  const all = isIP(host) ? [host] : addresses;
  if (all.length === 0) return !localName.test(host) && !isOwnHost(host);
  const localLists = [privateNetworks, linkLocal, loopback, ownSubnets];
  return !all.some((address) => localLists.some((list) => isListed(address, list)));
}
