/** Raft commands that cause and suppress notifications. */
import type { CatalogCommand } from '../../../proto/schema/command.ts';
import type { SilenceMatch } from '../../../proto/schema/rpc/silences.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { checkOf } from '../fsm-harness.ts';

export interface CheckFields {
  readonly output?: string;
  /** Of the node. */
  readonly meta?: Readonly<Record<string, string>>;
}

/** Registers an external node with the check `up`, or changes its status. The check has no start period. */
export function setCheck(
  node: string,
  status: string,
  { output = `${node} is ${status}`, meta = {} }: CheckFields = {},
): Extract<CatalogCommand, { kind: 'catalog.register' }> {
  const host = { id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta };
  return {
    kind: 'catalog.register',
    node: { name: node, ...host, skipUpdate: false },
    service: null,
    checks: [
      {
        ...checkOf('up', { status, output, definition: { StartPeriodMs: 0 } }),
        node,
        serviceName: '',
        serviceTags: [],
      },
    ],
  };
}

/** Silences the nodes that match the pattern for a day. The pattern is also the id. */
export function silenceNodes(node: string): CommandBody {
  return silence(node, { node });
}

/** For a day. */
export function silence(id: string, patterns: Partial<SilenceMatch>): CommandBody {
  const match = { node: '', service: '', check: '', tag: '', labels: {}, ...patterns };
  const times = { startWallMs: null, durationMs: 86_400_000, recurring: null };
  return { kind: 'silence.put', silence: { id, by: 'ann', reason: 'upgrade', match, ...times } };
}

/** By ann. */
export function acknowledge(target: { incident?: string; node?: string; check?: string }): CommandBody {
  return { kind: 'notify.acknowledge', incident: '', node: '', check: '', ...target, by: 'ann' };
}
