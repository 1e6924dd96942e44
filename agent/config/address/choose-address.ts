/**
 * Chooses the address that this host advertises to the other members if none is configured. `agent`,
 * `validate`, `init` and `enroll` all use this rule. The first of these addresses that exists is taken:
 * 1. the source address of the route to the servers, unless that is just the default route
 * 2. the address that the host has advertised before, or the new address of the same interface
 * 3. the source address of the default route
 * 4. an address of any interface, network cards first
 *
 * Step 2 keeps the address stable when a VPN takes over the default route. Every step skips the address of a
 * bridge that only local containers or virtual machines use. docs/reference/networks.md explains the rule to
 * operators.
 */
import { BlockList, isIPv6 } from 'node:net';
import { isLoopback, parseAddress } from '../../../proto/parse/address.ts';
import type { HostNetwork, InterfaceKind, LocalAddress } from './host-network.ts';

export type Family = 4 | 6;

/** What a host has advertised before. */
export interface SavedAddress {
  readonly address: string;
  readonly interface: string;
  /** The servers for which this address was chosen. */
  readonly servers: readonly string[];
}

export interface AddressRequest {
  /** The servers' host names or IP addresses, without ports. Empty on the first server. */
  readonly servers: readonly string[];
  /** The IP versions on which the agent can listen, the preferred one first. */
  readonly families: readonly Family[];
  readonly saved: SavedAddress | null;
}

export interface AddressChoice {
  readonly address: string;
  readonly interface: string;
  /**
   * Whether the address is only a guess. That is the case if it is neither the source address of a route to a
   * server or of the default route, nor an address that the host has advertised before and still has.
   */
  readonly isGuess: boolean;
  /**
   * Why the address was chosen. It continues the sentence "This host advertises 10.0.0.5 (eth0), because …".
   */
  readonly reason: string;
  /** What the operator should correct; empty if all is well. */
  readonly warnings: readonly string[];
  /**
   * Whether no usable route to a server exists yet, as happens during a boot. The choice may then change
   * soon.
   */
  readonly isProvisional: boolean;
  /**
   * Whether this address only stands in for the previously advertised address, whose interface (such as a
   * VPN) is down. The host returns to that interface when it is up again.
   */
  readonly isSubstitute: boolean;
  readonly request: AddressRequest;
}

interface Candidate extends LocalAddress {
  readonly kind: InterfaceKind;
}

interface Route {
  /** The server's host name or address, as given in the request. */
  readonly server: string;
  readonly destination: string;
  readonly source: string;
}

/**
 * IP addresses that are not assigned to anyone (RFC 7526, RFC 7343). Only a default route leads to them, so
 * looking up the route to them reveals the default route.
 */
const beyondDefaultRoute: Readonly<Record<Family, string>> = { 4: '192.88.99.1', 6: '2001:20::1' };
/** Maximum number of servers whose routes are looked up. More would not change the result. */
const serversMax = 16;

export const howToChooseAnother = 'set advertise_addr (--advertise)';

/**
 * Chooses the address to advertise. Returns null if the host has no address that other hosts could use, and
 * has never advertised one. Never rejects.
 */
