/** Proposes the checks of a web server: one for the server, on which those of its sites and certificates depend. */
import { formatAddress, isLoopback, urlHost } from '../../../proto/text/address.ts';
import { proposeCertificates } from './certificates.ts';
import { findNetworkCheck, findWebServerCheck, webServerLabels } from './existing-checks.ts';
import { type CheckKeys, isPlainName, serverNameOf } from './probes.ts';
import { type Discovery, firstPassing, type Proposal } from './proposals.ts';
import { caddyAdminPort, type WebServerName } from './read-sites.ts';
import { addressesOf, portsOf, type Server } from './servers.ts';
import type { Site } from './site-lists.ts';
import { questionsFor, type Visit, visit } from './site-visits.ts';

const questionsMax = 1_000;
const sitesAtOnce = 8;
const webPorts = [80, 443];

/** `sites` is the reason as a text if the configuration could not be read. */
export async function proposeWebChecks(
  discovery: Discovery,
  program: WebServerName,
  server: Server,
  sites: readonly Site[] | string,
): Promise<void> {
  const { file } = discovery;
  const isUnread = typeof sites === 'string';
  if (isUnread) file.note(`The sites are unknown, because the configuration could not be read: ${sites}`);
  // Without the configuration, any protocol may be behind the other ports.
  const usual = portsOf(server).filter((port) => webPorts.includes(port));
  const all = isUnread
    ? usual.map((port) => ({ host: '*', port, name: '' }))
    : sites.map((site) => ({ ...site, name: site.name.toLowerCase() }));
  const ownPorts = program === 'Caddy' ? [80, caddyAdminPort] : [];
  for (const port of portsOf(server))
    if (!ownPorts.includes(port) && !all.some((site) => site.port === port))
      file.note(`Port ${port}: no site is known there, so it was not tried.`);
  const isPattern = (name: string) => name !== '' && !isPlainName(name);
  for (const name of new Set(all.map((site) => site.name).filter(isPattern)))
    file.note(`${name}: this name is a pattern. Write a check with a real name.`);

  const named = all.filter(({ name }) => !isPattern(name));
  // A port that has only patterns still shows whether the server responds, and its default certificate.
  const unnamed = all.filter(({ port }) => !named.some((site) => site.port === port));
  const visits = await visitAll(discovery, program, server, [
    ...named,
    ...unnamed.map((site) => ({ ...site, name: '' })),
  ]);
  const parent = await proposeServerCheck(discovery, program, server, visits);
  const isSite = ({ name, target }: Visit) =>
    name !== '' || (!isUnread && named.some((site) => site.name === '' && site.port === target.port));
  const outcomes = await inBatches(visits.filter(isSite), (each) => siteOutcome(discovery, each, visits));
  for (const outcome of outcomes) if (typeof outcome === 'string') file.note(outcome);
  for (const { differsAt, ...each } of visits)
    if (differsAt !== undefined && each.name !== '')
      file.note(`${titleOf(each)}: ${formatAddress(differsAt)} answers with another status or certificate.`);
  for (const outcome of outcomes) if (typeof outcome !== 'string') file.add({ ...outcome, parent });
  const served = visits.flatMap(({ certificate, ...each }) => (certificate ? { ...each, certificate } : []));
  await proposeCertificates(discovery, program, served, parent);
}

async function visitAll({ probes, file }: Discovery, program: WebServerName, server: Server, sites: Site[]) {
  const ask = async (some: readonly Site[]) => {
    const questions = questionsFor(server, some);
    if (questions.length > questionsMax) file.note(`Only the first ${questionsMax} names were tried.`);
    for (const { name, port, targets } of questions)
      if (targets.length === 0)
        file.note(`${name}:${port}: ${program} does not listen there. Was it reloaded?`);
    const possible = questions.filter(({ targets }) => targets.length > 0).slice(0, questionsMax);
    return inBatches(possible, (question) => visit(probes, question, program === 'Caddy'));
  };
  const visits = await ask(sites);
  if (program === 'nginx' || program === 'Caddy') return visits;
  // Apache lists no aliases of a host that is alone on its port, and HAProxy needs no names at all.
  const isAlone = ({ port }: Visit['target']) =>
    visits.filter(({ target }) => target.port === port).length === 1;
  const more = visits.flatMap(({ certificate, target, name }) =>
    (isAlone(target) ? (certificate?.names ?? []) : [])
      .filter((each) => each !== name)
      .map((each) => ({ ...target, name: each })),
  );
  return [...visits, ...(await ask(more))];
}

