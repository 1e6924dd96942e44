/**
 * Schema of configuration files, with Consul's key names. It is used for validation, suggestions and the JSON
 * Schema for editors. Definitions of checks and services have their own schema in
 * `proto/schema/definitions.ts`.
 */
import { isIP } from 'node:net';
import { z } from 'zod';
import { messageOf } from '../../proto/errors.ts';
import { labelBytesMax } from '../../proto/gossip/label.ts';
import { notifySchema } from '../../proto/schema/notify/settings.ts';
import { isUnspecified, parseAddress } from '../../proto/text/address.ts';
import { parseDuration } from '../../proto/text/duration.ts';
import { isUuid } from '../../proto/text/uuid.ts';
import { aclSchema } from './settings/acl.ts';
import { statusPageSchema } from './settings/status-page.ts';
import { cipherList, tlsVersions } from './settings/tls-names.ts';
import { watchSchema } from './settings/watches.ts';

/** A string rule. The function returns an error message, or ''. */
function text(wrong: (value: string) => string, noText?: string) {
  return z.string(noText).superRefine((value, context) => {
    const message = wrong(value);
    if (message !== '') context.addIssue({ code: 'custom', message });
  });
}

/** A duration in Go's syntax, at least `min`. */
function duration(minMs: number, min: string) {
  const form = 'must be a duration such as "30s", "5m" or "1h30m"';
  return text((value) => {
    const parsed = parseDuration(value);
    if (!parsed.ok) return `${form}, not "${value}"`;
    return parsed.ms < minMs ? `must be at least ${min}` : '';
  }, form);
}

const address = text((value) => (isIP(value) === 0 ? `must be an IP address, not "${value}"` : ''));

const addresses = text((value) => {
  const wrong = value.split(/\s+/).find((part) => part !== '' && part !== 'localhost' && isIP(part) === 0);
  if (wrong !== undefined) return `must be IP addresses separated by spaces; "${wrong}" is not one`;
  return value.trim() === '' ? 'must name at least one address' : '';
});

const member = text((value) => {
  if (/^\s*provider=/.test(value))
    return 'cloud auto-join (`provider=…`) is not supported; use host names or addresses';
  try {
    parseAddress(value, 1);
    return '';
  } catch (error) {
    return messageOf(error);
  }
});

const port = z.number().int().min(-1).max(65_535);

const gossipKeyBytes = [16, 24, 32];

const metaKey = /^[A-Za-z0-9_-]{1,128}$/;
const metaValueMax = 512;
const metaPairsMax = 64;

const nodeMeta = z.record(z.string(), z.string()).superRefine((meta, context) => {
  if (Object.keys(meta).length > metaPairsMax) {
    context.addIssue({ code: 'custom', message: `may have at most ${metaPairsMax} entries` });
  }
  for (const [key, value] of Object.entries(meta)) {
    const add = (message: string) => context.addIssue({ code: 'custom', message, path: [key] });
    if (!metaKey.test(key)) add('a key has 1 to 128 of A-Z a-z 0-9 _ -');
    else if (key.startsWith('consul-')) add('keys that start with "consul-" are reserved');
    if (value.length > metaValueMax) add(`a value has at most ${metaValueMax} characters`);
  }
});

/** Keys of `tls.defaults`, `tls.internal_rpc` and `tls.https`. */
const tls = z
  .strictObject({
    ca_file: z.string().min(1).describe('CA certificates, PEM.'),
    ca_path: z.string().min(1).describe('Folder of CA certificates; used if ca_file is not set.'),
    cert_file: z.string().min(1).describe('Certificate of this agent, PEM.'),
    key_file: z.string().min(1).describe('Private key of the certificate, PEM.'),
    verify_incoming: z.boolean().describe('Require a client certificate signed by the CA.'),
    verify_outgoing: z
      .boolean()
      .describe('Use TLS for connections to servers and verify their certificates.'),
    verify_server_hostname: z
      .boolean()
      .describe('Also verify that the certificate belongs to a server of this datacenter.'),
    tls_min_version: text((value) =>
      tlsVersions.has(value) ? '' : `must be TLSv1_2 or TLSv1_3, not "${value}"`,
    ).describe('Minimum TLS version: TLSv1_2 (default) or TLSv1_3.'),
    tls_cipher_suites: text((value) => cipherList(value).wrong).describe(
      'TLS 1.2 cipher suites, separated by commas, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256.',
    ),
  })
  .partial();

