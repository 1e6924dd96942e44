/** Addresses and ports on which the agent listens. */
import { isIP } from 'node:net';
import * as z from 'zod';
import { assert } from '../../../proto/assert.ts';
import { isUnspecified } from '../../../proto/parse/address.ts';
import { remoteUrlProblem } from '../../../proto/remote/url.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { block, combined, setting, value } from '../setting.ts';
import { remoteBlock } from './remote.ts';
import { integer, text } from './value-types.ts';

const address = text((value) => (isIP(value) === 0 ? `must be an IP address, not "${value}"` : ''));

const addresses = text((value) => {
  const wrong = value.split(/\s+/).find((part) => part !== '' && part !== 'localhost' && isIP(part) === 0);
  if (wrong !== undefined) return `must be IP addresses separated by spaces; "${wrong}" is not one`;
  return value.trim() === '' ? 'must name at least one address' : '';
});

const port = integer(-1, 65_535);

const ports = block(
  'ports',
  'The ports on which the agent listens. If you set a port to 0, the operating system chooses a free port.',
  {
    http: value({
      key: 'ports.http',
      description: 'Port of the HTTP API and the web page; -1 disables it.',
      schema: port,
      default: 8500,
    }),
    https: value({
      key: 'ports.https',
      description: 'Port of the HTTP API and the web page over TLS; -1 disables it. Consul uses 8501.',
      schema: port,
      default: -1,
    }),
    readOnly: value({
      key: 'ports.read_only',
      description:
        'Port on which visitors can see the web page, but can change nothing. It uses HTTP without TLS; -1 disables it.',
      schema: port,
      default: -1,
    }),
    statusPage: value({
      key: 'ports.status_page',
      description: 'Port that serves only the public status page. It uses HTTP without TLS; -1 disables it.',
      schema: port,
      default: -1,
    }),
    serf: value({
      key: 'ports.serf_lan',
      description: 'Port for gossip, over UDP and TCP.',
      schema: port.min(0),
      default: 8301,
    }),
    server: value({
      key: 'ports.server',
      description: 'Port on which a server accepts RPC connections from client agents and other servers.',
      schema: port.min(0),
      default: 8300,
    }),
    remote: value({
      key: 'ports.remote',
      description:
        'Port on which a server accepts remote agents, over HTTP and HTTPS. It serves nothing else, and may be open to the internet; -1 disables it.',
      schema: port,
      default: -1,
    }),
    dns: value({
      key: 'ports.dns',
      description: 'Port of the DNS server, over UDP and TCP; -1 disables it.',
      schema: port,
      default: 8600,
    }),
  },
);

const clientAddress = value({
  key: 'client_addr',
  description: 'IP addresses, separated by spaces, on which the HTTP API and DNS listen.',
  schema: addresses,
  default: '127.0.0.1',
});

const bindAddress = value({
  key: 'bind_addr',
  description:
    'IP address on which gossip and server RPC listen. If it is not set and the advertised address is IPv6, they listen on `::`.',
  schema: address,
  // Listen on all addresses of the host. `advertise.ts` chooses the address that other members use.
  default: '0.0.0.0',
  devDefault: '127.0.0.1',
});

/** Remote hosts may have only IPv4 or only IPv6, whichever of the two the servers use among themselves. */
export function defaultRemoteHost(bindHost: string): string {
  return isUnspecified(bindHost) ? '::' : bindHost;
}

/** Defines the setting for one listener's addresses, which default to `common`. The list is never empty. */
function hosts({ key, description }: { key: string; description: string }, common = clientAddress) {
  return combined({
    key,
    from: {
      common,
      ...block(
        'addresses',
        'The addresses on which the agent listens, set separately for each kind of listener.',
        {
          own: value({ key, description, schema: addresses }),
        },
      ),
    },
    convert: ({ common, own = common }) => {
      const words = own.split(/\s+/).filter((word) => word !== '');
      return [...new Set(words.map((word) => (word === 'localhost' ? '127.0.0.1' : word)))];
    },
    reload: 'restart',
  });
}

export const listenerSettings = {
  trustsNetwork: setting({
    key: 'trust_network',
    description:
      'Lets the agent start although other machines can join without a key or certificate, or use the API without a token. They can then read all secrets and change everything.',
    schema: z.boolean(),
    default: false,
    reload: 'live',
  }),
  /** Address for gossip; servers also listen for RPC on this host. */
  bind: combined({
    key: 'bind_addr',
    from: { host: bindAddress },
    convert: ({ host }, context): Endpoint => ({ host, port: ports.serf.read(context) }),
    reload: 'restart',
  }),
  /** Address that other members use to reach this agent. It is never `0.0.0.0` or `::`. */
  advertise: setting({
    key: 'advertise_addr',
    description:
      'IP address that other members use to reach this agent; default: a specific bind_addr, or else the source address of the route to the servers (see docs/reference/networks.md).',
    schema: text((value) => {
      if (isIP(value) === 0) return `must be an IP address, not "${value}"`;
      return isUnspecified(value) ? `must be an address that others can reach, not "${value}"` : '';
    }),
    convert: (host, context): Endpoint => {
      assert(host !== undefined, 'advertise_addr has been derived');
      return { host, port: ports.serf.read(context) };
    },
    reload: 'restart',
  }),
  clientHosts: hosts({
    key: 'addresses.http',
    description: 'Addresses of the HTTP API; overrides client_addr.',
  }),
  httpsHosts: hosts({
    key: 'addresses.https',
    description: 'Addresses of the HTTP API over TLS; overrides client_addr.',
  }),
  readOnlyHosts: hosts({
    key: 'addresses.read_only',
    description: 'Addresses of the read-only listener; overrides client_addr.',
  }),
  statusPageHosts: hosts({
    key: 'addresses.status_page',
    description: 'Addresses of the listener for the status page; overrides client_addr.',
  }),
  dnsHosts: hosts({
    key: 'addresses.dns',
    description: 'Addresses of the DNS server; overrides client_addr.',
  }),
  remoteHosts: hosts(
    {
      key: 'addresses.remote',
      description:
        'Addresses of the port for remote agents; default: a specific bind_addr, or else all IPv4 and IPv6 addresses.',
    },
    { ...bindAddress, read: (context) => defaultRemoteHost(bindAddress.read(context)) },
  ),
  /** Null if remote agents are not told about this server. */
  remoteAdvertiseUrl: combined({
    key: 'remote.advertise_url',
    from: remoteBlock({
      url: value({
        key: 'remote.advertise_url',
        description:
          'On a server: the URL at which remote agents reach `ports.remote`, such as `https://rollcall.example.com`. Several servers may share one URL.',
        schema: text((url) => remoteUrlProblem(url) ?? ''),
      }),
    }),
    convert: ({ url }) => url ?? null,
    reload: 'restart',
  }),
  /** The port of each listener. 0 lets the system choose a port, and -1 disables the listener. */
  ports: combined({
    key: 'ports',
    from: ports,
    reload: 'restart',
  }),
};