export async function chooseAddress(
  request: AddressRequest,
  network: HostNetwork,
): Promise<AddressChoice | null> {
  const { families, servers } = request;
  const all = await candidatesOf(network, families);
  const usable = all.filter(({ kind }) => kind !== 'local-bridge');
  const usableAt = (address: string | null | undefined) => usable.find((each) => each.address === address);
  const routes = await routesToServers(request, network);
  const defaults = await Promise.all(families.map((family) => network.sourceFor(beyondDefaultRoute[family])));
  const route = mostCommonRoute(
    routes.filter(({ source }) => usableAt(source)),
    families,
  );
  // Ignore the saved address if it was chosen for entirely different servers, because the host may have moved
  // to another network.
  const isForTheseServers = servers.length === 0 || servers.some((s) => request.saved?.servers.includes(s));
  const saved = route === undefined || isForTheseServers ? request.saved : null;

  const source = (route === undefined ? defaults : [route.source]).map(usableAt).find(Boolean);
  const routed = source && lastingAddress(source, usable, saved);
  const isOwnRoute =
    route !== undefined && (!defaults.includes(route.source) || isInSubnet(route.destination, source!));
  const before = saved === null || isOwnRoute ? undefined : savedOrSuccessor(saved, usable, routed);

  const warnings = await bridgeWarnings(routes, all, network);
  const choice = (chosen: Pick<LocalAddress, 'address' | 'interface'>, reason: string): AddressChoice => ({
    address: chosen.address,
    interface: chosen.interface,
    reason,
    warnings,
    isGuess: before === undefined && routed === undefined,
    isProvisional: servers.length > 0 && route === undefined,
    isSubstitute: saved !== null && !isOwnRoute && before === undefined,
    request,
  });
  if (before !== undefined && before !== routed) {
    const isSame = before.address === saved!.address;
    return choice(
      before,
      isSame
        ? 'it has advertised that address before'
        : `that interface had ${saved!.address}, which it has advertised before`,
    );
  }
  if (routed !== undefined) {
    if (route !== undefined) return choice(routed, `its route to the server ${route.server} starts there`);
    const why = servers.length === 0 ? '' : ', and it has no usable route to a server';
    return choice(routed, `its default route starts there${why}`);
  }

  const noRoute = `it has no ${servers.length === 0 ? '' : 'usable route to a server and no '}default route`;
  const [guess, ...others] = usable.toSorted((a, b) => rankOf(a, families) - rankOf(b, families));
  if (guess !== undefined) {
    const alternatives = others.filter((each) => each.interface !== guess.interface).slice(0, 5);
    if (alternatives.length === 0) return choice(guess, `${noRoute}, and no other interface`);
    const list = alternatives.map((each) => `${each.address} (${each.interface})`).join(', ');
    warnings.push(
      `${guess.address} (${guess.interface}) is only a guess, because this host also has ${list}: if the other hosts cannot reach it, ${howToChooseAnother}`,
    );
    return choice(guess, noRoute);
  }
  // Last resort: this host may be a container whose only interface is a bridge, in a network without a
  // gateway. The bridge then looks local, but one of its veth ports must be the uplink, so use its address.
  const bridge = all.find(({ address }) => routes.some((each) => each.source === address));
  if (bridge !== undefined) {
    const reason = 'its route to the servers starts there, and it has no other interface';
    return { ...choice(bridge, reason), warnings: [] };
  }
  // The network is down, so use the saved address, which lets the agent start and run its checks. It switches
  // later if the host gets a different address.
  if (saved === null || !families.includes(familyOf(saved.address))) return null;
  return choice(saved, 'it has no address now, and has advertised that one before');
}

/** Describes a choice for the operator, such as `10.0.0.5 (eth0), because its default route starts there`. */
export function describeChoice(choice: AddressChoice): string {
  return `${choice.address} (${choice.interface}), because ${choice.reason}`;
}

/** Extracts the hosts from valid HOST[:PORT] addresses, for `AddressRequest.servers`. */
export function serverHostsOf(addresses: readonly string[]): string[] {
  return [...new Set(addresses.map((each) => parseAddress(each, 1).host))];
}

function familyOf(address: string): Family {
  return isIPv6(address) ? 6 : 4;
}

/**
 * Lists the host's addresses that could be advertised. It skips loopback addresses, and the link-local
 * addresses that a host gives itself when DHCP fails.
 */
async function candidatesOf(network: HostNetwork, families: readonly Family[]): Promise<Candidate[]> {
  const addresses = (await network.addresses()).filter(
    ({ address }) =>
      families.includes(familyOf(address)) && !isLoopback(address) && !address.startsWith('169.254.'),
  );
  const kinds = new Map<string, InterfaceKind>();
  for (const name of new Set(addresses.map((each) => each.interface)))
    kinds.set(name, await network.kindOf(name));
  return addresses.map((each) => ({ ...each, kind: kinds.get(each.interface)! }));
}

