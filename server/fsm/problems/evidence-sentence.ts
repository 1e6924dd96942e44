/** Summarizes in one sentence why a node was declared failed, for the output of its problem. `rollcall why NODE` shows the details. */

import { evidenceReason } from '../../../proto/text/evidence-reason.ts';
import { joinNames } from '../../../proto/text/join-names.ts';
import { isRecord } from '../../../proto/type-guards.ts';

/**
 * `evidence` is the field `Evidence` of a `node.failed` event, which `agent/gossip/detector/explain-failure.ts` creates. Returns '' if
 * the format is unknown, as it may be when an older or newer agent detected the failure.
 */
export function evidenceSentence(evidence: unknown): string {
  if (!isRecord(evidence) || !isRecord(evidence.lastProbe)) return evidenceReason(evidence) ?? '';
  const { declaredBy, lastProbe, confirmations, reason } = evidence;
  const { address, helpers } = lastProbe;
  if (typeof declaredBy !== 'string' || typeof address !== 'string') return '';
  if (reason === 'refused') {
    return `The agent has stopped: ${address} refuses connections (seen by ${declaredBy}).`;
  }
  // Helpers are the agents that were asked to ping the node indirectly. A helper that did not reply has confirmed nothing.
  const witnesses = new Set([
    ...recordsIn(confirmations).flatMap(({ from }) => (typeof from === 'string' ? [from] : [])),
    ...recordsIn(helpers).flatMap(({ name, result }) =>
      result !== 'timeout' && typeof name === 'string' ? [name] : [],
    ),
  ]);
  witnesses.delete(declaredBy);
  const others =
    witnesses.size === 0 ? '; no other agent confirmed it' : `, and neither did ${joinNames([...witnesses])}`;
  return `${declaredBy} got no answer from ${address}${others}.`;
}

function recordsIn(list: unknown): ReadonlyArray<Readonly<Record<string, unknown>>> {
  return Array.isArray(list) ? list.filter(isRecord) : [];
}
