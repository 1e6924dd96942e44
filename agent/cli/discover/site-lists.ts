/** Reads the names and addresses of the sites of Apache, Caddy and HAProxy. */
import type { Endpoint } from '../../../proto/runtime/host.ts';

/**
 * One name at one address, as a configuration has it. `host` is `*` for all addresses, and `0.0.0.0` or `::`
 * for all of one family.
 */
export interface Site extends Endpoint {
  /** Any text of the configuration, such as a pattern. It is '' for a site without a name. */
  readonly name: string;
  /** The port of this host to which the requests for `/` are passed on, if that is known. */
  readonly backendPort?: number | undefined;
}

/** Parses `80`, `:80`, `*:80`, `[::]:80` or `192.0.2.5`. `any` is the host for an address without one. */
export function siteAddress(text: string, any = '*'): Endpoint {
  const [, host = '', port = '80'] = /^(.*?)(?:(?:^|:)(\d+))?$/s.exec(text)!;
  const isAny = ['', '*', '_default_'].includes(host);
  return { host: isAny ? any : host.replace(/^\[(.*)\]$/, '$1'), port: Number(port) };
}

/**
 * Reads the output of `apachectl -S`. Each of the `ports` without a virtual host has a site without a name.
 */
export function apacheSites(dump: string, ports: readonly number[]): Site[] {
  const sites: Site[] = [];
  let addresses: Endpoint[] = [];
  for (const line of dump.split('\n')) {
    const [, host, port, alone] = /^(\S+):(\d+|\*) +(?:is a NameVirtualHost|(\S+) \()/.exec(line) ?? [];
    if (port !== undefined)
      addresses = (port === '*' ? ports : [port]).map((each) => siteAddress(`${host}:${each}`));
    const name = alone ?? /^\s+(?:port \S+ namevhost|(?:wild )?alias) (\S+)/.exec(line)?.[1];
    if (name !== undefined) sites.push(...addresses.map((address) => ({ ...address, name })));
  }
  const others = ports.filter((port) => !sites.some((site) => site.port === port));
  return [...sites, ...others.map((port) => ({ host: '*', port, name: '' }))];
}

/** Reads Caddy's configuration in JSON. Throws if the text is not JSON. */
export function caddySites(json: string): Site[] {
  const servers = JSON.parse(json)?.apps?.http?.servers ?? {};
  return Object.values<{ listen?: string[]; routes?: object }>(servers).flatMap(({ listen = [], routes }) => {
    const names = matchedHosts(routes).filter((name) => typeof name === 'string');
    return listen
      .filter((address) => !/^(unix|fd|udp)/.test(address))
      .map((address) => siteAddress(address.replace(/^tcp[46]?\//, '').replace(/(:\d+)-\d+$/, '$1')))
      .flatMap((address) => (names.length === 0 ? [''] : names).map((name) => ({ ...address, name })));
  });
}

/** Collects the `host` matchers at any depth. Other keys of that name, as in headers, are not sites. */
function matchedHosts(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    key === 'match' && Array.isArray(inner) ? inner.flatMap((each) => each?.host ?? []) : matchedHosts(inner),
  );
}

/**
 * Reads HAProxy's configuration. Only sections with `mode http` are sites, because any program can be behind
 * the other ports.
 */
export function haproxySites(text: string): Site[] {
  let defaultMode = 'tcp';
  const sections = text
    .replaceAll(/#.*/g, '')
    .split(/^[ \t]*(?=(?:defaults|frontend|listen|backend|peers)\b)/m);
  return sections.flatMap((section) => {
    const values = (pattern: RegExp) => [...section.matchAll(pattern)].map(([, value]) => value!);
    const [mode] = values(/^\s*mode\s+(\w+)/gm);
    if (section.startsWith('defaults')) defaultMode = mode ?? 'tcp';
    if (!/^(frontend|listen)/.test(section) || (mode ?? defaultMode) !== 'http') return [];
    const lists = values(/\bhdr\(host\)(?: -i)?((?:[ \t]+[\w*][\w.*-]*(?!\S))+)/gi);
    const names = lists.flatMap((list) => list.trim().split(/\s+/));
    return values(/^\s*bind\s+(\S+)/gm)
      .flatMap((list) => list.split(','))
      .filter((address) => /:\d+$/.test(address) && !address.startsWith('quic'))
      .map((address) => siteAddress(address.replace(/^\w+@/, '')))
      .flatMap((address) => (names.length === 0 ? [''] : names).map((name) => ({ ...address, name })));
  });
}