/**
 * Proposes a check that the web server answers without any site, and returns its id. A check of a site would
 * not do: the failure of its application would hold back the messages about all other sites.
 */
async function proposeServerCheck(
  { probes, existing, file }: Discovery,
  program: WebServerName,
  server: Server,
  visits: readonly Visit[],
): Promise<string | undefined> {
  const addresses = portsOf(server).flatMap((port) => addressesOf(server, port));
  const check = findWebServerCheck(existing, [...addresses, ...visits.map(({ target }) => target)]);
  if (check !== undefined) return file.covered(program, check);
  const secure = visits.find(({ certificate }) => certificate !== undefined);
  const plain =
    visits.find(({ certificate, status }) => certificate === undefined && status !== 0) ?? visits[0];
  if (plain === undefined) return undefined;
  const request = (path: string, status: number | string) => ({
    ...requestKeys({ ...plain, url: `http://${urlHost(plain.target.host)}:${plain.target.port}${path}` }),
    assert: { status },
  });
  const handshake = secure && {
    tcp: formatAddress(secure.target),
    tcp_use_tls: true,
    ...(serverNameOf(secure.name) !== '' && { tls_server_name: secure.name }),
    tls_skip_verify: true,
  };
  // nginx and Apache refuse TRACE themselves, and Caddy a malformed path. Caddy's handshake needs a site.
  const candidates =
    program === 'Caddy'
      ? [request('/%', 400)]
      : [...(handshake ? [handshake] : []), { ...request('/', '200-599'), method: 'TRACE' }];
  const { keys, firstFailure } = await firstPassing(probes, candidates);
  if (keys === undefined) return void file.note(`${program}: fails now: ${firstFailure}`);
  const comments = [
    `Passes while ${program} responds at all. If it fails, you get one message for all its sites.`,
  ];
  return file.add({ name: program, keys: { ...keys, labels: webServerLabels }, comments });
}

/** Returns the check of a site, or a comment that says why there is none. */
async function siteOutcome(
  { probes, existing }: Discovery,
  site: Visit,
  visits: readonly Visit[],
): Promise<Proposal | string> {
  const { name, target, status, location, certificate } = site;
  const title = titleOf(site);
  const check = findNetworkCheck(existing, 'http', target, [name]);
  if (check !== undefined) return `${title}: already checked by ${check.id}.`;
  if (location !== undefined)
    return `${title}: only redirects to ${location.origin}${location.pathname.split(';')[0]}`;
  if (status === 0) return `${title}: fails now: ${site.error}`;
  if (certificate?.hasExpired) return `${title}: fails now: its certificate has expired.`;
  if (status === 200 && site.isEmpty) return `${title}: answers with an empty page, as for an unknown name.`;
  if (status > 299 && status !== 401) return `${title}: fails now: ${site.url} has the status ${status}.`;
  const isTwin = (other: Visit) =>
    other.name === name &&
    other.target.port === 443 &&
    other.status === status &&
    !other.certificate?.hasExpired;
  if (target.port === 80 && name !== '' && visits.some(isTwin)) return `${title}: is checked over HTTPS.`;

  const request = {
    ...requestKeys(site),
    ...(certificate && serverNameOf(name) !== '' && { tls_server_name: name }),
    ...(status === 401 && { assert: { status } }),
  };
  const candidates = [request, ...(certificate ? [{ ...request, tls_skip_verify: true }] : [])];
  const { keys, firstFailure } = await firstPassing(probes, candidates);
  if (keys === undefined) return `${title}: fails now: ${firstFailure}`;
  const comments = [
    ...(status === 401
      ? ['The site asks for a login, which the web server may do without the application.']
      : []),
    ...(keys.tls_skip_verify ? [`The certificate is not verified, because of: ${firstFailure}`] : []),
  ];
  return { name: title, keys, interval: '1m', comments };
}

function requestKeys({ url, name, target }: Pick<Visit, 'url' | 'name' | 'target'>): CheckKeys {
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
