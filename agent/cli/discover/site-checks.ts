/** Decides whether a site gets a check, from what its web server has answered. */
import { urlHost } from '../../../proto/parse/address.ts';
import { findNetworkCheck, isLocal } from './existing-checks.ts';
import { serverNameOf, sniKey } from './probes.ts';
import { firstPassing, type Proposal, type Section } from './proposals.ts';
import type { WebServer } from './read-sites.ts';
import type { Visit } from './site-visits.ts';

/** The check of a site, or why there is none. A site that needs no check has no `isChecked`. */
type Outcome = { readonly isChecked?: boolean; readonly proposal?: Proposal; readonly note?: string };

const without = (note: string): Outcome => ({ note, isChecked: false });
const hostOf = (url: string) => new URL(url).hostname.replace(/^\[(.*)\]$/, '$1');

export async function siteOutcome(section: Section<WebServer>, site: Visit, all: Visit[]): Promise<Outcome> {
  const { program } = section.server;
  const { name, url, target, status, location, certificate, isOwn } = site;
  const others = all.filter((other) => other !== site);
  const check = findNetworkCheck(section.existing, 'http', { ...target, host: hostOf(url) }, name);
  if (check !== undefined) return { note: `already checked by ${check.id}.`, isChecked: true };
  // An application may send HTTPS to plain HTTP, which the web server sends back. One needs a check.
  const isSameName = location?.hostname === name;
  const leadsBack = certificate !== undefined && isSameName && location.protocol === 'http:';
  const leadsToOther = name === '' || others.some((other) => other.name === location?.hostname);
  // The redirect of an application shows that it lives, unless it leads to its other address.
  if (location && !site.loops && !leadsBack && leadsToOther && (isOwn || isSameName))
    return { note: `only redirects to ${location.origin}.` };
  if (site.error?.code === 'EOF' && program === 'nginx')
    return { note: 'closes the connection without a response, as `return 444` does on purpose.' };
  if (site.error) return without(`fails now: ${site.error.message}`);
  if (certificate?.hasExpired) return without('fails now: its certificate has expired.');
  if (status >= 500) return without(`fails now: ${url} has the status ${status}.`);
  if (status === 200 && site.isEmpty && program === 'Caddy')
    return without('answers with an empty page, as for an unknown name.');
  // Such a check would reach no application, and would add a line to the error log at each run.
  if (isOwn && status >= 400 && status !== 401)
    return without(`${program} itself answers with ${status}. Write a check for a path that it serves.`);
  const secure = others.find((other) => other.name === name && other.target.port === 443);
  if (target.port === 80 && name !== '' && secure?.status === status)
    if ((await siteOutcome(section, secure, all)).isChecked) return { note: 'the same site as over HTTPS.' };

  const request = {
    // With the header `Host` and a 3xx among the statuses, each run follows the redirects within the site.
    ...requestKeys(url, name || new URL(url).host),
    ...(site.loops && { disable_redirects: true }),
    ...(certificate && sniKey(name)),
    assert: { status: ['2xx', '3xx', ...(status >= 400 ? [status] : [])] },
  };
  const candidates = [request, ...(certificate ? [{ ...request, tls_skip_verify: true }] : [])];
  const { keys, firstFailure, firstError } = await firstPassing(section.probes, candidates);
  if (keys === undefined) return without(`fails now: ${firstFailure}`);
  if (firstError === 'ERR_TLS_CERT_ALTNAME_INVALID' && serverNameOf(name) !== '')
    return without('fails now: its certificate is for other names.');
  const comments = [
    isOwn === true && `${program} sends the status ${status} without asking an application.`,
    hostOf(url) !== target.host && `The site refuses ${target.host}, so this is the host's own address.`,
    'tls_skip_verify' in keys && `The certificate is not verified, because of: ${firstFailure}`,
  ];
  return { proposal: { name: titleOf(site), keys, interval: '1m', comments }, isChecked: true };
}

export function requestKeys(url: string, name: string) {
  return {
    http: url,
    ...(name !== '' && { header: { Host: [name] } }),
    ...(!isLocal(hostOf(url)) && { proxy: 'none' }),
  };
}

/** Names a site as a visitor would, such as `https://shop.example`. */
export function titleOf({ name, target, url }: Visit): string {
  const { protocol, port } = new URL(url);
  return `${protocol}//${name || urlHost(target.host)}${port && `:${port}`}`;
}
