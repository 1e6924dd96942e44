/**
 * Proposes a check of a web server, and the checks of its sites and certificates, which depend on the first.
 */
import { formatAddress } from '../../../proto/parse/address.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { proposeCertificates } from './certificates.ts';
import { findWebServerCheck, webServerLabels } from './existing-checks.ts';
import { isPlainName, sniKey } from './probes.ts';
import { proposeListening } from './program-checks.ts';
import { firstPassing, type Section } from './proposals.ts';
import { caddyAdminPort, type WebServer } from './read-sites.ts';
import { addressesOf, portsOf } from './servers.ts';
import { requestKeys, siteOutcome, titleOf } from './site-checks.ts';
import type { Site } from './site-lists.ts';
import { distinctSites, targetsOf, type Visit, visit } from './site-visits.ts';

const sitesMax = 1_000;
const sitesAtOnce = 8;
/**
 * HAProxy needs no names, and Apache lists no aliases of a host that is alone on its port. So the names in
 * their certificates are tried too.
 */
const listsFewNames = ['Apache', 'HAProxy'];

/** Returns the id of the web server's own check, if it has one. */
export async function proposeWebChecks(section: Section<WebServer>) {
  const { file, server } = section;
  const { program, sites, failure } = server;
  if (failure) file.note(`The sites are unknown, because the configuration could not be read: ${failure}`);
  if (failure) file.summary.set(`the sites of ${section.name}`, { coverage: 'none' });
  const ownPorts = program === 'Caddy' ? [80, caddyAdminPort] : [];
  for (const port of portsOf(server))
    if (!ownPorts.includes(port) && !sites.some((site) => site.port === port))
      file.note(`Port ${port}: no site is known there, so it was not tried.`);
  for (const name of new Set(sites.map((site) => site.name)))
    if (name && !isPlainName(name)) {
      file.summary.set(name.replaceAll(/[^ -~]/g, ' '), { coverage: 'none' });
      file.note(
        `${name}: this name is a pattern, so neither the site nor a certificate of its own is checked. Write checks with a real name in tls_server_name.`,
      );
    }

  // In place of a pattern, no name is sent. That still shows the default certificate.
  const plain = sites.map((its) => ({ ...its, name: isPlainName(its.name) ? its.name.toLowerCase() : '' }));
  const first = await visitAll(section, plain);
  const named = first.flatMap(({ certificate, target, name }) => {
    const isAlone = first.filter((other) => other.target.port === target.port).length === 1;
    const takesNames = isAlone && listsFewNames.includes(program) && !certificate?.names.includes(name);
    return takesNames ? (certificate?.names ?? []).map((each) => ({ ...target, name: each })) : [];
  });
  const visits = [...first, ...(await visitAll(section, named))];
  const unnamed = sites.filter(
    (its) => !its.name && !failure && !named.some(({ port }) => port === its.port),
  );
  // A default server may refuse every handshake, and then seems to be a site without TLS.
  const tlsPorts = new Set(visits.filter((its) => its.certificate).map(({ target }) => target.port));
  const isSite = ({ certificate, target: { port } }: Visit) =>
    unnamed.some((its) => its.port === port) && (certificate !== undefined || !tlsPorts.has(port));
  const ofSites = visits.filter((its) => its.name || isSite(its));

  const outcomes = await inBatches(ofSites, (each) => siteOutcome(section, each, visits));
  for (const [at, outcome] of outcomes.entries())
    if (outcome.note) file.note(`${titleOf(ofSites[at]!)}: ${outcome.note}`);
  const otherAddressOf = ({ differsAt }: Visit) => differsAt && formatAddress(differsAt);
  for (const address of new Set(ofSites.flatMap((site) => otherAddressOf(site) ?? []))) {
    const titles = joinNames(ofSites.filter((site) => otherAddressOf(site) === address).map(titleOf));
    file.note(
      `${address} answers with another status or certificate, so no DNS name should lead there for: ${titles}`,
    );
  }
  const parent = (await proposeServerCheck(section, visits)) ?? proposeListening(section);
  for (const [at, outcome] of outcomes.entries()) {
    const site = ofSites[at]!;
    const application = outcome.isChecked && !site.isOwn ? file.summary.reach(site.backendPort) : undefined;
    if (outcome.proposal) file.add({ ...outcome.proposal, parent, application });
    if (outcome.isChecked !== undefined)
      file.summary.set(titleOf(site), { coverage: outcome.isChecked ? 'full' : 'none' });
  }
  const served = visits.flatMap(({ certificate, ...each }) => (certificate ? { ...each, certificate } : []));
  await proposeCertificates(section, program, served, parent);
  if (program === 'HAProxy' && served.length > 0)
    file.note(
      'Only the default certificate of each port, and those of the names in hdr(host), were looked for.',
    );
  return parent;
}

function visitAll({ probes, file, server }: Section<WebServer>, sites: readonly Site[]): Promise<Visit[]> {
  const distinct = distinctSites(sites);
  if (distinct.length > sitesMax) file.note(`Only the first ${sitesMax} names were tried.`);
  const questions = distinct.slice(0, sitesMax).flatMap((site) => {
    const targets = targetsOf(site, sites, server);
    if (targets.length === 0) file.note(`${site.name}:${site.port}: not served. Is a reload missing?`);
    return targets.length === 0 ? [] : { site, targets };
  });
  return inBatches(questions, ({ site, targets }) => visit(probes, server, site, targets));
}

/**
 * Proposes a check that the web server answers without any site, and returns its id. A check of a site would
 * not do: the failure of its application would hold back the messages about all other sites.
 */
async function proposeServerCheck(section: Section<WebServer>, visits: Visit[]) {
  const { probes, existing, file, server, name } = section;
  const { program } = server;
  const check = findWebServerCheck(existing, [...addressesOf(server), ...visits.map(({ target }) => target)]);
  if (check !== undefined) return file.covered(name, check);
  // The usual ports stay open when a site is removed.
  const atPort = (port: number) => visits.find(({ target, status }) => target.port === port && status !== 0);
  const plain = atPort(80) ?? atPort(443) ?? visits.find(({ status }) => status !== 0) ?? visits[0];
  if (plain === undefined) return undefined;
  const request = (path: string) => ({
    ...requestKeys(`http://${formatAddress(plain.target)}${path}`, plain.name),
    disable_redirects: true,
  });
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
  return file.add({ name, keys: { ...keys, labels: webServerLabels }, comments, rootOf: server });
}

async function inBatches<Item, Result>(items: readonly Item[], work: (item: Item) => Promise<Result>) {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += sitesAtOnce)
    results.push(...(await Promise.all(items.slice(at, at + sitesAtOnce).map(work))));
  return results;
}
