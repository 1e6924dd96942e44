/**
 * Translates the request that a Gatus endpoint sends (URL, method, client options) to the type and keys of a
 * check.
 */
import { isIP } from 'node:net';
import { isHost, parseAddress } from '../../../proto/parse/address.ts';
import { parseDuration } from '../../../proto/time/duration.ts';
import { formatPath, type Path } from '../sources/source-tree.ts';
import { Untranslatable } from './condition.ts';
import type { Endpoint } from './schema.ts';
import { hasVariable } from './variables.ts';

export type Keys = Record<string, unknown>;

export interface Request {
  readonly type: 'http' | 'tcp' | 'udp' | 'icmp' | 'tls' | 'grpc' | 'dns';
  /** The host that is checked. Null if the address contains a variable or is not valid. */
  readonly host: string | null;
  readonly timeoutMs: number;
  readonly keys: Keys;
}

/** Reports a key of the endpoint that is not translated. */
export type Skip = (path: Path, reason: string) => void;

/** The default timeout, which is the same in Gatus and rollcall. */
const timeoutMsDefault = 10_000;

/** Translates an endpoint's request. Throws `Untranslatable` if no check can send it. */
export function requestOf(endpoint: Endpoint, skip: Skip): Request {
  const { client = {} } = endpoint;
  for (const key of ['oauth2', 'identity-aware-proxy', 'tunnel'] as const) {
    if (client[key] !== undefined) throw new Untranslatable(`checks have nothing like client.${key}`);
  }
  const { type, address, keys } = targetOf(endpoint, skip);
  // Only gRPC and STARTTLS need this warning: for HTTP `dns-resolver` is translated, and for the other types
  // Gatus ignores it.
  if (client['dns-resolver'] && (type === 'grpc' || keys.starttls)) {
    skip(['client', 'dns-resolver'], 'the check uses the name servers of the checking host');
  }
  if (type === 'http' && client['dns-resolver']?.startsWith('tcp://')) {
    skip(['client', 'dns-resolver'], 'tcp://: the check asks this name server over UDP');
  }
  if (endpoint.body && ['tcp', 'udp', 'tls'].includes(type)) {
    skip(['body'], 'the check sends no text: add send and expect to a tcp or udp check');
  }
  const given = withoutVariable(client.timeout, ['client', 'timeout'], skip, 'the timeout is 10s');
  const parsed = parseDuration(given ?? '0');
  // Gatus ignores a timeout below 1 ms.
  const timeout = parsed.ok && parsed.ms < 1 ? undefined : given;
  const timeoutMs = timeout !== undefined && parsed.ok ? parsed.ms : timeoutMsDefault;
  return { type, host: hostOf(address), timeoutMs, keys: { ...keys, timeout } };
}

/**
 * Returns `value` if it contains no variable. Use this for keys in which `rollcall apply` does not allow
 * `${env:…}` references. If the value contains a variable, adds a warning and returns undefined. `instead` is
 * the part of the warning that tells the user what replaces the value.
 */
export function withoutVariable(
  value: string | undefined,
  path: Path,
  skip: Skip,
  instead: string,
): string | undefined {
  if (!hasVariable(value)) return value;
  skip(path, `${formatPath(path)} cannot have a variable; ${instead}`);
  return undefined;
}

