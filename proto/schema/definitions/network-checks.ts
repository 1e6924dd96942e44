/** Check types that connect to a service over the network. */
import * as z from 'zod';
import { isHost } from '../../parse/address.ts';
import { checkTypeSchema, networkTimeoutMs } from './check-type.ts';
import { expressionField } from './expressions.ts';
import {
  checkTarget,
  checkTlsKeys,
  durationLimits,
  endpointField,
  expiryLimits,
  limit,
  type Refuse,
  thresholdKeys,
  tlsSettings,
} from './fields.ts';
import { assertion, assertionOf } from './http-assertion.ts';
import { ipVersionKey, ipVersionOf } from './ip-version.ts';

const asked = { timetable: 'required', timeoutMs: networkTimeoutMs } as const;
const publicTlsKeys = ['tls_server_name', 'tls_skip_verify', 'tls_allow_legacy'] as const;

const dnsServerKey = z
  .string()
  .optional()
  .describe('Name server (HOST[:PORT]) that resolves the name; default: the name servers of this host.');

export const http = checkTypeSchema({
  type: 'http',
  chosenBy: ['http'],
  editorKeys: {
    public: [
      'method',
      'disable_redirects',
      'cache_bust',
      'allow_incomplete_body',
      'dns_server',
      'assert',
      'ip_version',
      ...publicTlsKeys,
    ],
    secret: ['http', 'header', 'body'],
  },
  ...asked,
  keys: {
    http: z
      .string()
      .optional()
      .describe('URL to request. 2xx is passing, 429 warning, anything else critical.'),
    method: z.string().optional().describe('Method of the request; default: GET.'),
    header: z
      .record(z.string(), z.union([z.string(), z.array(z.string())], { error: 'must be a list of strings' }))
      .optional()
      .describe('Headers to send; each has a list of values.'),
    body: z.string().optional().describe('Body of the request. To search the response, use `assert.body`.'),
    disable_redirects: z.boolean().optional().describe('Do not follow redirects.'),
    trust_redirects: z
      .boolean()
      .optional()
      .describe(
        'After a redirect, send the body and secret headers to any server, as Consul does. `Authorization` and `Cookie` go only to the same host and its subdomains, and no secret goes from https to http.',
      ),
    cache_bust: z.boolean().optional().describe('Add a query parameter that changes with each run.'),
    allow_incomplete_body: z
      .boolean()
      .optional()
      .describe(
        'Do not fail if the body breaks off or never ends, as with a stream. Has no effect if `assert` examines the body.',
      ),
    proxy: z
      .string()
      .optional()
      .describe(
        'Proxy for this check, http[s]://[USER:PASSWORD@]HOST:PORT, or "none"; default: HTTP_PROXY, HTTPS_PROXY and NO_PROXY of the agent.',
      ),
    dns_server: dnsServerKey,
    ip_version: ipVersionKey,
    ...checkTlsKeys,
    assert: assertion.optional(),
  },
  spec(raw, refuse) {
    const url = (raw.http ?? '').replace(
      /^(https?:\/\/(?:[^/?#@]*@)?)([^/?#@]*)/i,
      (_, start: string, host: string) => start + checkTarget(host),
    );
    if (!/^https?:$/.test(URL.parse(url)?.protocol ?? '')) refuse('http', whyNoHttpUrl(url));
    const method = (raw.method ?? '') === '' ? 'GET' : raw.method!;
    if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/.test(method)) refuse('method', 'is not an HTTP method');
    const headers = Object.entries(raw.header ?? {}).flatMap(([name, values]) =>
      [values].flat().map((value) => [name, value] as const),
    );
    for (const [name, value] of headers) {
      if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/.test(name))
        refuse('header', `"${name}" is not a valid header name`);
      if (/[^\t\x20-\x7e\x80-\uffff]/.test(value)) refuse('header', `the value of ${name} cannot be sent`);
    }
    // A proxy would choose the address itself, so a check with `ip_version` does not use that of the agent.
    const proxy = raw.proxy || (raw.ip_version === undefined ? '' : 'none');
    if (raw.ip_version !== undefined && proxy !== 'none')
      refuse('ip_version', 'cannot be combined with a proxy, which chooses the address itself');
    if (proxy !== '' && proxy !== 'none' && !(/^https?:\/\//i.test(proxy) && URL.canParse(proxy))) {
      refuse('proxy', 'must be "none" or a URL that begins with http:// or https://; SOCKS is not supported');
    }
    return {
      url,
      method,
      headers,
      body: raw.body ?? '',
      followRedirects: !(raw.disable_redirects ?? false),
      ...(raw.trust_redirects !== undefined && { trustsRedirects: raw.trust_redirects }),
      ...(raw.cache_bust && { bustsCache: true }),
      ...(raw.allow_incomplete_body !== undefined && { allowsIncompleteBody: raw.allow_incomplete_body }),
      ...(proxy !== '' && { proxy: proxy === 'none' ? null : proxy }),
      ...(raw.dns_server && { nameServer: endpointField('dns_server', raw.dns_server, refuse, 53) }),
      ...ipVersionOf(raw, URL.parse(url)?.hostname ?? '', refuse),
      tls: tlsSettings(raw, refuse),
      assertion: raw.assert === undefined ? null : assertionOf(raw.assert, refuse),
    };
  },
});

function whyNoHttpUrl(url: string): string {
  if (!/^https?:\/\//i.test(url)) return 'must be a URL that begins with http:// or https://';
  if (/^[^/]*\/\/([^/]*@)?\[[^\]]*%/.test(url))
    return 'has an IPv6 address with a zone, which only other checks such as tcp support: use another address of that host';
  return url.includes('@')
    ? 'is no valid URL: in a user or password, characters such as # and / need percent-encoding (%23, %2F)'
    : 'is no valid URL: it needs a valid host, with an IPv6 address in brackets, and a port of at most 65535';
}

const dialogueKeys = {
  send: z
    .string()
    .optional()
    .describe(
      'Text to send at once, in UTF-8. No line break is added, so write "PING\\r\\n" in double quotes. `\\xff` stands for that byte. rollcall treats the text as a secret.',
    ),
  expect: z
    .string()
    .optional()
    .describe(
      'Regular expression (RE2) that the answer has to match within the timeout, such as "^220". `^` and `$` match at each line.',
    ),
};

/** What a `tcp` or `udp` check sends, and the regular expression for the answer. */
function dialogueOf(
  { send, expect }: z.output<z.ZodObject<typeof dialogueKeys>>,
  refuse: Refuse,
): { readonly send?: string; readonly expect?: string } {
  return {
    ...(send && { send }),
    ...(expect !== undefined && { expect: expressionField('expect', expect, refuse) }),
  };
}

export const tcp = checkTypeSchema({
  type: 'tcp',
  chosenBy: ['tcp'],
  editorKeys: { public: ['tcp', 'tcp_use_tls', 'expect', 'ip_version', ...publicTlsKeys] },
  ...asked,
  keys: {
    tcp: z.string().optional().describe('HOST:PORT that has to accept a connection.'),
    tcp_use_tls: z.boolean().optional().describe('Also complete a TLS handshake.'),
    ...dialogueKeys,
    ip_version: ipVersionKey,
    ...checkTlsKeys,
  },
  spec(raw, refuse) {
    const target = endpointField('tcp', raw.tcp ?? '', refuse);
    return {
      target,
      ...dialogueOf(raw, refuse),
      ...ipVersionOf(raw, target.host, refuse),
      tls: (raw.tcp_use_tls ?? false) ? tlsSettings(raw, refuse) : null,
    };
  },
});

export const udp = checkTypeSchema({
  type: 'udp',
  chosenBy: ['udp'],
  editorKeys: { public: ['udp', 'expect', 'ip_version'] },
  ...asked,
  keys: {
    udp: z
      .string()
      .optional()
      .describe(
        'HOST:PORT to which the check sends a datagram. The check needs `expect`, or else `allow_silence: true`.',
      ),
    ...dialogueKeys,
    allow_silence: z
      .boolean()
      .optional()
      .describe(
        'Accept a check without `expect`. It is critical only if the host refuses the datagram, so it also passes while the host is down.',
      ),
    ip_version: ipVersionKey,
  },
  spec(raw, refuse) {
    const target = endpointField('udp', raw.udp ?? '', refuse);
    return { target, ...dialogueOf(raw, refuse), ...ipVersionOf(raw, target.host, refuse) };
  },
});

export const grpc = checkTypeSchema({
  type: 'grpc',
  chosenBy: ['grpc'],
  editorKeys: { public: ['grpc', 'grpc_use_tls', 'ip_version', ...publicTlsKeys] },
  ...asked,
  keys: {
    grpc: z.string().optional().describe('HOST:PORT[/SERVICE] that answers the gRPC health protocol.'),
    grpc_use_tls: z.boolean().optional().describe('Connect with TLS.'),
    ip_version: ipVersionKey,
    ...checkTlsKeys,
  },
  spec(raw, refuse) {
    const [address = '', ...service] = (raw.grpc ?? '').split('/');
    const target = endpointField('grpc', address, refuse);
    return {
      target,
      ...ipVersionOf(raw, target.host, refuse),
      service: service.join('/'),
      tls: (raw.grpc_use_tls ?? false) ? tlsSettings(raw, refuse) : null,
    };
  },
});

export const h2ping = checkTypeSchema({
  type: 'h2ping',
  chosenBy: ['h2ping'],
  editorKeys: { public: ['h2ping', 'h2ping_use_tls', 'ip_version', ...publicTlsKeys] },
  ...asked,
  keys: {
    h2ping: z.string().optional().describe('HOST:PORT that answers a PING of HTTP/2.'),
    h2ping_use_tls: z.boolean().optional().describe('Connect with TLS; default: true.'),
    ip_version: ipVersionKey,
    ...checkTlsKeys,
  },
  spec(raw, refuse) {
    const target = endpointField('h2ping', raw.h2ping ?? '', refuse);
    return {
      target,
      ...ipVersionOf(raw, target.host, refuse),
      tls: (raw.h2ping_use_tls ?? true) ? tlsSettings(raw, refuse) : null,
    };
  },
});

export const dns = checkTypeSchema({
  type: 'dns',
  chosenBy: ['dns'],
  editorKeys: { public: ['dns', 'dns_type', 'dns_server', 'dns_expect', 'ip_version'] },
  ...asked,
  keys: {
    dns: z.string().optional().describe('Name that has to resolve.'),
    dns_type: z
      .enum(['A', 'AAAA', 'CNAME', 'MX', 'NS', 'PTR', 'SRV', 'TXT'])
      .optional()
      .describe('Record type; default: A.'),
    dns_server: dnsServerKey,
    dns_expect: z
      .array(z.string())
      .optional()
      .describe(
        'Records that the answer must all contain. Different spellings of the same address or name count as equal, but TXT records must match exactly.',
      ),
    ip_version: ipVersionKey.describe(
      'Ask the name server only over IPv4 (4) or only over IPv6 (6). To ask for IPv6 addresses, set `dns_type: AAAA` instead.',
    ),
  },
  spec(raw, refuse) {
    const name = raw.dns ?? '';
    if (!isHost(name)) refuse('dns', `"${name}" is not a valid host name`);
    const server =
      (raw.dns_server ?? '') === '' ? null : endpointField('dns_server', raw.dns_server!, refuse, 53);
    return {
      name,
      recordType: raw.dns_type ?? 'A',
      server,
      expect: raw.dns_expect ?? [],
      ...ipVersionOf(raw, server?.host ?? '', refuse),
    };
  },
});

const starttls = z.enum(['smtp', 'imap', 'pop3', 'ftp', 'ldap', 'postgres']);
export type StarttlsProtocol = z.output<typeof starttls>;

const starttlsPorts: Readonly<Record<StarttlsProtocol, number>> = {
  smtp: 25,
  imap: 143,
  pop3: 110,
  ftp: 21,
  ldap: 389,
  postgres: 5432,
};

export const tls = checkTypeSchema({
  type: 'tls',
  chosenBy: ['tls'],
  editorKeys: { public: ['tls', 'starttls', 'ip_version', ...publicTlsKeys] },
  ...asked,
  keys: {
    tls: z
      .string()
      .optional()
      .describe(
        'HOST:PORT whose TLS certificate is checked. `warning` and `critical` say how long before the expiry the check fails.',
      ),
    starttls: starttls
      .optional()
      .describe(
        'Protocol of a server that starts in plain text and switches to TLS with STARTTLS. The protocol also sets the default port.',
      ),
    warning: limit
      .optional()
      .describe(
        'How long before the certificate expires the check becomes a warning: a number of days (14), a duration ("48h") or a share of the lifetime of the certificate ("25%"). Default: 21 days, or a quarter of the lifetime if that is less.',
      ),
    critical: limit
      .optional()
      .describe(
        'How long before the certificate expires the check becomes critical, in the same forms as `warning`. Default: 7 days, a tenth of the lifetime or half of `warning`, whichever is shortest.',
      ),
    ip_version: ipVersionKey,
    ...checkTlsKeys,
  },
  spec(raw, refuse) {
    const target = endpointField(
      'tls',
      raw.tls ?? '',
      refuse,
      raw.starttls ? starttlsPorts[raw.starttls] : 443,
    );
    return {
      target,
      ...ipVersionOf(raw, target.host, refuse),
      ...(raw.starttls && { starttls: raw.starttls }),
      tls: tlsSettings(raw, refuse),
      limits: expiryLimits(raw, refuse),
    };
  },
});

export const icmp = checkTypeSchema({
  type: 'icmp',
  chosenBy: ['icmp'],
  editorKeys: { public: ['icmp', 'ip_version'] },
  ...asked,
  keys: {
    icmp: z
      .string()
      .optional()
      .describe(
        'Host that has to answer a ping. Of a name, only the first address is tried, which may be its IPv6 address.',
      ),
    ip_version: ipVersionKey.describe(
      'Ping the first IPv4 address (4) or the first IPv6 address (6) of the name.',
    ),
    ...thresholdKeys('Round-trip time (a duration such as "200ms")'),
  },
  spec(raw, refuse) {
    const host = raw.icmp ?? '';
    if (!isHost(host)) refuse('icmp', `"${host}" is neither an IP address nor a host name`);
    const { warning, critical } = durationLimits(raw, { warning: null, critical: null }, refuse);
    return { host, warningMs: warning, criticalMs: critical, ...ipVersionOf(raw, host, refuse) };
  },
});