const domain = text((value) =>
  /^[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*\.?$/.test(value) ? '' : `must be a domain, not "${value}"`,
);

const recursor = text((value) => {
  try {
    if (isIP(parseAddress(value, 53).host) !== 0) return '';
  } catch (error) {
    return messageOf(error);
  }
  return `must be an IP address with an optional port, not "${value}"`;
});

const dnsTtl = duration(0, '0s');
const soaSeconds = z.number().int().min(0).max(2_147_483_647);

const dnsConfig = z.strictObject({
  node_ttl: dnsTtl.describe('Time that resolvers keep the address of a node.'),
  service_ttl: z
    .record(z.string(), dnsTtl)
    .describe('The same for services, by name. "web*" is a prefix, "*" is for all services.'),
  only_passing: z.boolean().describe('Leave out instances with a warning, not only critical ones.'),
  allow_stale: z
    .boolean()
    .describe('Any server may answer. Without a server, the agent answers from what it last read.'),
  max_stale: duration(0, '0s').describe('Maximum age of such answers.'),
  udp_answer_limit: z
    .number()
    .int()
    .min(0)
    .describe('Maximum number of records in a UDP answer to a client without EDNS; 0: as many as fit.'),
  a_record_limit: z
    .number()
    .int()
    .min(0)
    .describe('Maximum number of addresses in any answer, selected at random; 0: no limit.'),
  enable_truncate: z
    .boolean()
    .describe('Set the TC flag when records were left out, so that clients repeat the query over TCP.'),
  enable_additional_node_meta_txt: z
    .boolean()
    .describe('Add the metadata of a node as TXT records to its addresses.'),
  recursor_timeout: duration(10, '10ms').describe('Timeout of a query to one of the recursors.'),
  soa: z
    .strictObject({
      refresh: soaSeconds.describe('Refresh interval of the SOA record, in seconds.'),
      retry: soaSeconds.describe('Retry interval of the SOA record, in seconds.'),
      expire: soaSeconds.describe('Expiry of the SOA record, in seconds.'),
      min_ttl: soaSeconds.describe('Time that resolvers keep negative answers, in seconds.'),
    })
    .partial()
    .describe('SOA record.'),
});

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

export const logLevels = ['trace', 'debug', 'info', 'warn', 'error'] as const;

/** Keys that can have a default for all checks. */
const checkDefaults = [
  'interval',
  'timeout',
  'retry_interval',
  'recovery_interval',
  'recovery_interval_max',
  'status',
  'success_before_passing',
  'failures_before_warning',
  'failures_before_critical',
  'stale_after',
  'output_max_size',
] as const;

/** All keys. Definitions are validated separately. */
export const fileKeys = z.strictObject({
  node_name: text((value) =>
    /^[A-Za-z0-9._-]{1,128}$/.test(value) ? '' : 'must have 1 to 128 of A-Z a-z 0-9 . _ -',
  ).describe('Name of this node, unique in the cluster; default: the host name.'),
  node_id: text((value) => (isUuid(value) ? '' : 'must be a UUID')).describe(
    'UUID of this node; default: generated once and stored in data_dir.',
  ),
  node_meta: nodeMeta.describe('Metadata of this node, shown in the catalog.'),
  datacenter: text((value) =>
    /^[A-Za-z0-9_-]{1,64}$/.test(value) ? '' : 'must have 1 to 64 of a-z 0-9 _ -',
  ).describe('Only agents of one datacenter form a cluster.'),
  bind_addr: address.describe('IP address on which gossip and server RPC listen.'),
  advertise_addr: text((value) => {
    if (isIP(value) === 0) return `must be an IP address, not "${value}"`;
    return isUnspecified(value) ? `must be an address that others can reach, not "${value}"` : '';
  }).describe('IP address that other members use to reach this agent; default: bind_addr.'),
  client_addr: addresses.describe('IP addresses, separated by spaces, on which the HTTP API and DNS listen.'),
  addresses: z
    .strictObject({
      http: addresses.describe('Addresses of the HTTP API; overrides client_addr.'),
      https: addresses.describe('Addresses of the HTTP API over TLS; overrides client_addr.'),
      read_only: addresses.describe('Addresses of the read-only listener; overrides client_addr.'),
      status_page: addresses.describe(
        'Addresses of the listener for the status page; overrides client_addr.',
      ),
      dns: addresses.describe('Addresses of the DNS server; overrides client_addr.'),
    })
    .partial()
    .describe('Addresses per listener.'),
  ports: z
    .strictObject({
      http: port.describe('HTTP API and web page; -1 disables it.'),
      https: port.describe('HTTP API and web page over TLS; default: -1, disabled. Consul uses 8501.'),
      read_only: port.describe(
        'Web page for visitors, who can change nothing; HTTP without TLS; default: -1, disabled.',
      ),
      status_page: port.describe('Only the public status page; HTTP without TLS; default: -1, disabled.'),
      serf_lan: port.min(0).describe('Gossip, UDP and TCP.'),
      server: port.min(0).describe('Server RPC.'),
      dns: port.describe('DNS, UDP and TCP; -1 disables it.'),
    })
    .partial()
    .describe('Ports of the agent; 0 lets the system choose one.'),
  data_dir: z.string().min(1).describe('Data directory.'),
  server: z.boolean().describe('Run as a server.'),
  bootstrap: z.boolean().describe('Same as bootstrap_expect: 1.'),
  bootstrap_expect: z
    .number()
    .int()
    .min(0)
    .max(99)
    .describe('Number of servers to wait for before bootstrapping a new cluster.'),
  retry_join: z.array(member).describe('Members to join, HOST[:PORT]; retried until one of them answers.'),
  retry_interval: duration(100, '100ms').describe('Time between join attempts.'),
  start_join: z.array(member).describe('Members to join at start, without retries.'),
  encrypt: text((value) => {
    const bytes = Buffer.from(value, 'base64');
    const exact = bytes.toString('base64').replaceAll('=', '') === value.replaceAll('=', '');
    return exact && gossipKeyBytes.includes(bytes.length)
      ? ''
      : 'must be 16, 24 or 32 bytes in base64 (`rollcall keygen` makes one)';
  }).describe('Gossip key.'),
  disable_keyring_file: z
    .boolean()
    .describe('Do not store gossip keys on disk; after a restart only `encrypt` is used.'),
  domain: domain.describe(
    'Domain that DNS answers, and domain in server certificates that were made for Consul (server.DATACENTER.DOMAIN).',
  ),
  alt_domain: domain.describe('Second domain that DNS answers.'),
  recursors: z
    .array(recursor)
    .describe('Name servers, IP[:PORT], for all other domains; without them, such queries are refused.'),
  dns_config: dnsConfig.partial().describe('Answers of the DNS server.'),
  tls: z
    .strictObject({
      defaults: tls.describe('Defaults for internal_rpc and https.'),
      internal_rpc: tls.describe('Server RPC.'),
      https: tls.describe('HTTP API on ports.https.'),
    })
    .partial()
    .describe(
      'TLS between agents and servers, and of the HTTP API. A reload reads the certificate files again.',
    ),
  log_level: text((value) => {
    const level = value.toLowerCase();
    return level === 'err' || (logLevels as readonly string[]).includes(level)
      ? ''
      : `must be one of ${logLevels.join(', ')}, not "${value}"`;
  }).describe('Log level: trace, debug, info, warn or error.'),
  log_json: z.boolean().describe('Log one JSON object per line instead of text.'),
  auto_reload_config: z.boolean().describe('Reload when a configuration file changes.'),
  enable_script_checks: z
    .boolean()
    .describe(
      'Allow script checks from files and from the HTTP API. Every client that can write to the API can then run programs.',
    ),
  enable_local_script_checks: z.boolean().describe('Allow script checks from configuration files.'),
  check_output_max_size: z
    .number()
    .int()
    .min(1)
    .max(1_048_576)
    .describe('Maximum output kept per run, in bytes.'),
  pending_status: z
    .enum(['passing', 'warning', 'critical'])
    .describe('Status reported before the first result.'),
  discard_check_output: z.boolean().describe('Do not store the output of checks.'),
  http_config: z
    .strictObject({
      response_headers: responseHeaders.describe(
        'Headers added to every HTTP response, for example for CORS.',
      ),
      block_endpoints: z
        .array(text((value) => (value.startsWith('/') ? '' : `must begin with "/", such as "/v1/agent"`)))
        .describe('Path prefixes for which the HTTP API returns 403.'),
      allow_write_http_from: z
        .array(network)
        .describe('Networks whose clients may send write requests; default: all.'),
    })
    .partial()
    .describe('HTTP API.'),
  limits: z
    .strictObject({
      http_max_conns_per_client: z
        .number()
        .int()
        .min(0)
        .describe('Maximum number of HTTP connections from one address; 0: no limit.'),
    })
    .partial()
    .describe('Limits for API clients.'),
  acl: aclSchema,
  performance: z
    .strictObject({
      raft_multiplier: z.number().int().min(1).max(10).describe('Multiplier for Raft timeouts.'),
    })
    .partial()
    .describe('Timing.'),
  reconnect_timeout: duration(60_000, '1m').describe('Time after which a failed member is removed.'),
  leave_on_terminate: z.boolean().describe('Leave the cluster on SIGTERM.'),
  gossip_profile: z.enum(['lan', 'wan', 'local']).describe('Timing of gossip.'),
  gossip_lan: z
    .strictObject({
      gossip_nodes: z
        .number()
        .int()
        .min(1)
        .max(32)
        .describe('Number of members that each gossip message is sent to.'),
      gossip_interval: duration(10, '10ms').describe('Time between gossip messages.'),
      probe_interval: duration(100, '100ms').describe('Time between probes.'),
      probe_timeout: duration(10, '10ms').describe(
        'Timeout of a direct ping; must be shorter than probe_interval.',
      ),
      suspicion_mult: z.number().int().min(1).max(32).describe('Multiplier for the suspicion timeout.'),
      retransmit_mult: z
        .number()
        .int()
        .min(1)
        .max(32)
        .describe('Multiplier for the number of retransmissions.'),
    })
    .partial()
    .describe('Overrides of the gossip profile. Use the same values on all members.'),
  gossip_label: text((value) => {
    const { length } = Buffer.from(value, 'utf8');
    return length > labelBytesMax ? `takes ${length} bytes of at most ${labelBytesMax}` : '';
  }).describe('Label of all gossip packets. Members with different labels ignore each other.'),
  gossip_crash_detection: z
    .boolean()
    .describe('Treat a refused TCP connection to the gossip port as evidence that the agent has stopped.'),
  event_log: z
    .strictObject({
      max_events: z.number().int().min(1_000).max(1_000_000_000).describe('Maximum number of events.'),
      max_age: duration(60_000, '1m').describe('Maximum age of an event.'),
    })
    .partial()
    .describe('Retention of the event log on servers.'),
  journal: z
    .strictObject({
      max_records: z.number().int().min(100).max(10_000_000).describe('Maximum number of records.'),
      max_bytes: z.number().int().min(65_536).max(4_294_967_296).describe('Maximum size in bytes.'),
    })
    .partial()
    .describe('Changes that are stored while no server is reachable.'),
  defaults: z
    .strictObject({
      check: z
        .strictObject(
          Object.fromEntries(
            checkDefaults.map((key) => [key, z.unknown().describe(`Default of \`${key}\`.`)]),
          ),
        )
        .partial()
        .describe('Defaults for all checks.'),
    })
    .partial()
    .describe('Defaults for definitions.'),
  templates: z
    .record(
      z.string(),
      z
        .strictObject({
          parameters: z
            .record(
              z.string(),
              z.union([z.string(), z.number(), z.boolean()], 'must be a string, a number, or true or false'),
            )
            .describe('Default values of parameters. A parameter without one is required.'),
          check: z.record(z.string(), z.unknown()).describe('Check with parameters.'),
          service: z.record(z.string(), z.unknown()).describe('Service with parameters.'),
        })
        .partial(),
    )
    .describe('Templates for definitions; see `use` and `with`.'),
  check: z.record(z.string(), z.unknown()).describe('A check of this node.'),
  checks: z.array(z.unknown()).describe('Checks of this node.'),
  service: z.record(z.string(), z.unknown()).describe('A service of this node.'),
  services: z.array(z.unknown()).describe('Services of this node.'),
  notify: notifySchema.describe(
    'Notifications about problems. Only servers use it; it should be the same on all of them.',
  ),
  status_page: statusPageSchema.describe('Public status page at /status of this agent. It needs no token.'),
  watches: z.array(watchSchema).describe('Handlers that run when services, nodes, checks or events change.'),
});

export const fileSchema = fileKeys.partial();
export type FileSettings = z.infer<typeof fileSchema>;

/** Valid keys of the map at this path, or of all its variants; undefined if any key is allowed. */
export function keysAt(path: ReadonlyArray<string | number>): readonly string[] | undefined {
  let schema: unknown = fileKeys;
  for (const step of path) {
    if (schema instanceof z.ZodObject) schema = required(schema.shape[step]);
    else if (schema instanceof z.ZodArray && typeof step === 'number') schema = required(schema.element);
    else return undefined;
  }
  const variants = schema instanceof z.ZodDiscriminatedUnion ? schema.options : [schema];
  if (!variants.every((variant) => variant instanceof z.ZodObject)) return undefined;
  return [...new Set(variants.flatMap((variant) => Object.keys(variant.shape)))];
}

function required(schema: unknown): unknown {
  return schema instanceof z.ZodOptional ? schema.unwrap() : schema;
}
