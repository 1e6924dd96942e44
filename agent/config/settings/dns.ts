/** Domains and answers of the DNS server. */
import { isIP } from 'node:net';
import * as z from 'zod';
import { messageOf } from '../../../proto/errors.ts';
import { parseAddress } from '../../../proto/parse/address.ts';
import { block, combined, setting, value } from '../setting.ts';
import { duration, integer, text, toMs } from './value-types.ts';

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

const toSeconds = (given: string) => Math.floor(toMs(given) / 1000);

const answers = block('dns_config', 'How the DNS server of the agent answers queries.', {
  nodeTtl: value({
    key: 'dns_config.node_ttl',
    description: 'How long resolvers may cache the address of a node.',
    schema: dnsTtl,
    default: '0s',
    convert: toSeconds,
  }),
  serviceTtl: value({
    key: 'dns_config.service_ttl',
    description:
      'How long resolvers may cache the answers about a service, as a map from service names to durations. The name "web*" applies to all services that begin with web, and "*" to all services.',
    schema: z.record(z.string(), dnsTtl),
    convert: (ttls) =>
      Object.fromEntries(
        Object.entries(ttls ?? {}).map(([name, ttl]) => [name.toLowerCase(), toSeconds(ttl)]),
      ),
  }),
  onlyPassing: value({
    key: 'dns_config.only_passing',
    description: 'Leave instances with a warning out of DNS answers. Critical instances are always left out.',
    schema: z.boolean(),
    default: false,
  }),
  allowStale: value({
    key: 'dns_config.allow_stale',
    description:
      'Let any server provide the data for DNS answers, and not only the leader. If no server is reachable, the agent answers with the data that it read last.',
    schema: z.boolean(),
    default: true,
  }),
  maxStaleMs: value({
    key: 'dns_config.max_stale',
    description: 'Maximum age of the data in an answer that `allow_stale` permits.',
    schema: duration(0, '0s'),
    // Ten years, as in Consul.
    default: '87600h',
    convert: toMs,
  }),
  udpAnswerLimit: value({
    key: 'dns_config.udp_answer_limit',
    description: 'Maximum number of records in a UDP answer to a client without EDNS; 0: as many as fit.',
    schema: integer(0),
    // Consul's default is 3. With that limit HAProxy would use only three servers, because it does not retry
    // a truncated answer over TCP.
    default: 0,
  }),
  aRecordLimit: value({
    key: 'dns_config.a_record_limit',
    description: 'Maximum number of addresses in any answer, selected at random; 0: no limit.',
    schema: integer(0),
    default: 0,
  }),
  truncate: value({
    key: 'dns_config.enable_truncate',
    description: 'Set the TC flag when records were left out, so that clients repeat the query over TCP.',
    schema: z.boolean(),
    // Consul's default is false, which leaves its clients unaware that records are missing.
    default: true,
  }),
  nodeMetaTxt: value({
    key: 'dns_config.enable_additional_node_meta_txt',
    description: 'Add the metadata of a node as TXT records to its addresses.',
    schema: z.boolean(),
    default: true,
  }),
  recursorTimeoutMs: value({
    key: 'dns_config.recursor_timeout',
    description: 'Timeout of a query to one of the recursors.',
    schema: duration(10, '10ms'),
    default: '2s',
    convert: toMs,
  }),
});

const soa = block('dns_config.soa', 'Values of the SOA record of the domain.', {
  refresh: value({
    key: 'dns_config.soa.refresh',
    description: 'Refresh interval of the SOA record, in seconds.',
    schema: soaSeconds,
    default: 3600,
  }),
  retry: value({
    key: 'dns_config.soa.retry',
    description: 'Retry interval of the SOA record, in seconds.',
    schema: soaSeconds,
    default: 600,
  }),
  expire: value({
    key: 'dns_config.soa.expire',
    description: 'Expiry of the SOA record, in seconds.',
    schema: soaSeconds,
    default: 86_400,
  }),
  minTtl: value({
    key: 'dns_config.soa.min_ttl',
    description: 'Time that resolvers keep negative answers, in seconds.',
    schema: soaSeconds,
    default: 0,
  }),
});

export const dnsSettings = {
  /** Domains that the DNS server answers, in lower case without a final dot. The first one is `domain`. */
  dnsDomains: combined({
    key: 'domain',
    from: {
      first: value({
        key: 'domain',
        description:
          'Domain for which the DNS server of the agent answers queries, as in web.service.consul. It is also the DOMAIN in server certificates that were made for Consul (server.DATACENTER.DOMAIN).',
        schema: domain,
        default: 'consul',
      }),
      second: value({
        key: 'alt_domain',
        description:
          'A second domain for which the DNS server of the agent answers queries, in addition to `domain`.',
        schema: domain,
      }),
    },
    convert: ({ first, second }) =>
      [first, second].flatMap((name) => name?.toLowerCase().replace(/\.$/, '') ?? []),
    reload: 'live',
  }),
  recursors: setting({
    key: 'recursors',
    description:
      'Name servers (IP[:PORT]) to which the agent forwards queries for names outside its own domains. Without recursors, the agent refuses such queries.',
    schema: z.array(recursor),
    convert: (servers) => (servers ?? []).map((server) => parseAddress(server, 53)),
    reload: 'live',
  }),
  /** Settings for DNS answers. TTLs and the values of `soa` are in seconds. */
  dns: combined({
    key: 'dns_config',
    from: { ...answers, ...soa },
    convert: ({ refresh, retry, expire, minTtl, ...rest }) => ({
      ...rest,
      soa: { refresh, retry, expire, minTtl },
    }),
    reload: 'live',
  }),
};
