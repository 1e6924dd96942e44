/**
 * Resolves host names for checks with the same results as other programs of the host: it uses the sources of
 * nsswitch.conf in their order, /etc/hosts, and the search list and name servers of resolv.conf.
 *
 * `getaddrinfo` does the same, but blocks threads of Node's small thread pool: two names whose name server
 * hangs would block all checks that need a lookup. So it is used only for other sources, such as mDNS, LDAP
 * and systemd-resolved, and for all names on macOS, where these files do not know the names of a VPN.
 */

import dns from 'node:dns';
import os from 'node:os';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { sharePending } from '../../../proto/runtime/tasks/share-pending.ts';
import type { IpVersion } from '../../../proto/schema/definitions.ts';
import { orNullAfter } from '../../types/timeout.ts';
import { unlessAborted } from '../network/deadline.ts';
import { isNegative, LookupError, NameServers } from './name-servers.ts';
import {
  type Address,
  addressOf,
  cachedFile,
  type NameSource,
  parseHosts,
  parseNsswitch,
  parseResolvConf,
  type ResolvConf,
  type SourceStatus,
} from './resolver-files.ts';

export type { Address } from './resolver-files.ts';

/**
 * Resolves a host name or IP address to at least one address, in the order in which to try them. Rejects with
 * a LookupError, or with the reason of the AbortSignal. `port` is the port that the check will connect to.
 * The lookup needs it because checks distributed with `rollcall apply` may be forbidden to connect to some
 * addresses and ports. With `version`, all addresses have that version.
 */
export type Lookup = (
  host: string,
  signal: LightAbortSignal,
  port?: number,
  version?: IpVersion,
) => Promise<readonly Address[]>;

/** Returns a lookup for a check with `ip_version`. */
export function pinned(lookup: Lookup, version: IpVersion | undefined): Lookup {
  return version === undefined ? lookup : (host, signal, port) => lookup(host, signal, port, version);
}

export interface LookupFiles {
  readonly hosts: string;
  readonly resolvConf: string;
  readonly nsswitchConf: string;
}

const hostFiles: LookupFiles = {
  hosts: '/etc/hosts',
  resolvConf: '/etc/resolv.conf',
  nsswitchConf: '/etc/nsswitch.conf',
};

const clock = hostClock();

/** Result of a lookup in one source of nsswitch.conf, such as `files` or `dns`. */
type SourceResult =
  | { readonly status: 'SUCCESS'; readonly addresses: readonly Address[] }
  | { readonly status: Exclude<SourceStatus, 'SUCCESS'>; readonly error: LookupError };

/** Creates the lookup function for this host. Only tests change `nameServerPort`. */
export function hostLookup(files: LookupFiles = hostFiles, nameServerPort = 53): Lookup {
  const hosts = cachedFile(files.hosts, parseHosts);
  const resolvConf = cachedFile(files.resolvConf, (text) =>
    parseResolvConf(text, os.hostname(), nameServerPort),
  );
  const sources =
    process.platform === 'linux'
      ? cachedFile(files.nsswitchConf, parseNsswitch)
      : async () => parseNsswitch('hosts: system');
  const systemLookup = sharePending(lookupBySystem);

  async function query(
    { name: source }: NameSource,
    name: string,
    signal: LightAbortSignal,
    version: IpVersion | undefined,
  ): Promise<SourceResult> {
    if (source === 'files') return resultOf(name, (await hosts()).get(normalize(name)) ?? [], version);
    if (source === 'dns') return queryDns(name, await resolvConf(), signal, version);
    const result = await unlessAborted(signal, systemLookup(name));
    return result.status === 'SUCCESS' ? resultOf(name, result.addresses, version) : result;
  }

  return async (name, signal, _port, version) => {
    const literal = addressOf(name);
    if (literal !== null && literal.family !== (version ?? literal.family)) throw notFound(name, version);
    if (literal !== null) return [literal];
    const { timeoutMs } = await resolvConf();
    const used = (await sources()).filter((source) => supports(source.name, normalize(name)));
    const late: Array<Promise<SourceResult>> = [];
    let failure: LookupError | undefined;
    for (const [index, source] of used.entries()) {
      const pending = query(source, name, signal, version);
      const isLast = index === used.length - 1;
      const result = await (isLast ? pending : orNullAfter(clock, timeoutMs, pending));
      if (result === null) {
        // This source of nsswitch.conf is slow, so go on with the next source. The slow result is still used
        // if no other source knows the name.
        late.push(pending);
        continue;
      }
      if (result.status === 'SUCCESS') return ipv6First(result.addresses);
      // Keep the most useful error: if a source of nsswitch.conf has failed, a "no such host" from a later
      // source must not hide that failure.
      if (result.status !== 'NOTFOUND' || (failure?.code ?? 'ENOTFOUND') === 'ENOTFOUND') {
        failure = result.error;
      }
      if (source.final.has(result.status)) break;
    }
    for (const result of await Promise.all(late)) {
      if (result.status === 'SUCCESS') return ipv6First(result.addresses);
      failure = result.error;
    }
    if (isLocalhost(normalize(name))) return ofVersion(loopback, version);
    throw failure ?? notFound(name, version);
  };
}

function normalize(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}

