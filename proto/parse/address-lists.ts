/** The groups of IP addresses that have special rules for the checks of `rollcall apply`. */
import { BlockList, isIPv6 } from 'node:net';

export type AddressList = () => BlockList;

/**
 * Returns the list of networks in CIDR notation. It also matches an IPv4 address that is written as IPv6. The
 * list is built on first use, because the first call of `isIPv6` compiles a large regular expression.
 */
export function listOf(networks: readonly string[]): AddressList {
  let list: BlockList | undefined;
  return () => (list ??= build(networks));
}

function build(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const [address = '', bits] of networks.map((network) => network.split('/'))) {
    list.addSubnet(address, Number(bits), familyOf(address));
  }
  return list;
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIPv6(address) ? 'ipv6' : 'ipv4';
}

/**
 * Addresses that a check distributed with `rollcall apply` may only connect to if this host's configuration
 * allows `link_local`. The last three entries are the metadata services of Alibaba Cloud, and of AWS and
 * Google Cloud over IPv6.
 */
export const linkLocal = listOf([
  '169.254.0.0/16',
  'fe80::/10',
  '100.100.100.200/32',
  'fd00:ec2::/32',
  'fd20:ce::254/128',
]);
/**
 * Loopback addresses, including the unspecified addresses `0.0.0.0` and `::`, because a connection to them
 * also reaches this host.
 */
export const loopback = listOf(['127.0.0.0/8', '0.0.0.0/8', '::1/128', '::/128']);

/** Whether `host` is an IP address in the list. A zone such as `%eth0` is ignored. False for a host name. */
export function isListed(host: string, list: AddressList): boolean {
  const address = host.replace(/%.*/, '');
  return list().check(address, familyOf(address));
}
