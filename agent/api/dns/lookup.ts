/** Parses a DNS name in the agent's domain into what it asks for, such as a node or a service. */

export type Lookup =
  | { readonly of: 'node'; readonly node: string }
  /** The instances of a service. `tag` is '' if they are not filtered by tag. */
  | { readonly of: 'service'; readonly service: string; readonly tag: string }
  /**
   * A name that encodes an IP address in hexadecimal, such as `cb00715c.addr.dc1.consul`. SRV records use
   * such names as their targets.
   */
  | { readonly of: 'address'; readonly hex: string }
  /** The domain itself, which has SOA and NS records. */
  | { readonly of: 'domain' }
  /** An intermediate name such as `service.consul`, which exists but has no records. */
  | { readonly of: 'nothing' }
  | { readonly of: 'unknown' };

const unknown: Lookup = { of: 'unknown' };
const nothing: Lookup = { of: 'nothing' };
const kinds = new Set(['service', 'node', 'addr', 'query', 'connect', 'ingress', 'virtual']);

/**
 * Parses the labels of a name, which must be in lower case and without the domain. Intermediate names are
 * reported as `nothing` instead of `unknown`, because resolvers with QNAME minimisation first ask for
 * `dc1.consul` and `service.dc1.consul`, and would give up on NXDOMAIN.
 */
export function parseLookup(labels: readonly string[], datacenter: string): Lookup {
  if (labels.length === 0) return { of: 'domain' };
  const at = labels.findLastIndex((label) => kinds.has(label));
  const suffix = labels.slice(at + 1);
  // `_web._tcp.consul` is a short form of `_web._tcp.service.consul`.
  if (at === -1) return withoutKind(labels, datacenter);
  if (!isLocal(suffix, datacenter)) return unknown;
  return lookupOf(labels[at]!, labels.slice(0, at));
}

function withoutKind(labels: readonly string[], datacenter: string): Lookup {
  if (isLocal(labels, datacenter)) return nothing;
  const end = labels.findLastIndex((label) => label.startsWith('_')) + 1;
  return end > 0 && isLocal(labels.slice(end), datacenter) ? serviceOf(labels.slice(0, end)) : unknown;
}

/**
 * Whether the labels before the domain select the local datacenter: `[]`, `['dc1']`, or the long form
 * `['dc1', 'dc']`.
 */
function isLocal(suffix: readonly string[], datacenter: string): boolean {
  const [name, kind = 'dc'] = suffix;
  return suffix.length === 0 || (suffix.length <= 2 && name === datacenter && kind === 'dc');
}

function lookupOf(kind: string, parts: readonly string[]): Lookup {
  if (parts.length === 0) return nothing;
  if (kind === 'node') return { of: 'node', node: parts.join('.') };
  if (kind === 'service') return serviceOf(parts);
  const isAddress = kind === 'addr' && parts.length === 1 && /^([0-9a-f]{8}|[0-9a-f]{32})$/.test(parts[0]!);
  return isAddress ? { of: 'address', hex: parts[0]! } : unknown;
}

/**
 * Parses the labels of a service lookup: `web`, `TAG.web`, `_web._tcp` or `_web._TAG`. A tag may contain
 * dots.
 */
function serviceOf(parts: readonly string[]): Lookup {
  const [first = '', second = ''] = parts;
  if (parts.length === 2 && first.startsWith('_') && second.startsWith('_')) {
    const tag = second.slice(1);
    return { of: 'service', service: first.slice(1), tag: tag === 'tcp' ? '' : tag };
  }
  const service = parts.at(-1)!;
  if (parts.length === 1 && service.startsWith('_')) return nothing;
  return { of: 'service', service, tag: parts.slice(0, -1).join('.') };
}

/**
 * Returns the IP address that a reverse lookup name in `in-addr.arpa` or `ip6.arpa` stands for, or null for
 * any other name.
 */
export function addressOfPointer(labels: readonly string[]): string | null {
  const digits = labels.slice(0, -2).reverse();
  if (labels.at(-1) !== 'arpa') return null;
  if (labels.at(-2) === 'in-addr' && digits.length === 4 && digits.every((part) => /^\d{1,3}$/.test(part))) {
    return digits.map(Number).join('.');
  }
  const isIPv6 =
    labels.at(-2) === 'ip6' && digits.length === 32 && digits.every((part) => /^[0-9a-f]$/.test(part));
  return isIPv6 ? hexToAddress(digits.join('')) : null;
}

/** Converts 8 hex digits to an IPv4 address, or 32 hex digits to an unabbreviated IPv6 address. */
export function hexToAddress(hex: string): string {
  if (hex.length === 8) return Buffer.from(hex, 'hex').join('.');
  return hex.match(/.{4}/g)!.join(':');
}
