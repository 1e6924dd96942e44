/** Asks a running web server what it serves for each name of its configuration. */
import { isIP } from 'node:net';
import { messageOf } from '../../../proto/errors.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { urlHost } from '../../../proto/text/address.ts';
import { type Certificate, type Probes, serverNameOf } from './probes.ts';
import { addressesOf, reachable, type Server } from './servers.ts';
import type { Site } from './site-lists.ts';

/** A name, and the addresses at which to ask for it. */
export interface Question {
  readonly name: string;
  /** The first address that responds is used. Empty if the server does not listen where the site should be. */
  readonly targets: readonly Endpoint[];
  readonly port: number;
  /** The address of the other IP family, if the server listens there too. */
  readonly other?: Endpoint | undefined;
}

/** What the server has answered, after the redirects within the site. */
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
  readonly location?: URL | undefined;
  readonly error?: string;
  readonly differsAt?: Endpoint;
}

const redirectsMax = 5;
const anyHosts = ['*', '0.0.0.0', '::'];

/** Returns one question for each name at each port, and one more for each address that a site names. */
export function questionsFor(server: Server, sites: readonly Site[]): Question[] {
  const questions = new Map<string, Question>();
  // A site with both families is asked over IPv4.
  for (const { name, host, port } of sites.toSorted(
    (a, b) => Number(a.host === '::') - Number(b.host === '::'),
  )) {
    const bound = server.listeners.filter((each) => each.port === port).map((each) => each.host);
    const isAny = anyHosts.includes(host) || isIP(host) === 0;
    const key = `${name} ${port} ${isAny || host === '::1' || host === '127.0.0.1' ? '' : host}`;
    if (questions.has(key)) continue;
    const own = addressesOf(server, port).map((each) => each.host);
    let hosts = bound.some((each) => each === host || anyHosts.includes(each)) ? [reachable(host)] : [];
    if (isAny && host !== '::') {
      // A socket at `::` usually takes IPv4 too, and the host may have no address `::1`.
      hosts = bound.join() === '::' ? ['127.0.0.1', '::1'] : own;
      // A site that names 127.0.0.1 takes all requests to that address.
      if (host !== 'localhost' && sites.some((each) => each.port === port && each.host === '127.0.0.1'))
        hosts = hosts.map((each) => (each === '127.0.0.1' && bound.includes('0.0.0.0') ? '127.0.0.2' : each));
    }
    const hasBoth = isAny && bound.includes('0.0.0.0') && bound.includes('::');
    const other = hasBoth ? { host: hosts[0] === '::1' ? '127.0.0.1' : '::1', port } : undefined;
    const targets = hosts.filter((each) => each !== other?.host).map((each) => ({ host: each, port }));
    questions.set(key, { name, port, targets, other });
  }
  return [...questions.values()];
}

/**
 * Tries TLS, and then plain HTTP. With `needsName`, no handshake is made without a name, for which Caddy might
 * order a certificate. The question must have a target.
 */
export async function visit(probes: Probes, question: Question, needsName: boolean): Promise<Visit> {
  const { name, targets, other } = question;
  const at = async (target: Endpoint) => {
    const triesTls = !needsName || serverNameOf(name) !== '' || name === target.host;
    return follow(probes, name, target, triesTls ? await probes.certificate(target, name) : undefined);
  };
  let first = await at(targets[0]!);
  for (const target of targets.slice(1)) if (first.status === 0) first = await at(target);
  if (other === undefined || first.status === 0) return first;
  const { status, certificate } = await at(other);
  const differs = status !== first.status || certificate?.fingerprint !== first.certificate?.fingerprint;
  return status !== 0 && differs ? { ...first, differsAt: other } : first;
}

async function follow(
  probes: Probes,
  name: string,
  target: Endpoint,
  certificate?: Certificate,
): Promise<Visit> {
  const scheme = certificate === undefined ? 'http' : 'https';
  const urlWith = (host: string, path: string) => new URL(`${scheme}://${host}:${target.port}${path}`);
  for (let path = '/', redirects = 0; ; redirects++) {
    const url = urlWith(urlHost(target.host), path).href;
    const known = { name, target, certificate, url };
    try {
      const { status, headers, body } = await probes.get(url, name);
      if (status < 300 || status > 399 || !headers.location)
        return { ...known, status, isEmpty: body.length === 0 };
      const here = urlWith(name || urlHost(target.host), path);
      const location = new URL(headers.location, here);
      // The header `Host` has no port, so a server that builds the URL from it leaves the port out.
      const isSamePort = location.port === here.port || location.port === '';
      const isWithin =
        location.protocol === here.protocol && location.hostname === here.hostname && isSamePort;
      if (!isWithin || redirects === redirectsMax) return { ...known, status, location };
      // The rest may be a session or a secret. A `$` could look like a variable.
      path = location.pathname.split(';')[0]!.replaceAll('$', '%24');
    } catch (error) {
      return { ...known, status: 0, error: messageOf(error) };
    }
  }
}
