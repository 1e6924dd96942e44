/** Resolves the join addresses as gossip does. */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { parseAddress } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import {
  codeOf,
  critical,
  orPassing,
  type Result,
  skipped,
  warning,
} from '../../../proto/schema/doctor-finding.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import type { AgentConfig } from '../../config/agent-config.ts';

export interface JoinAddress {
  readonly host: string;
  readonly endpoints: readonly Endpoint[];
  /** Error code of the lookup; '' if it succeeded. */
  readonly error: string;
}

export function resolveJoinAddresses({ retryJoin, startJoin, bind }: AgentConfig): Promise<JoinAddress[]> {
  return Promise.all(
    [...new Set([...retryJoin, ...startJoin])].map(async (text) => {
      const { host, port } = parseAddress(text, bind.port || 8301);
      return lookup(host, { all: true }).then(
        (found) => ({ host, endpoints: found.map(({ address }) => ({ host: address, port })), error: '' }),
        (error) => ({ host, endpoints: [], error: codeOf(error) }),
      );
    }),
  );
}

export function examineDns(joins: readonly JoinAddress[]): readonly Result[] {
  const names = joins.filter(({ host }) => isIP(host) === 0);
  if (names.length === 0) return [skipped('The join addresses contain no host names.')];
  const failed = names.filter(({ error }) => error !== '');
  const problems = failed.map(({ host, error }) =>
    (failed.length === joins.length ? critical : warning)(
      `The join address ${host} cannot be resolved (${error}).`,
      error === 'ENOTFOUND'
        ? 'Correct the name in retry_join, or add it to DNS.'
        : 'Check the name servers in /etc/resolv.conf.',
    ),
  );
  return orPassing(problems, `Resolved ${joinNames(names.map(({ host }) => host))}.`);
}
