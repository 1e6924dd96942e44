/** Checks that a name has DNS records, and that the expected ones are among them. */
import { isIPv6, SocketAddress } from 'node:net';
import { domainToASCII } from 'node:url';
import type { RecordType, Resolver } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { truncateOutput } from '../output-buffer.ts';
import { type CheckType, critical, passing } from './check-type.ts';
import { networkFailure } from './network-failure.ts';

export function dnsCheck(resolver: Resolver): CheckType<SpecOf<'dns'>> {
  return {
    async run({ name, recordType, server, expect, ipVersion }, { timeoutMs, signal, outputBytesMax }) {
      const title = `DNS ${recordType} ${name}`;
      try {
        const records = await resolver.resolve(name, recordType, { server, ipVersion, timeoutMs, signal });
        if (records.length === 0)
          return critical(`${title}: no records`, {
            resultCause: { kind: 'name-not-found' },
            hasAnswered: true,
          });
        const output = truncateOutput(`${title}: ${records.toSorted().join(', ')}`, outputBytesMax);
        const found = new Set(records.map((record) => normalize(recordType, record)));
        const missing = expect.filter((record) => !found.has(normalize(recordType, record)));
        if (missing.length === 0) return passing(output);
        return critical(`${output}; missing: ${missing.join(', ')}`, {
          resultCause: { kind: 'poor-answer' },
          hasAnswered: true,
        });
      } catch (error) {
        return networkFailure(error, (message) => `${title}: ${message}`);
      }
    },
  };
}

/**
 * Converts all ways to write the same record to one text. For example, `2001:0DB8:0:0:0:0:0:1` becomes
 * `2001:db8::1`,
 * and `10  Mail.Example.org.` becomes `10 mail.example.org`. A TXT record may be in quotes, as `dig` prints it.
 */
function normalize(type: RecordType, record: string): string {
  if (type === 'TXT') return /^".*"$/s.test(record) ? record.slice(1, -1).replaceAll('" "', '') : record;
  const fields = record.trim().split(/\s+/);
  return fields.map(normalizeField).join(' ').trim();
}

/** Normalizes an address, a number or a name in a record. */
function normalizeField(field: string): string {
  if (isIPv6(field)) return new SocketAddress({ address: field, family: 'ipv6' }).address;
  if (/^\d+$/.test(field)) return String(Number(field));
  const name = /[^ -~]/.test(field) ? domainToASCII(field) || field : field;
  return name.toLowerCase().replace(/\.$/, '');
}
