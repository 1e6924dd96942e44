/**
 * Reads the facts about this host's network that are needed to choose the advertised address. Nothing here
 * sends packets, except for DNS queries.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { isIP, isIPv6 } from 'node:net';
import { endianness, networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';

export interface LocalAddress {
  readonly address: string;
  /** Length of the network prefix, such as 24 for `10.0.0.5/24`. */
  readonly prefixLength: number;
  /** Name of the interface without an alias label: `eth0` for `eth0:1`. */
  readonly interface: string;
  /**
   * Whether this is an IPv6 address that will soon be removed, because it is temporary (RFC 8981) or
   * deprecated.
   */
  readonly isShortLived: boolean;
}

/**
 * - `hardware`: a network card, or something on top of one, such as a bond, a VLAN, or a bridge that has the
 *   card as a port
 * - `local-bridge`: a bridge that only containers or virtual machines of this host are connected to
 * - `virtual`: any other, such as a VPN, or `eth0` inside a container
 */
export type InterfaceKind = 'hardware' | 'virtual' | 'local-bridge';

export interface HostNetwork {
  /**
   * Lists the addresses of all interfaces that are up and have a link, except IPv6 link-local addresses. An
   * interface's primary address comes first.
   */
  addresses(): Promise<readonly LocalAddress[]>;
  kindOf(name: string): Promise<InterfaceKind>;
  /**
   * The source address that the kernel would use for a packet to this IP address. Null if there is no route.
   */
  sourceFor(destination: string): Promise<string | null>;
  /** The IP addresses of a host name or IP address. Empty if the name cannot be resolved within 2 seconds. */
  resolve(host: string): Promise<readonly string[]>;
  /**
   * The interface with the IPv4 subnet of this address, even if it has no link, like `docker0` without
   * containers. '' if there is none.
   */
  interfaceOfSubnet(address: string): Promise<string>;
}

const lookupTimeoutMs = 2_000;
/**
 * Maximum number of bytes read from a table in /proc. A router may have a million routes. Cutting that table
 * short does no harm, because the default route is listed first.
 */
const fileBytesMax = 1024 * 1024;
/** IFA_F_TEMPORARY and IFA_F_DEPRECATED of Linux. */
const shortLivedFlags = 0x01 | 0x20;

/**
 * Reads the network of this host. `root` is the folder that contains `sys` and `proc`. Where those are
 * missing, as on macOS, every interface counts as `virtual`. No method rejects.
 */
export function hostNetwork(root = ''): HostNetwork {
  const devices = `${root}/sys/class/net`;
  const entriesOf = (path: string) => readdir(`${devices}/${path}`).catch((): string[] => []);

  async function hasHardware(name: string): Promise<boolean> {
    const entries = await entriesOf(name);
    if (entries.includes('device')) return true;
    const below = entries.filter((entry) => entry.startsWith('lower_')).map((entry) => entry.slice(6));
    return (await Promise.all(below.map(hasHardware))).includes(true);
  }

  /**
   * Whether a bridge port leads to other hosts. VLANs and tunnels such as VXLAN have a DEVTYPE, while the
   * ports of containers (veth) and virtual machines (tap) do not.
   */
  async function leadsToOtherHosts(port: string): Promise<boolean> {
    return /^DEVTYPE=/m.test(await readFile(`${devices}/${port}/uevent`, 'latin1').catch(() => ''));
  }

  /**
   * Whether a default route uses this interface. Inside a container the uplink is a veth too, so only the
   * default route shows that a bridge leads to other hosts.
   */
  async function hasDefaultRoute(name: string): Promise<boolean> {
    if ((await ipv4Routes(root)).some((route) => route.name === name && route.mask === 0)) return true;
    // Look for a default route (prefix length 0) on this interface. The second column is the prefix length,
    // and the last column is the interface.
    const routes = await tableOf(`${root}/proc/net/ipv6_route`);
    return routes.some((columns) => columns[1] === '00' && columns.at(-1) === name);
  }

  return {
    addresses: () => readAddresses(root),
    async kindOf(name) {
      if (await hasHardware(name)) return 'hardware';
      if (!(await entriesOf(name)).includes('bridge')) return 'virtual';
      const ports = await Promise.all((await entriesOf(`${name}/brif`)).map(leadsToOtherHosts));
      return ports.includes(true) || (await hasDefaultRoute(name)) ? 'virtual' : 'local-bridge';
    },
    sourceFor,
    resolve,
    async interfaceOfSubnet(address) {
      if (isIPv6(address)) return '';
      const bytes = Buffer.from(address.split('.').map(Number));
      const value = endianness() === 'LE' ? bytes.readInt32LE() : bytes.readInt32BE();
      const routes = await ipv4Routes(root);
      return routes.find(({ to, mask, gateway }) => mask && !gateway && (value & mask) === to)?.name ?? '';
    },
  };
}

