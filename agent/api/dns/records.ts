/** Turns rows of the catalog into DNS records, as Consul does. Names have no final dot. */
import { isIPv4, isIPv6 } from 'node:net';
import type { Instance, NodeRecord } from './catalog-reader.ts';
import { type DnsRecord, isDomainName } from './message.ts';

/** An answer and the records that clients need with it. */
export interface AnswerRecords {
  readonly answer: DnsRecord;
  readonly additionals: readonly DnsRecord[];
}

export interface RecordOptions {
  /** The name that was asked for. */
  readonly name: string;
  /** The requested record type: `A`, `SRV` …, or `ANY`. */
  readonly type: string;
  /** The TTL of the records, in seconds. */
  readonly ttl: number;
}

/**
 * Matches the zone of an IPv6 address, such as `%eth0` in `fe80::1%eth0`, which means nothing to other hosts.
 */
const zone = /%.*/;

/**
 * Returns an A or AAAA record for an IP address, or a CNAME for a host name. Returns no record if the client
 * asked for another type.
 */
export function addressRecords(address: string, { name, type, ttl }: RecordOptions): DnsRecord[] {
  const own = isIPv4(address) ? 'A' : isIPv6(address) ? 'AAAA' : 'CNAME';
  const isAsked = type === own || type === 'ANY' || (own === 'CNAME' && (type === 'A' || type === 'AAAA'));
  if (!isAsked || address === '') return [];
  return [{ name, type: own, ttl, data: address.replace(own === 'CNAME' ? /\.$/ : zone, '') }];
}

/** Maximum size of one string of a TXT record, in bytes. */
const textBytesMax = 255;

/**
 * Returns one TXT record `KEY=VALUE` for each entry of the node's metadata. As in Consul, keys that start
 * with `rfc1035-` yield only the value.
 */
export function metaRecords({ meta }: NodeRecord, { name, ttl }: RecordOptions): DnsRecord[] {
  return Object.entries(meta).map(([key, value]) => {
    const text = Buffer.from(key.toLowerCase().startsWith('rfc1035-') ? value : `${key}=${value}`);
    const data = [text.subarray(0, textBytesMax)];
    for (let at = textBytesMax; at < text.length; at += textBytesMax)
      data.push(text.subarray(at, at + textBytesMax));
    return { name, type: 'TXT', ttl, data };
  });
}

export interface SrvOptions extends RecordOptions {
  /** The suffix of SRV target names, such as `dc1.consul`. */
  readonly suffix: string;
  readonly weightFactor: number;
}

const weightMax = 65_535;

/**
 * Builds the SRV record of an instance, and the address record of its target. The target is the node's name
 * or, if the service has its own IP address, a name that encodes that address (see `Lookup`).
 */
export function srvRecords(instance: Instance, options: SrvOptions): AnswerRecords {
  const { name, ttl, suffix, weightFactor } = options;
  const address = instance.address || instance.nodeAddress;
  const isName = !isIPv4(address) && !isIPv6(address);
  const node = `${instance.node}.node.${suffix}`;
  const hasNodeName = instance.address === '' && isDomainName(node);
  const ownName = () => (hasNodeName ? node : `${addressToHex(address)}.addr.${suffix}`);
  const target = isName ? address.replace(/\.$/, '') : ownName();
  const weight = Math.min(weightMax, Math.max(0, instance.weight) * weightFactor);
  return {
    answer: { name, type: 'SRV', ttl, data: { priority: 1, weight, port: instance.port, target } },
    additionals: isName ? [] : addressRecords(address, { name: target, type: 'ANY', ttl }),
  };
}

/**
 * Returns the factor by which SRV weights are multiplied. HAProxy divides weights by 256 and rounds up, so it
 * would treat all weights from 1 to 256 as equal. For other clients, multiplying keeps the proportions.
 */
export function weightFactorOf(instances: readonly Instance[]): number {
  return instances.every(({ weight }) => weight < 256) ? 256 : 1;
}

function addressToHex(address: string): string {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number)).toString('hex');
  const [head = '', tail] = address
    .replace(zone, '')
    .replace(/[\d.]+$/, embeddedToGroups)
    .split('::');
  const groups = (part: string) => (part === '' ? [] : part.split(':'));
  const [before, after] = [groups(head), groups(tail ?? '')];
  const zeros = Array<string>(8 - before.length - after.length).fill('0');
  return [...before, ...zeros, ...after]
    .map((group) => group.padStart(4, '0'))
    .join('')
    .toLowerCase();
}

/** Rewrites the IPv4 part of an address such as `::ffff:10.0.0.1` as two hexadecimal groups. */
function embeddedToGroups(text: string): string {
  if (!isIPv4(text)) return text;
  return addressToHex(text).replace(/^(....)/, '$1:');
}
