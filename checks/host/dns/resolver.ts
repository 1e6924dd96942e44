/**
 * Sends the DNS queries of `dns` checks, either to the host's name servers or to the server that is set in
 * the check's definition.
 */

import type dns from 'node:dns';
import { isIP, isIPv6 } from 'node:net';
import { formatAddress } from '../../../proto/parse/address.ts';
import { NetworkError, type Resolver } from '../../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { exchangeWith } from '../network/datagrams.ts';
import { withinDeadline } from '../network/deadline.ts';
import { firstSuccess } from '../network/first-success.ts';
import { networkError } from '../network/network-error.ts';
import { hostLookup, type Lookup } from './lookup.ts';
import { LookupError, NameServers } from './name-servers.ts';
import { cachedFile, parseResolvConf } from './resolver-files.ts';

/**
 * Creates the resolver for `dns` checks. `lookup` finds the addresses of a name server that is given by host
 * name.
 */
export function hostResolver(resolvConfPath = '/etc/resolv.conf', lookup: Lookup = hostLookup()): Resolver {
  const resolvConf = cachedFile(resolvConfPath, parseResolvConf);
  return {
    async resolve(name, type, { server, ipVersion, ...limits }) {
      const timedOut = () => new NetworkError('ETIMEDOUT', `lookup ${name}: i/o timeout`);
      const work = async (signal: LightAbortSignal) => {
        const conf = await resolvConf();
        const servers =
          server === null
            ? conf.servers.filter(({ host }) => ipVersion === undefined || isIP(host) === ipVersion)
            : (await lookup(server.host, signal, server.port, ipVersion)).map(({ address }) => ({
                host: address,
                port: server.port,
              }));
        if (servers.length === 0)
          throw new NetworkError(
            'EAFNOSUPPORT',
            `this host has no name server with an IPv${ipVersion} address: set dns_server`,
            true,
          );
        const nameServers = new NameServers(servers, conf.timeoutMs);
        const query = async (resolver: dns.promises.Resolver) =>
          ((await resolver.resolve(name, type)) as readonly DnsRecord[]).map(toText);
        return nameServers.query(name, query, signal).catch(async (error) => {
          if (server === null || !(error instanceof LookupError) || !error.isLocal) throw error;
          // The check names this DNS server, so a refused query is a real failure of that server, unless this
          // host has no route to it. c-ares reports both cases as a refusal. To tell them apart, connect a
          // UDP socket, which sends nothing but throws if there is no route.
          const attempts = servers.map(
            ({ host, port }) =>
              (stop: LightAbortSignal) =>
                exchangeWith({ address: host, family: isIPv6(host) ? 6 : 4 }, port, async () => {}, stop),
          );
          await firstSuccess(attempts, 0, signal);
          throw new LookupError(error.code, error.message);
        });
      };
      const answer = await withinDeadline(limits, timedOut, work).catch((error) => {
        throw error instanceof NetworkError ? error : networkError(error, 'udp', name);
      });
      if (answer.found.length > 0) return answer.found;
      const reason = answer.missing === 'ENODATA' ? 'no records of this type' : 'no such host';
      throw new LookupError(answer.missing, `lookup ${name} on ${formatAddress(answer.server)}: ${reason}`);
    },
  };
}

/** `A`, `AAAA`, `CNAME`, `NS` and `PTR` records are strings, a `TXT` record is a list of strings. */
type DnsRecord = string | readonly string[] | dns.MxRecord | dns.SrvRecord;

function toText(record: DnsRecord): string {
  if (typeof record === 'string') return record;
  if ('exchange' in record) return `${record.priority} ${record.exchange}`;
  if ('port' in record) return `${record.priority} ${record.weight} ${record.port} ${record.name}`;
  return record.join('');
}
