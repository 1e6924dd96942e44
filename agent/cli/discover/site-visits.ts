/** Asks a running web server what it serves for each name of its configuration. */
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { urlWithinSite } from '../../../checks/host/network/redirect-settings.ts';
import { urlHost } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { type Certificate, type Probes, serverNameOf } from './probes.ts';
import type { WebServer } from './read-sites.ts';
import { addressesOf, reachable, type Server } from './servers.ts';
import type { Site } from './site-lists.ts';

/** What the server has answered for a name, after the redirects within the site. */
export interface Visit {
  readonly name: string;
  readonly target: Endpoint;
  /** Missing for plain HTTP. */
  readonly certificate: Certificate | undefined;
  /** The URL of `/`, with an address in place of the name: that of `target`, unless the site refuses it. */
  readonly url: string;
  /** Whether the web server has made each response by itself, without an application. */
  readonly isOwn?: boolean;
  readonly backendPort?: number | undefined;
  /** 0 if there was no response. */
  readonly status: number;
  readonly isEmpty?: boolean;
  /** Where a redirect leads that is not followed. */
  readonly location?: URL;
  /** Whether the redirects have no end, as for a site that needs a cookie. */
  readonly loops?: boolean;
  readonly error?: NodeJS.ErrnoException;
  /** Another address of the site, usually of the other IP family, with another status or certificate. */
  readonly differsAt?: Endpoint | undefined;
}

const redirectsMax = 5;
const addressesMax = 4;
/** The pages that web servers make by themselves for redirects and errors. Caddy's have no mark. */
const ownPages: Record<string, (response: Awaited<ReturnType<Probes['get']>>) => boolean> = {
  nginx: ({ body }) => /<hr><center>(nginx|openresty)/.test(Buffer.from(body).toString()),
  Apache: ({ body }) =>
    /^<!DOCTYPE HTML PUBLIC.*\n<html><head>\n<title>\d{3} /.test(Buffer.from(body).toString()),
  HAProxy: ({ status, headers }) => status >= 300 && headers.date === undefined,
};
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
 * Tries TLS and then plain HTTP at each target, and returns the answer of the first that is open. Caddy gets
 * no handshake without a name, for which it might order a certificate.
 */
export async function visit(probes: Probes, server: WebServer, site: Site, targets: Endpoint[]) {
  const { name } = site;
  const triesTls = server.program !== 'Caddy' || serverNameOf(name) !== '' || name === targets[0]?.host;
  const ask = (target: Endpoint, certificate?: Certificate, host = target.host) =>
    follow(probes, server.program, { name, target, certificate, backendPort: site.backendPort }, host);
  const visits: Visit[] = [];
  for (const target of targets)
    visits.push(await ask(target, triesTls ? await probes.certificate(target, name) : undefined));
  const first = visits.find(({ error }) => error?.code !== 'ECONNREFUSED') ?? visits[0]!;
  const answerOf = ({ status, certificate }: Visit) => `${status} ${certificate?.fingerprint}`;
  const other = visits.find((each) => each.status !== 0 && answerOf(each) !== answerOf(first));
  // A site for the local network, as with `allow 10.0.0.0/8; deny all`, refuses the loopback address.
  for (const host of first.status === 403 && isAny(site.host) ? ownAddresses(server, site.port) : []) {
    const again = await ask(first.target, first.certificate, host);
    if (again.status !== 0 && again.status !== 403) return again;
  }
  return { ...first, differsAt: other?.target };
}

/** Returns a few addresses of this host, without those at which another site takes all requests. */
function ownAddresses({ sites }: WebServer, port: number): string[] {
  return Object.values(networkInterfaces())
    .flatMap((all = []) => all.filter(({ internal, family }) => !internal && family === 'IPv4'))
    .map(({ address }) => address)
    .filter((host) => !sites.some((site) => site.host === host && site.port === port))
    .slice(0, addressesMax);
}

type Question = Omit<Visit, 'url' | 'status'>;

/** Follows the redirects that the proposed check will follow. */
async function follow(probes: Probes, program: string, site: Question, host: string): Promise<Visit> {
  const url = new URL(`http${site.certificate ? 's' : ''}://${urlHost(host)}:${site.target.port}/`).href;
  let isOwn = true;
  for (let at = url, redirects = 0; ; redirects++) {
    try {
      const response = await probes.get(at, site.name);
      const { status, headers, body } = response;
      // The program behind the site may be a web server of the same kind.
      isOwn &&= ownPages[program]?.(response) === true && !(status === 404 && site.backendPort);
      if (status < 300 || status > 399 || !headers.location)
        return { ...site, url, status, isOwn, isEmpty: body.length === 0 };
      const location = new URL(headers.location, at);
      const next = urlWithinSite(location, url, site.name || urlHost(host));
      if (next === undefined) return { ...site, url, status, isOwn, location };
      if (redirects === redirectsMax) return { ...site, url, status, isOwn, location, loops: true };
      at = next;
    } catch (error) {
      return { ...site, url, status: 0, error: error as Error };
    }
  }
}