function targetOf(endpoint: Endpoint, skip: Skip): Pick<Request, 'type' | 'keys'> & { address: string } {
  const { url = '', dns, conditions = [] } = endpoint;
  if (url === '') throw new Untranslatable('it has no url');
  if (dns !== undefined) {
    const recordType = dns['query-type'];
    const name = dns['query-name'] ?? '';
    if (recordType === 'PTR' && isIP(name) === 6) throw new Untranslatable('write query-name with ip6.arpa');
    const isReverse = recordType === 'PTR' && isIP(name) === 4;
    const asked = isReverse ? `${name.split('.').reverse().join('.')}.in-addr.arpa` : name;
    return { type: 'dns', address: url, keys: { dns: asked, dns_type: recordType, dns_server: url } };
  }
  const [, scheme, address = ''] = /^([a-z]+):\/\/(.*)$/s.exec(url) ?? [];
  // If the URL is a variable, its scheme is unknown, but a `[STATUS]` condition shows that it is HTTP.
  const isHttp = url.startsWith('${') && conditions.some((text) => /\[STATUS\]/.test(text));
  switch (isHttp ? 'http' : scheme) {
    case 'http':
    case 'https':
      return {
        type: 'http',
        address: address.replace(/^[^/?#]*@|[/?#].*/gs, ''),
        keys: httpKeys(endpoint, skip),
      };
    case 'tcp':
      return { type: 'tcp', address, keys: { tcp: address } };
    case 'udp':
      // Gatus requires no answer either.
      return { type: 'udp', address, keys: { udp: address, allow_silence: true } };
    case 'icmp': {
      const ipVersion = Number(/^ip([46])$/.exec(endpoint.client?.network ?? '')?.[1]) || undefined;
      return { type: 'icmp', address, keys: { icmp: address, ip_version: ipVersion } };
    }
    case 'tls':
    case 'starttls': {
      const starttls = scheme === 'starttls' ? 'smtp' : undefined;
      const keys = { tls: address, starttls, tls_skip_verify: endpoint.client?.insecure || undefined };
      return { type: 'tls', address, keys };
    }
    case 'grpc':
      return { type: 'grpc', address, keys: { grpc: address } };
    case 'grpcs':
      return {
        type: 'grpc',
        address,
        keys: { grpc: address, grpc_use_tls: true, ...tlsKeys(endpoint, skip) },
      };
    case 'ssh':
      if (Object.values(endpoint.ssh ?? {}).some(Boolean))
        throw new Untranslatable('no check logs in with SSH');
      return {
        type: 'tcp',
        address,
        keys: { tcp: /:\d+$/.test(address) ? address : `${address}:22`, expect: '^SSH-' },
      };
    case undefined:
      throw new Untranslatable('its url does not begin with a scheme such as https://');
    default:
      throw new Untranslatable(`there is no check for ${scheme}://`);
  }
}

function httpKeys(endpoint: Endpoint, skip: Skip): Keys {
  const { url = '', name = '', group = '', graphql, client = {}, conditions = [] } = endpoint;
  const body = (endpoint.body ?? '')
    .replaceAll('[ENDPOINT_NAME]', () => name)
    .replaceAll('[ENDPOINT_GROUP]', () => group)
    .replaceAll('[ENDPOINT_URL]', () => url);
  if (/\[RANDOM_STRING_\d+\]/.test(body)) throw new Untranslatable('a body cannot have random text');
  if (client['store-cookies']) skip(['client', 'store-cookies'], 'the check keeps no cookies');
  const header = new Map(Object.entries(endpoint.headers ?? {}));
  if ([...header.keys()].some((key) => key.includes('$')))
    throw new Untranslatable('the name of a header cannot have a variable');
  const addDefault = (key: string, value: string) => {
    if (![...header.keys()].some((given) => given.toLowerCase() === key.toLowerCase()))
      header.set(key, value);
  };
  if (graphql) addDefault('Content-Type', 'application/json');
  // As in Consul, an HTTP check asks for text/plain in its `Accept` header by default. Gatus does not, so the
  // check must override that header or it could get a different body.
  const readsBody = conditions.some((text) => /\[BODY\]/i.test(text));
  if (readsBody) addDefault('Accept', '*/*');
  const { method = 'GET' } = endpoint;
  return {
    http: url,
    method: method === 'GET' && !body && !graphql ? undefined : method,
    header: header.size === 0 ? undefined : Object.fromEntries(header),
    body: graphql ? JSON.stringify({ query: body }) : body || undefined,
    // Gatus reads the body only for a condition on it.
    allow_incomplete_body: !readsBody || undefined,
    disable_redirects: client['ignore-redirect'] || undefined,
    dns_server: client['dns-resolver']?.replace(/^(?:tcp|udp):\/\//, '') || undefined,
    proxy: client['proxy-url'] || undefined,
    ...tlsKeys(endpoint, skip),
  };
}

function tlsKeys({ client: { insecure, tls = {} } = {} }: Endpoint, skip: Skip): Keys {
  if ((tls.renegotiation ?? 'never') !== 'never')
    skip(['client', 'tls', 'renegotiation'], 'checks have no such key');
  return {
    tls_skip_verify: insecure || undefined,
    tls_cert_file: tls['certificate-file'],
    tls_key_file: tls['private-key-file'],
  };
}

function hostOf(address: string): string | null {
  try {
    const { host } = parseAddress(address, 1);
    return isHost(host) ? host : null;
  } catch {
    return null;
  }
}
