/** `http_config` and `limits`: headers and restrictions of the HTTP API. */

import { isIP } from 'node:net';
import * as z from 'zod';
import { storeBytesDefault } from '../../../proto/schema/kv.ts';
import { nodeLimitsDefault } from '../../../proto/schema/node-limits.ts';
import { block, setting } from '../setting.ts';
import { integer, text } from './value-types.ts';

/** Header names and values as HTTP allows them. */
const headerName = /^[A-Za-z0-9!#$%&'*+.^_`|~-]+$/;
const headerValue = /^[\t\x20-\x7e\x80-\xff]*$/;

const responseHeaders = z.record(z.string(), z.string()).superRefine((headers, context) => {
  for (const [name, value] of Object.entries(headers)) {
    const add = (message: string) => context.addIssue({ code: 'custom', message, path: [name] });
    if (!headerName.test(name)) add('is not a valid header name');
    else if (!headerValue.test(value)) add('contains a character that is not allowed in a header');
  }
});

const network = text((value) => {
  const [host = '', bits = '', ...more] = value.split('/');
  const bitsMax = isIP(host) === 6 ? 128 : 32;
  const sound = isIP(host) !== 0 && /^\d{1,3}$/.test(bits) && Number(bits) <= bitsMax && more.length === 0;
  return sound ? '' : `must be a network such as 10.0.0.0/8, not "${value}"`;
});

const hostPattern = text((value) =>
  /^(\*|[\w-]+)(\.[\w-]+)*\.?$/.test(value)
    ? ''
    : `must be a name such as rollcall.example.com or *.example.com, without scheme and port, not "${value}"`,
);

export const httpSettings = {
  ...block('http_config', 'Settings of the HTTP API of this agent.', {
    responseHeaders: setting({
      key: 'http_config.response_headers',
      description: 'Headers added to every HTTP response, for example for CORS.',
      schema: responseHeaders,
      convert: (headers) => headers ?? {},
      reload: 'restart',
    }),
    allowedHosts: setting({
      key: 'http_config.allowed_hosts',
      description:
        'Without access control, the HTTP API refuses requests with an unknown name in the header `Host`. List further names here, such as the name of a reverse proxy. `*.example.com` allows all names in a domain, and `*` allows every name.',
      schema: z.array(hostPattern),
      convert: (patterns) => patterns ?? [],
      reload: 'live',
    }),
    blockedEndpoints: setting({
      key: 'http_config.block_endpoints',
      description: 'Path prefixes for which the HTTP API returns 403.',
      schema: z.array(
        text((path) => (path.startsWith('/') ? '' : 'must begin with "/", such as "/v1/agent"')),
      ),
      convert: (prefixes) => prefixes ?? [],
      reload: 'live',
    }),
    /** Networks (CIDR) whose clients may send write requests. An empty list allows all clients. */
    writeNetworks: setting({
      key: 'http_config.allow_write_http_from',
      description: 'Networks whose clients may send write requests; default: all.',
      schema: z.array(network),
      convert: (networks) => networks ?? [],
      reload: 'live',
    }),
  }),
  ...block(
    'limits',
    'Limits that keep one API client or one node from overloading the agent or the servers.',
    {
      httpConnectionsPerClientMax: setting({
        key: 'limits.http_max_conns_per_client',
        description:
          'Maximum number of HTTP connections from one IP address. With 0, only the connections that have not authenticated yet are limited.',
        schema: integer(0),
        default: 0,
        reload: 'live',
      }),
      nodeRowsMax: setting({
        key: 'limits.node_max_rows',
        description: 'On servers: maximum number of services and checks of one node.',
        schema: integer(100),
        default: nodeLimitsDefault.rowsMax,
        reload: 'restart',
      }),
      nodeServicesMax: setting({
        key: 'limits.node_max_services',
        description: 'On servers: maximum number of service instances of one node.',
        schema: integer(10),
        default: nodeLimitsDefault.servicesMax,
        reload: 'restart',
      }),
      nodeBytesMax: setting({
        key: 'limits.node_max_size',
        description: 'On servers: maximum size of the services and checks of one node in bytes.',
        schema: integer(1024 * 1024),
        default: nodeLimitsDefault.bytesMax,
        reload: 'restart',
      }),
      nodeEventsPerSecond: setting({
        key: 'limits.node_events_per_second',
        description:
          'On servers: how many events per second one node may add to the event log in the long run. A node may exceed this rate for a limited burst. The limit for a cron job is a hundredth of this value.',
        schema: integer(1),
        default: nodeLimitsDefault.eventsPerSecond,
        reload: 'restart',
      }),
      nodeBytesPerSecond: setting({
        key: 'limits.node_bytes_per_second',
        description:
          'On servers: how many bytes per second one node may write in the long run. A node may exceed this rate for a limited burst. The limit for a cron job is a hundredth of this value.',
        schema: integer(1024),
        default: nodeLimitsDefault.bytesPerSecond,
        reload: 'restart',
      }),
      storeBytesMax: setting({
        key: 'limits.kv_max_store_size',
        description:
          'On servers: maximum size of the key/value store in bytes. The size of an entry is the size of its key and its value, plus 200 bytes.',
        // The setting has an upper limit because deleting or reading all keys blocks the thread for a time
        // that grows with the store. That time must stay far below the Raft election timeout.
        schema: integer(1024 * 1024, 256 * 1024 * 1024),
        default: storeBytesDefault,
        reload: 'restart',
      }),
    },
  ),
};
