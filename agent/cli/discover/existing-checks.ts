/** Finds the check of the agent that covers a site or a program, so that nothing is proposed twice. */
import { isIP } from 'node:net';
import { basename } from 'node:path';
import { isLoopback, urlHost } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { Program } from './known-programs.ts';
import { addressesOf, type Server } from './servers.ts';

type Checks = readonly CheckDefinition[];

/** The labels of the check that tells only whether a web server responds, by which a later run finds it. */
export const webServerLabels = { discovered: 'web-server' };

/** Returns the address to which a check connects, and the name that it asks for, or '' if there is none. */
function targetOf({ spec }: CheckDefinition): (Endpoint & { readonly name: string }) | undefined {
  if (spec.type === 'tls' || spec.type === 'tcp') return { ...spec.target, name: spec.tls?.serverName ?? '' };
  if (spec.type !== 'http' || !URL.canParse(spec.url)) return undefined;
  const { hostname, port, protocol } = new URL(spec.url);
  const header = spec.headers.find(([key]) => key.toLowerCase() === 'host')?.[1];
  return {
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(port || (protocol === 'https:' ? 443 : 80)),
    name: header?.replace(/:\d+$/, '') ?? spec.tls.serverName,
  };
}

export const isLocal = (host: string) => host === 'localhost' || isLoopback(host);
const isSameHost = (one: string, other: string) => one === other || (isLocal(one) && isLocal(other));
const isOfWebServer = ({ labels }: CheckDefinition) => labels?.discovered === webServerLabels.discovered;

/** Finds a check of this type that asks the address for the name, or that looks the name up in DNS. */
export function findNetworkCheck(checks: Checks, type: 'http' | 'tls', at: Endpoint, name: string) {
  return checks.find((check) => {
    const target = check.spec.type === type && !isOfWebServer(check) ? targetOf(check) : undefined;
    if (target?.port !== at.port) return false;
    if (isIP(target.host) === 0 && target.host === name) return true;
    return (
      isSameHost(target.host, at.host) && [name, name || urlHost(at.host)].includes(target.name.toLowerCase())
    );
  });
}

/** Finds the check that an earlier run has proposed for the web server at one of these addresses. */
export function findWebServerCheck(checks: Checks, addresses: readonly Endpoint[]) {
  return checks.filter(isOfWebServer).find((check) => {
    const target = targetOf(check);
    return addresses.some(({ host, port }) => port === target?.port && isSameHost(host, target.host));
  });
}

/** Finds a check that fails when a port of the server is closed. */
export function findPortCheck(checks: Checks, server: Server) {
  return checks.find((check) => {
    const { spec } = check;
    const target = spec.type === 'tls' ? undefined : targetOf(check);
    return addressesOf(server).some(({ host, port }) =>
      spec.type === 'listening' ? spec.port === port : port === target?.port && isSameHost(host, target.host),
    );
  });
}

/**
 * Finds a script that runs a client of the program against this server. A script that names no host is taken
 * to ask this host, and one that names no port the default port.
 */
export function findScript(checks: Checks, { clients, defaultPort }: Program, server: Server) {
  return checks.find(({ spec }) => {
    if (spec.type !== 'script') return false;
    // A script such as `pgrep memcached` only mentions the program. `bash -c CODE NAME` has its name fourth,
    // and so has `perl -e CODE NAME`.
    const [first = '', second, , name = ''] = spec.args;
    if (!clients.test(basename(second === '-c' || first === 'perl' ? name : first))) return false;
    const line = ` ${spec.args.join(' ')} `;
    const socket = / (?:-[sS] |--socket[= ])(\/\S+)/.exec(line)?.[1];
    if (socket !== undefined)
      return server.unixSockets.some((path) => path.endsWith(socket.replace(/^\/var/, '')));
    const url = /:\/\/(?:\S*@)?([\w.-]+)(?::(\d+))?/.exec(line);
    const host = / (?:-[hH] ?|--host(?:name)?[= ]|-- )(\S+)/.exec(line)?.[1] ?? url?.[1] ?? 'localhost';
    const port = Number(/ (?:-[pP] ?|--port[= ])(\d+) /.exec(line)?.[1] ?? url?.[2] ?? defaultPort);
    if (host.startsWith('/')) return server.unixSockets.some((path) => path.endsWith(`.${port}`));
    return addressesOf(server, port).some((each) => isSameHost(host, each.host));
  });
}
