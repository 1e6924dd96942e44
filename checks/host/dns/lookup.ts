/**
 * Resolves host names for checks with the same results as other programs of the host: it uses the sources of nsswitch.conf in their
 * order, /etc/hosts, and the search list and name servers of resolv.conf.
 *
 * `getaddrinfo` does the same, but blocks threads of Node's small thread pool: two names whose name server hangs would block all
 * checks that need a lookup. So it is used only for other sources, such as mDNS, LDAP and systemd-resolved.
 */

import dns from 'node:dns';
import os from 'node:os';
import { setTimeout } from 'node:timers/promises';
import type { Endpoint } from '../../../proto/host.ts';
import { hostClock } from '../../../proto/host-clock.ts';
import type { LightAbortSignal } from '../../../proto/light-abort.ts';
import { sharePending } from '../../../proto/share-pending.ts';
import { formatAddress } from '../../../proto/text/address.ts';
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
 * Returns at least one address, in the order in which they should be tried. `host` may also be an IP address. Rejects with a
 * LookupError, or with the reason of the signal. `port` is the one to connect to: applied checks may not use every address and port.
 */
export type Lookup = (host: string, signal: LightAbortSignal, port?: number) => Promise<readonly Address[]>;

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

/** Result of one source. */
type SourceResult =
  | { readonly status: 'SUCCESS'; readonly addresses: readonly Address[] }
  | { readonly status: Exclude<SourceStatus, 'SUCCESS'>; readonly error: LookupError };

/** `nameServerPort` is for tests. */
export function hostLookup(files: LookupFiles = hostFiles, nameServerPort = 53): Lookup {
  const hosts = cachedFile(files.hosts, parseHosts);
  const resolvConf = cachedFile(files.resolvConf, (text) =>
    parseResolvConf(text, os.hostname(), nameServerPort),
  );
  const sources = cachedFile(files.nsswitchConf, parseNsswitch);
  const systemLookup = sharePending(lookupBySystem);

  async function query(
    { name: source }: NameSource,
    name: string,
    signal: LightAbortSignal,
  ): Promise<SourceResult> {
    if (source === 'files') return resultOf(name, (await hosts()).get(normalize(name)) ?? []);
    if (source === 'dns') return queryDns(name, await resolvConf(), signal);
    return unlessAborted(signal, systemLookup(name));
  }

  return async (name, signal) => {
    const literal = addressOf(name);
    if (literal !== null) return [literal];
    const { timeoutMs } = await resolvConf();
    const used = (await sources()).filter((source) => supports(source.name, normalize(name)));
    const late: Array<Promise<SourceResult>> = [];
    let failure: LookupError | undefined;
    for (const [index, source] of used.entries()) {
      const pending = query(source, name, signal);
      const isLast = index === used.length - 1;
      const result = await (isLast ? pending : orNullAfter(clock, timeoutMs, pending));
      if (result === null) {
        // Its result is used if the other sources do not have the name.
        late.push(pending);
        continue;
      }
      if (result.status === 'SUCCESS') return ipv6First(result.addresses);
      // The error of a failed source is more useful than "no such host".
      if (result.status !== 'NOTFOUND' || (failure?.code ?? 'ENOTFOUND') === 'ENOTFOUND') {
        failure = result.error;
      }
      if (source.final.has(result.status)) break;
    }
    for (const result of await Promise.all(late)) {
      if (result.status === 'SUCCESS') return ipv6First(result.addresses);
      failure = result.error;
    }
    if (isLocalhost(normalize(name))) return loopback;
    throw failure ?? notFound(name);
  };
}

/** Resolves after that time, and does not keep the process alive. */
const after = (delayMs: number) => setTimeout(delayMs, undefined, { ref: false });

function normalize(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}

/** `server` is the name server that gave this answer. */
function notFound(name: string, server?: Endpoint): LookupError {
  const where = server === undefined ? '' : ` on ${formatAddress(server)}`;
  return new LookupError('ENOTFOUND', `lookup ${name}${where}: no such host`);
}

function resultOf(name: string, addresses: readonly Address[]): SourceResult {
  return addresses.length > 0
    ? { status: 'SUCCESS', addresses }
    : { status: 'NOTFOUND', error: notFound(name) };
}

const loopback: readonly Address[] = [
  { address: '::1', family: 6 },
  { address: '127.0.0.1', family: 4 },
];

function isLocalhost(name: string): boolean {
  return name === 'localhost' || name.endsWith('.localhost');
}

/** Some sources resolve only certain names. */
function supports(source: string, name: string): boolean {
  // RFC 6761, section 6.3: clients must not query name servers for localhost.
  if (source === 'dns') return !isLocalhost(name);
  if (source.startsWith('mdns')) return name.endsWith('.local');
  if (source === 'myhostname') {
    return isLocalhost(name) || [os.hostname().toLowerCase(), '_gateway', '_outbound'].includes(name);
  }
  return true;
}

/** The order of `getaddrinfo` (RFC 6724). On hosts without IPv6, these attempts fail immediately. */
function ipv6First(addresses: readonly Address[]): readonly Address[] {
  return addresses.toSorted((one, other) => other.family - one.family);
}

/** Queries the name with the domains of the search list, see resolv.conf(5). */
async function queryDns(name: string, conf: ResolvConf, signal: LightAbortSignal): Promise<SourceResult> {
  const nameServers = new NameServers(conf.servers, conf.timeoutMs);
  let failure: LookupError | undefined;
  let lastServer: Endpoint | undefined;
  for (const candidate of candidates(name, conf.search, conf.ndots)) {
    try {
      const { found, server } = await nameServers.query(candidate, addressesOf, signal);
      if (found.length > 0) return { status: 'SUCCESS', addresses: found };
      lastServer = server;
    } catch (error) {
      if (!(error instanceof LookupError) || signal.aborted) throw error;
      // A server may reject one domain of the search list and accept the next.
      failure ??= error;
    }
  }
  return failure === undefined
    ? { status: 'NOTFOUND', error: notFound(name, lastServer) }
    : { status: 'TRYAGAIN', error: failure };
}

/** The names to query, in order. */
export function candidates(name: string, search: readonly string[], ndots: number): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)];
  const searched = search.map((domain) => `${name}.${domain}`);
  const dots = name.split('.').length - 1;
  return dots >= ndots ? [name, ...searched] : [...searched, name];
}

/** When one address family has results, the other one has this much more time. */
const otherFamilyMs = 500;

/** One family is sufficient: some name servers never respond to AAAA queries, or only with an error. */
async function addressesOf(resolver: dns.promises.Resolver, name: string): Promise<readonly Address[]> {
  const found: Address[] = [];
  const query = async (family: 4 | 6) => {
    const texts = await (family === 4 ? resolver.resolve4(name) : resolver.resolve6(name));
    found.push(...texts.map((address) => ({ address, family })));
  };
  const queries = [query(4), query(6)];
  const settled = Promise.allSettled(queries);
  const oneFound = Promise.any(queries).then(() => after(otherFamilyMs));
  await Promise.race([settled, oneFound.catch(() => settled)]);
  if (found.length > 0) return found;
  const errors = (await settled).flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
  // When the query for one family has failed, "no records" for the other one is not the reason.
  throw errors.find(({ code }) => !isNegative(code)) ?? errors[0];
}

/** `getaddrinfo`, which uses all sources of the host. */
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
