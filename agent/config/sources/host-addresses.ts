/** Facts about the host that the configuration depends on. Tests pass their own. */
import { readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import type { ReadText } from './files.ts';

export interface HostAddress {
  readonly interface: string;
  /** The IP address. Link-local IPv6 addresses are never listed, because they need a zone. */
  readonly address: string;
  readonly family: 4 | 6;
  readonly loopback: boolean;
}

export interface HostFacts {
  readonly hostname: string;
  /** Base folder for relative paths. */
  readonly folder: string;
  readonly addresses: readonly HostAddress[];
  /** Interface of the default IPv4 route, or ''. */
  readonly defaultInterface: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Reads the file of a `${file:…}` reference. By default the file is read from disk. */
  readonly read?: ReadText;
}

export function thisHost(): HostFacts {
  const addresses: HostAddress[] = [];
  for (const [name, list] of Object.entries(networkInterfaces())) {
    for (const { address, family, internal } of list ?? []) {
      if (address.toLowerCase().startsWith('fe80:')) continue;
      addresses.push({ interface: name, address, family: family === 'IPv4' ? 4 : 6, loopback: internal });
    }
  }
  return {
    hostname: hostname(),
    folder: process.cwd(),
    addresses,
    env: process.env,
    defaultInterface: defaultInterface(),
  };
}

function defaultInterface(): string {
  try {
    const routes = readFileSync('/proc/net/route', 'latin1').split('\n').slice(1);
    // The columns are interface, destination, gateway and so on. The default route has the destination
    // 0.0.0.0.
    return routes.map((line) => line.split('\t')).find(([, to]) => to === '00000000')?.[0] ?? '';
  } catch {
    return '';
  }
}
