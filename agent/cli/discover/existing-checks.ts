/** Finds the checks that the agent has already, so that `rollcall discover` proposes nothing twice. */
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { basename } from 'node:path';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { AgentWork } from '../../../proto/schema/rpc/fleet.ts';
import { isLoopback } from '../../../proto/text/address.ts';
import type { ApiRegistrations } from '../../local/registrations.ts';

/** The labels of the check that tells only whether a web server responds, by which a later run finds it. */
export const webServerLabels = { discovered: 'web-server' };

/**
 * Returns the checks that came from the HTTP API or from `rollcall apply`. The HTTP API does not show what a
 * check examines, so they are read from the data directory, which also works while the agent is stopped.
 */
export async function storedChecks(dataDir: string): Promise<CheckDefinition[]> {
  const read = async <Value>(key: string): Promise<Value | undefined> => {
    try {
      return JSON.parse(await readFile(`${dataDir}/local/${key}.state.json`, 'utf8')).value;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  };
  const { checks = [], services = [] } = (await read<ApiRegistrations>('registrations')) ?? {};
  const applied = (await read<AgentWork>('applied'))?.checks ?? [];
  return [...checks, ...services.flatMap((each) => each.checks), ...applied.map((each) => each.definition)];
}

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

const isLocal = (host: string) => host === 'localhost' || isLoopback(host);
const isSameHost = (one: string, other: string) => one === other || (isLocal(one) && isLocal(other));
const isOfWebServer = ({ labels }: CheckDefinition) => labels?.discovered === webServerLabels.discovered;

/** Finds a check of this type that asks the address for one of the names, or that finds one of them in DNS. */
export function findNetworkCheck(
  checks: readonly CheckDefinition[],
  type: 'http' | 'tls',
  { host, port }: Endpoint,
  names: readonly string[],
): CheckDefinition | undefined {
  return checks.find((check) => {
    const target = check.spec.type === type && !isOfWebServer(check) ? targetOf(check) : undefined;
    if (target?.port !== port) return false;
    if (isIP(target.host) === 0 && !isLocal(target.host)) return names.includes(target.host);
    const asked = [target.name, ...(target.name === '' && target.host === 'localhost' ? ['localhost'] : [])];
    return isSameHost(target.host, host) && asked.some((name) => names.includes(name.toLowerCase()));
  });
}

/** Finds the check that an earlier run has proposed for the web server at one of these addresses. */
export function findWebServerCheck(checks: readonly CheckDefinition[], addresses: readonly Endpoint[]) {
  return checks.filter(isOfWebServer).find((check) => {
    const target = targetOf(check);
    return addresses.some(({ host, port }) => port === target?.port && isSameHost(host, target.host));
  });
}

/**
 * Finds a script that runs one of the `clients` against one of the addresses or Unix sockets. A script that
 * names no host is taken to ask this host, and one that names no port the `defaultPort`.
 */
export function findScript(
  checks: readonly CheckDefinition[],
  { clients, defaultPort }: { readonly clients: RegExp; readonly defaultPort: number },
  addresses: readonly Endpoint[],
  unixSockets: readonly string[],
): CheckDefinition | undefined {
  return checks.find(({ spec }) => {
    if (spec.type !== 'script' || !spec.args.some((arg) => clients.test(basename(arg)))) return false;
    const line = ` ${spec.args.join(' ')} `;
    const socket = / (?:-[sS] |--socket[= ])(\/\S+)/.exec(line)?.[1];
    if (socket !== undefined) return unixSockets.includes(socket.replace(/^\/var(?=\/run\/)/, ''));
    const url = /:\/\/(?:\S*@)?([\w.-]+)(?::(\d+))?/.exec(line);
    const host = / (?:-[hH] ?|--host(?:name)?[= ]|-- )(\S+)/.exec(line)?.[1] ?? url?.[1] ?? '/';
    const port = Number(/ (?:-[pP] ?|--port[= ])(\d+) /.exec(line)?.[1] ?? url?.[2] ?? defaultPort);
    if (host.startsWith('/') && unixSockets.some((path) => path.endsWith(`.${port}`))) return true;
    return addresses.some(
      (each) => each.port === port && (host.startsWith('/') || isSameHost(host, each.host)),
    );
  });
}
