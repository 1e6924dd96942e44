/**
 * Proposes a check of a web server, and the checks of its sites and certificates, which depend on the first.
 */
import { formatAddress, isLoopback, urlHost } from '../../../proto/text/address.ts';
import { joinNames } from '../../../proto/text/join-names.ts';
import { proposeCertificates } from './certificates.ts';
import { findNetworkCheck, findWebServerCheck, webServerLabels } from './existing-checks.ts';
import { isPlainName, serverNameOf, sniKey } from './probes.ts';
import { type Discovery, firstPassing, type Proposal } from './proposals.ts';
import { caddyAdminPort, type WebServer } from './read-sites.ts';
import { addressesOf, portsOf } from './servers.ts';
import type { Site } from './site-lists.ts';
import { distinctSites, targetsOf, type Visit, visit } from './site-visits.ts';

const sitesMax = 1_000;
const sitesAtOnce = 8;
/**
 * HAProxy needs no names, and Apache lists no aliases of a host that is alone on its port. So the names in
 * their certificates are tried too.
 */
const listsFewNames = ['Apache', 'HAProxy'];

export async function proposeWebChecks(discovery: Discovery, server: WebServer): Promise<void> {
  const { file } = discovery;
  const { program, sites, failure } = server;
  if (failure) file.note(`The sites are unknown, because the configuration could not be read: ${failure}`);
  const ownPorts = program === 'Caddy' ? [80, caddyAdminPort] : [];
  for (const port of portsOf(server))
    if (!ownPorts.includes(port) && !sites.some((site) => site.port === port))
      file.note(`Port ${port}: no site is known there, so it was not tried.`);
  for (const name of new Set(sites.map((site) => site.name)))
    if (name && !isPlainName(name))
      file.note(
        `${name}: this name is a pattern, so neither the site nor a certificate of its own is checked. Write checks with a real name in tls_server_name.`,
      );

  // In place of a pattern, no name is sent. That still shows the default certificate.
  const plain = sites.map((its) => ({ ...its, name: isPlainName(its.name) ? its.name.toLowerCase() : '' }));
  const first = await visitAll(discovery, server, plain);
  const named = first.flatMap(({ certificate, target, name }) => {
    const isAlone = first.filter((other) => other.target.port === target.port).length === 1;
    const takesNames = isAlone && listsFewNames.includes(program) && !certificate?.names.includes(name);
    return takesNames ? (certificate?.names ?? []).map((each) => ({ ...target, name: each })) : [];
  });
  const visits = [...first, ...(await visitAll(discovery, server, named))];
  const unnamed = sites.filter(
    (its) => !its.name && !failure && !named.some(({ port }) => port === its.port),
  );
  // A default server may refuse every handshake, and then seems to be a site without TLS.
  const tlsPorts = new Set(visits.filter((its) => its.certificate).map(({ target }) => target.port));
  const isSite = ({ certificate, target: { port } }: Visit) =>
    unnamed.some((its) => its.port === port) && (certificate !== undefined || !tlsPorts.has(port));
  const ofSites = visits.filter((its) => its.name || isSite(its));

  const outcomes = await inBatches(ofSites, (each) => siteOutcome(discovery, each, visits));
  for (const [at, site] of ofSites.entries())
    if (typeof outcomes[at] === 'string') file.note(`${titleOf(site)}: ${outcomes[at]}`);
  const otherAddressOf = ({ differsAt }: Visit) => differsAt && formatAddress(differsAt);
  for (const address of new Set(ofSites.flatMap((site) => otherAddressOf(site) ?? []))) {
    const titles = joinNames(ofSites.filter((site) => otherAddressOf(site) === address).map(titleOf));
    file.note(
      `${address} answers with another status or certificate, so no DNS name should lead there for: ${titles}`,
    );
  }
  const parent = await proposeServerCheck(discovery, server, visits);
  for (const outcome of outcomes) if (typeof outcome !== 'string') file.add({ ...outcome, parent });
  const served = visits.flatMap(({ certificate, ...each }) => (certificate ? { ...each, certificate } : []));
  await proposeCertificates(discovery, program, served, parent);
  if (program === 'HAProxy' && served.length > 0)
    file.note(
      'Only the default certificate of each port, and those of the names in hdr(host), were looked for.',
    );
}

function visitAll({ probes, file }: Discovery, server: WebServer, sites: readonly Site[]): Promise<Visit[]> {
  const distinct = distinctSites(sites);
  if (distinct.length > sitesMax) file.note(`Only the first ${sitesMax} names were tried.`);
  const questions = distinct.slice(0, sitesMax).flatMap((site) => {
    const targets = targetsOf(site, sites, server);
    if (targets.length === 0) file.note(`${site.name}:${site.port}: not served. Is a reload missing?`);
    return targets.length === 0 ? [] : { name: site.name, targets };
  });
  const needsName = server.program === 'Caddy';
  return inBatches(questions, ({ name, targets }) => visit(probes, name, targets, needsName));
}

/**
 * Proposes a check that the web server answers without any site, and returns its id. A check of a site would
 * not do: the failure of its application would hold back the messages about all other sites.
 */