async function routesToServers(
  { servers, families }: AddressRequest,
  network: HostNetwork,
): Promise<Route[]> {
  const routesTo = async (server: string) => {
    const destinations = await network.resolve(server);
    const routes: Route[] = [];
    for (const family of families) {
      // Skip loopback addresses, because Debian resolves the host's own name to 127.0.1.1.
      const destination = destinations.find((each) => familyOf(each) === family && !isLoopback(each));
      const source = destination === undefined ? null : await network.sourceFor(destination);
      if (source !== null) routes.push({ server, destination: destination!, source });
    }
    return routes;
  };
  return (await Promise.all(servers.slice(0, serversMax).map(routesTo))).flat();
}

/**
 * Picks the best route: the preferred IP version first, and then the source address that leads to the most
 * servers.
 */
function mostCommonRoute(routes: readonly Route[], families: readonly Family[]): Route | undefined {
  const preference = ({ source }: Route) => families.indexOf(familyOf(source));
  const count = ({ source }: Route) => routes.filter((each) => each.source === source).length;
  // Break ties by the address itself, so that the same address is chosen whatever the order of the servers
  // is. A join token and `retry_join` can list the servers in different orders.
  return routes.toSorted(
    (a, b) => preference(a) - preference(b) || count(b) - count(a) || a.source.localeCompare(b.source),
  )[0];
}

async function bridgeWarnings(
  routes: readonly Route[],
  candidates: readonly Candidate[],
  network: HostNetwork,
): Promise<string[]> {
  for (const { server, source } of routes) {
    const listed = candidates.find(({ address }) => address === source);
    const name = listed?.interface ?? (await network.interfaceOfSubnet(source));
    if (name === '' || (listed?.kind ?? (await network.kindOf(name))) !== 'local-bridge') continue;
    return [
      `the route to the server ${server} leads into the bridge ${name} (${source}), which only containers or virtual machines of this host use. If that server is on another host, the subnet of the bridge overlaps with its network: give the bridge another subnet (Docker: bip and default-address-pools in daemon.json). If the other hosts do reach this one through the bridge, ${howToChooseAnother}`,
    ];
  }
  return [];
}

/**
 * Returns the address that the agent saved in its last run, if the host still has that address. Otherwise
 * returns the current address of the same network interface.
 */
function savedOrSuccessor(
  saved: SavedAddress,
  usable: readonly Candidate[],
  source: Candidate | undefined,
): Candidate | undefined {
  const lasting = usable.filter(({ isShortLived }) => !isShortLived);
  const successors = lasting.filter(
    (each) => each.interface === saved.interface && familyOf(each.address) === familyOf(saved.address),
  );
  return (
    lasting.find(({ address }) => address === saved.address) ??
    successors.find((each) => each === source) ??
    successors[0]
  );
}

/**
 * If `source` is an IPv6 address, returns a long-lived address from the same subnet in its place, because
 * other members need an address that does not change. IPv6 has no primary address: as the source address, the
 * kernel prefers temporary addresses, which change every day, and then the newest address, which may be a
 * floating address.
 */
function lastingAddress(
  source: Candidate,
  usable: readonly Candidate[],
  saved: SavedAddress | null,
): Candidate {
  if (!isIPv6(source.address)) return source;
  const siblings = usable.filter(
    (each) =>
      each.interface === source.interface &&
      !each.isShortLived &&
      isInSubnet(each.address, { address: source.address, prefixLength: 64 }),
  );
  return (
    siblings.find(({ address }) => address === saved?.address) ??
    (source.isShortLived ? siblings[0] : undefined) ??
    source
  );
}

/**
 * Ranks an address for guessing; lower is better. Addresses on `lo` rank last, because they usually belong to
 * a load balancer and are shared by several hosts.
 */
function rankOf(
  { address, interface: name, kind, isShortLived }: Candidate,
  families: readonly Family[],
): number {
  const byInterface = name === 'lo' ? 2 : kind === 'hardware' ? 0 : 1;
  return byInterface * 4 + families.indexOf(familyOf(address)) * 2 + Number(isShortLived);
}

function isInSubnet(host: string, subnet: Pick<LocalAddress, 'address' | 'prefixLength'>): boolean {
  if (familyOf(host) !== familyOf(subnet.address)) return false;
  const type = isIPv6(host) ? 'ipv6' : 'ipv4';
  const list = new BlockList();
  list.addSubnet(subnet.address, subnet.prefixLength, type);
  return list.check(host, type);
}
