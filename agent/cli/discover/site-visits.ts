/** Asks a running web server what it serves for each name of its configuration. */
import { isIP } from 'node:net';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { urlHost } from '../../../proto/text/address.ts';
import { type Certificate, type Probes, serverNameOf } from './probes.ts';
import { addressesOf, reachable, type Server } from './servers.ts';
import type { Site } from './site-lists.ts';

/** What the server has answered for a name, after the redirects within the site. */
export interface Visit {
  readonly name: string;
  readonly target: Endpoint;
  /** Missing for plain HTTP. */
  readonly certificate: Certificate | undefined;
  /** The last URL, with the address in place of the name. */
  readonly url: string;
  /** 0 if there was no response. */
  readonly status: number;
  readonly isEmpty?: boolean;
  /** Where a redirect out of the site leads. */
  readonly location?: URL;
  readonly error?: NodeJS.ErrnoException;
  /** Another address of the site, usually of the other IP family, with another status or certificate. */
  readonly differsAt?: Endpoint | undefined;
}

const redirectsMax = 5;
const isAny = (host: string) => ['*', '0.0.0.0', '::'].includes(host) || isIP(host) === 0;

/** Keeps one of the sites that differ only in the IP family, and prefers IPv4. */
export function distinctSites(sites: readonly Site[]): Site[] {
  const byKey = new Map<string, Site>();
  for (const site of sites) {
    const key = `${site.name} ${site.port} ${isAny(site.host) || site.host.replace(/^::1$/, '127.0.0.1')}`;
    if (!byKey.has(key) || isIP(site.host) === 4) byKey.set(key, site);
  }
  return [...byKey.values()];
}

/**
 * Returns the addresses at which to ask for one of the `sites`, or none if the server does not listen there.
 */
export function targetsOf({ host, port }: Site, sites: readonly Site[], server: Server): Endpoint[] {
  const bound = server.listeners.filter((each) => each.port === port).map((each) => each.host);
  if (!isAny(host) || host === '::')
    return bound.some((each) => each === host || isAny(each)) ? [{ host: reachable(host), port }] : [];
  // A site that names 127.0.0.1 takes all requests to that address.
  const isTaken =
    bound.includes('0.0.0.0') && sites.some((its) => its.port === port && its.host === '127.0.0.1');
  const free = (address: string) => (isTaken && address === '127.0.0.1' ? '127.0.0.2' : address);
  return addressesOf(server, port).map((each) => ({ host: free(each.host), port }));
}

/**
 * Tries TLS and then plain HTTP at each target, and returns the answer of the first that is open. With
 * `needsName`, no handshake is made without a name, for which Caddy might order a certificate.
 */
export async function visit(probes: Probes, name: string, targets: Endpoint[], needsName: boolean) {
  const triesTls = !needsName || serverNameOf(name) !== '' || name === targets[0]?.host;
  const visits: Visit[] = [];
  for (const target of targets) {
    const certificate = triesTls ? await probes.certificate(target, name) : undefined;
    visits.push(await follow(probes, { name, target, certificate }));
  }
  const first = visits.find(({ error }) => error?.code !== 'ECONNREFUSED') ?? visits[0]!;
  const answerOf = ({ status, certificate }: Visit) => `${status} ${certificate?.fingerprint}`;
  const other = visits.find((each) => each.status !== 0 && answerOf(each) !== answerOf(first));
  return { ...first, differsAt: other?.target };
}

async function follow(probes: Probes, site: Pick<Visit, 'name' | 'target' | 'certificate'>): Promise<Visit> {
  const { name, target, certificate } = site;
  for (let path = '/', redirects = 0; ; redirects++) {
    const urlAt = (host: string) => new URL(`http${certificate ? 's' : ''}://${host}:${target.port}${path}`);
    const url = urlAt(urlHost(target.host)).href;
    try {
      const { status, headers, body } = await probes.get(url, name);
      if (status < 300 || status > 399 || !headers.location)
        return { ...site, url, status, isEmpty: body.length === 0 };
      const here = urlAt(name || urlHost(target.host));
      const location = new URL(headers.location, here);
      // The header `Host` has no port, so a server that builds the URL from it leaves the port out.
      const isWithin = [here.origin, `${here.protocol}//${here.hostname}`].includes(location.origin);
      if (!isWithin || redirects === redirectsMax) return { ...site, url, status, location };
      // A query may be a session, so it is kept only if nothing else has changed. A `$` may begin a
      // reference.
      const query = location.pathname === here.pathname ? location.search : '';
      path = (location.pathname.split(';')[0] + query).replaceAll('$', '%24');
    } catch (error) {
      return { ...site, url, status: 0, error: error as Error };
    }
  }
}