async function proposeServerCheck({ probes, existing, file }: Discovery, server: WebServer, visits: Visit[]) {
  const { program } = server;
  const check = findWebServerCheck(existing, [...addressesOf(server), ...visits.map(({ target }) => target)]);
  if (check !== undefined) return file.covered(program, check);
  // The usual ports stay open when a site is removed.
  const atPort = (port: number) => visits.find(({ target, status }) => target.port === port && status !== 0);
  const plain = atPort(80) ?? atPort(443) ?? visits.find(({ status }) => status !== 0) ?? visits[0];
  if (plain === undefined) return undefined;
  const request = (path: string) =>
    requestKeys({ ...plain, url: `http://${formatAddress(plain.target)}${path}` });
  const handshakes = visits
    .filter(({ certificate }) => certificate !== undefined)
    .map(({ target, name }) => ({ tcp: formatAddress(target), tcp_use_tls: true, ...sniKey(name) }));
  // nginx and Apache refuse TRACE themselves, also at a port for TLS, and Caddy a malformed path. Their
  // handshakes need a site, but HAProxy passes TRACE on.
  // With `TraceEnable On`, only Max-Forwards keeps Apache from passing the request on.
  const header = { ...request('/').header, 'Max-Forwards': ['0'] };
  const trace = { ...request('/'), method: 'TRACE', header, assert: { status: '200-599' } };
  const handshake = handshakes.slice(0, 1).map((keys) => ({ ...keys, tls_skip_verify: true }));
  const usual = program === 'HAProxy' ? [...handshake, trace] : [trace, ...handshake];
  const ofCaddy = [{ ...request('/%'), assert: { status: 400 } }];
  const { keys, firstFailure } = await firstPassing(probes, program === 'Caddy' ? ofCaddy : usual);
  if (keys === undefined) return void file.note(`${program}: fails now: ${firstFailure}`);
  const comments = [`Passes while ${program} responds at all. Its failure is one message for all its sites.`];
  return file.add({ name: program, keys: { ...keys, labels: webServerLabels }, comments });
}

/** Returns the check of a site, or why there is none. */
async function siteOutcome(discovery: Discovery, site: Visit, visits: Visit[]): Promise<Proposal | string> {
  const { name, target, status, location, certificate } = site;
  const others = visits.filter((other) => other !== site);
  const check = findNetworkCheck(discovery.existing, 'http', target, name);
  if (check !== undefined) return `already checked by ${check.id}.`;
  // An application may send HTTPS to plain HTTP, which the web server sends back. One of the two needs a check.
  const leadsBack = certificate !== undefined && location?.hostname === name && location.protocol === 'http:';
  if (location && !leadsBack && (name === '' || others.some((other) => other.name === location.hostname)))
    return `only redirects to ${location.origin}.`;
  if (site.error) return `fails now: ${site.error.message}`;
  if (certificate?.hasExpired) return 'fails now: its certificate has expired.';
  if (status === 200 && site.isEmpty) return 'answers with an empty page, as for an unknown name.';
  const isTurnedAway = status === 401 || location !== undefined;
  const advice = status < 500 ? ' If the site works at another path, write a check for that path.' : '';
  if (status > 299 && !isTurnedAway) return `fails now: ${site.url} has the status ${status}.${advice}`;
  const secure = others.find((other) => other.name === name && other.target.port === 443);
  if (target.port === 80 && name !== '' && secure?.status === status) {
    const isChecked = findNetworkCheck(discovery.existing, 'http', secure.target, name) !== undefined;
    if (isChecked || typeof (await siteOutcome(discovery, secure, visits)) !== 'string')
      return 'the same site as over HTTPS.';
  }

  const expected = isTurnedAway && { assert: { status } };
  const request = { ...requestKeys(site), ...(certificate && sniKey(name)), ...expected };
  const candidates = [request, ...(certificate ? [{ ...request, tls_skip_verify: true }] : [])];
  const { keys, firstFailure, firstError } = await firstPassing(discovery.probes, candidates);
  if (keys === undefined) return `fails now: ${firstFailure}`;
  if (firstError === 'ERR_TLS_CERT_ALTNAME_INVALID' && serverNameOf(name) !== '')
    return 'fails now: its certificate is for other names.';
  const comments = [
    isTurnedAway && `The web server may send the status ${status} without asking the application.`,
    'tls_skip_verify' in keys && `The certificate is not verified, because of: ${firstFailure}`,
  ];
  return { name: titleOf(site), keys, interval: '1m', comments };
}

function requestKeys({ url, name, target }: Visit) {
  return {
    http: url,
    ...(name !== '' && { header: { Host: [name] } }),
    // A redirect would be followed through DNS, and so perhaps to another host.
    disable_redirects: true,
    ...(!isLoopback(target.host) && { proxy: 'none' }),
  };
}

/** Names a site as a visitor would, such as `https://shop.example`. */
function titleOf({ name, target, url }: Visit): string {
  const { protocol, port } = new URL(url);
  return `${protocol}//${name || urlHost(target.host)}${port && `:${port}`}`;
}

async function inBatches<Item, Result>(items: readonly Item[], work: (item: Item) => Promise<Result>) {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += sitesAtOnce)
    results.push(...(await Promise.all(items.slice(at, at + sitesAtOnce).map(work))));
  return results;
}