async function readAddresses(root: string): Promise<LocalAddress[]> {
  // Find the short-lived IPv6 addresses by their flags. The columns of this file are the address in 32 hex
  // digits, index, prefix length, scope, flags and interface.
  const shortLived = (await tableOf(`${root}/proc/net/if_inet6`))
    .filter((columns) => Number.parseInt(columns[4] ?? '', 16) & shortLivedFlags)
    .map(([digits]) => canonicalIPv6(digits!.replace(/.{4}(?!$)/g, '$&:')));
  return Object.entries(listInterfaces()).flatMap(([label, list = []]) =>
    list
      .filter(({ address }) => !/^fe80:/i.test(address))
      .map(({ address, cidr }) => ({
        address,
        prefixLength: Number(cidr?.split('/')[1] ?? (isIPv6(address) ? 128 : 32)),
        interface: label.split(':')[0]!,
        isShortLived: isIPv6(address) && shortLived.includes(canonicalIPv6(address)),
      })),
  );
}

function listInterfaces(): ReturnType<typeof networkInterfaces> {
  try {
    return networkInterfaces();
  } catch {
    // Report no interfaces if they cannot be listed. That happens when the process has no free file
    // descriptor, or may not open a netlink socket.
    return {};
  }
}

function canonicalIPv6(address: string): string {
  return new URL(`http://[${address}]`).hostname;
}

/**
 * Returns the source address for a destination by connecting a UDP socket. This sends nothing, but makes the
 * kernel choose a route, including by the rules that VPNs add (`ip rule`).
 */
async function sourceFor(destination: string): Promise<string | null> {
  const socket = createSocket(isIPv6(destination) ? 'udp6' : 'udp4');
  try {
    socket.connect(8301, destination);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return null;
  } finally {
    socket.close();
  }
}

async function resolve(host: string): Promise<string[]> {
  if (isIP(host) !== 0) return [host];
  try {
    // Unlike `dns.lookup`, this lookup can be cancelled, so that an unresponsive name server cannot delay the
    // start for long.
    const { hostLookup } = await import('../../../checks/host/dns/lookup.ts');
    return (await hostLookup()(host, AbortSignal.timeout(lookupTimeoutMs))).map(({ address }) => address);
  } catch {
    return [];
  }
}

/** Reads the main IPv4 routing table. The addresses are numbers in this machine's byte order. */
async function ipv4Routes(root: string) {
  const number = (hex = '') => Number.parseInt(hex, 16) | 0;
  return (await tableOf(`${root}/proc/net/route`)).slice(1).map((columns) => ({
    name: columns[0]!,
    to: number(columns[1]),
    gateway: number(columns[2]),
    mask: number(columns[7]),
  }));
}

/** The columns of each complete line. Empty if the file cannot be read. */
async function tableOf(path: string): Promise<string[][]> {
  const content = await text(createReadStream(path, { end: fileBytesMax })).catch(() => '');
  const lines = content.split('\n').slice(0, -1);
  return lines.map((line) => line.trim().split(/\s+/));
}