/** Creates the "no such host" error. `server` is the name server that gave this answer, if any. */
function notFound(name: string, version?: IpVersion, server?: Endpoint): LookupError {
  const where = server === undefined ? '' : ` on ${formatAddress(server)}`;
  return new LookupError(
    'ENOTFOUND',
    `lookup ${name}${where}: ${version ? `no IPv${version} address` : 'no such host'}`,
  );
}

function ofVersion(addresses: readonly Address[], version: IpVersion | undefined): readonly Address[] {
  return version === undefined ? addresses : addresses.filter(({ family }) => family === version);
}

function resultOf(name: string, all: readonly Address[], version?: IpVersion): SourceResult {
  const addresses = ofVersion(all, version);
  return addresses.length > 0
    ? { status: 'SUCCESS', addresses }
    : { status: 'NOTFOUND', error: notFound(name, version) };
}

const loopback: readonly Address[] = [
  { address: '::1', family: 6 },
  { address: '127.0.0.1', family: 4 },
];

function isLocalhost(name: string): boolean {
  return name === 'localhost' || name.endsWith('.localhost');
}

/**
 * Whether a source of nsswitch.conf can resolve this name. For example, mDNS only resolves names that end in
 * `.local`.
 */
function supports(source: string, name: string): boolean {
  // RFC 6761, section 6.3: clients must not query name servers for localhost.
  if (source === 'dns') return !isLocalhost(name);
  if (source.startsWith('mdns')) return name.endsWith('.local');
  if (source === 'myhostname') {
    return isLocalhost(name) || [os.hostname().toLowerCase(), '_gateway', '_outbound'].includes(name);
  }
  return true;
}

/**
 * Sorts IPv6 addresses first, as `getaddrinfo` does (RFC 6724). This costs no time on hosts without IPv6,
 * where connecting to them fails immediately.
 */
function ipv6First(addresses: readonly Address[]): readonly Address[] {
  return addresses.toSorted((one, other) => other.family - one.family);
}

/** Queries the name with the domains of the search list, see resolv.conf(5). */
async function queryDns(
  name: string,
  conf: ResolvConf,
  signal: LightAbortSignal,
  version: IpVersion | undefined,
): Promise<SourceResult> {
  const nameServers = new NameServers(conf.servers, conf.timeoutMs);
  let failure: LookupError | undefined;
  let lastServer: Endpoint | undefined;
  for (const candidate of candidates(name, conf.search, conf.ndots)) {
    try {
      const { found, server } = await nameServers.query(
        candidate,
        (resolver, each) => addressesOf(resolver, each, version),
        signal,
      );
      if (found.length > 0) return { status: 'SUCCESS', addresses: found };
      lastServer = server;
    } catch (error) {
      if (!(error instanceof LookupError) || signal.aborted) throw error;
      // Go on with the search list, because a name server may reject one domain and accept the next.
      failure ??= error;
    }
  }
  return failure === undefined
    ? { status: 'NOTFOUND', error: notFound(name, version, lastServer) }
    : { status: 'TRYAGAIN', error: failure };
}

/**
 * Returns the names to query, in order: `name` itself and `name` with each search domain. `name` comes first
 * if it has at least `ndots` dots.
 */
export function candidates(name: string, search: readonly string[], ndots: number): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)];
  const searched = search.map((domain) => `${name}.${domain}`);
  const dots = name.split('.').length - 1;
  return dots >= ndots ? [name, ...searched] : [...searched, name];
}

/**
 * How long to keep waiting for IPv6 addresses after the IPv4 addresses have arrived, or the other way around.
 */
const otherFamilyMs = 500;

/**
 * Queries the IPv4 and IPv6 addresses of a name. One successful query is enough, because some name servers
 * never answer AAAA queries, or answer them with an error.
 */
async function addressesOf(
  resolver: dns.promises.Resolver,
  name: string,
  version: IpVersion | undefined,
): Promise<readonly Address[]> {
  const found: Address[] = [];
  const query = async (family: 4 | 6) => {
    const texts = await (family === 4 ? resolver.resolve4(name) : resolver.resolve6(name));
    found.push(...texts.map((address) => ({ address, family })));
  };
  const queries = version === undefined ? [query(4), query(6)] : [query(version)];
  const settled = Promise.allSettled(queries);
  await Promise.any(queries).then(
    () => orNullAfter(clock, otherFamilyMs, settled),
    () => {},
  );
  if (found.length > 0) return found;
  const errors = (await settled).flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
  // If one query failed and the other just found no records, report the failure, because it is the more
  // likely cause.
  throw errors.find(({ code }) => !isNegative(code)) ?? errors[0];
}

/** Looks up a name with `getaddrinfo`, which uses all sources that the host has configured. */
async function lookupBySystem(name: string): Promise<SourceResult> {
  try {
    return resultOf(name, (await dns.promises.lookup(name, { all: true })) as Address[]);
  } catch (error) {
    const { code = 'EAI_FAIL' } = error as NodeJS.ErrnoException;
    if (code === 'ENOTFOUND') return { status: 'NOTFOUND', error: notFound(name) };
    const text = `lookup ${name}: the name service of this host has failed (getaddrinfo ${code})`;
    return { status: 'TRYAGAIN', error: new LookupError(code, text) };
  }
}
