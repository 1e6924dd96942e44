/** Checks that a name has DNS records, and that the expected ones are among them. */
import type { Resolver } from '../../proto/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { truncateOutput } from '../output-buffer.ts';
import { type CheckType, critical, passing } from './check-type.ts';
import { networkFailure } from './network-failure.ts';

export function dnsCheck(resolver: Resolver): CheckType<SpecOf<'dns'>> {
  return {
    async run({ name, recordType, server, expect }, { timeoutMs, signal, outputBytesMax }) {
      const title = `DNS ${recordType} ${name}`;
      try {
        const records = await resolver.resolve(name, recordType, { server, timeoutMs, signal });
        if (records.length === 0) return critical(`${title}: no records`);
        const output = truncateOutput(`${title}: ${records.toSorted().join(', ')}`, outputBytesMax);
        const found = new Set(records.map(normalize));
        const missing = expect.filter((record) => !found.has(normalize(record)));
        return missing.length === 0 ? passing(output) : critical(`${output}; missing: ${missing.join(', ')}`);
      } catch (error) {
        return networkFailure(error, (message) => `${title}: ${message}`);
      }
    },
  };
}

/** Normalizes a record for comparison, because DNS names are case-insensitive and may end with a dot. */
function normalize(record: string): string {
  return record.toLowerCase().replace(/\.$/, '');
}
