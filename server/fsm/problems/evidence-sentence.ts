/** The evidence of a `node.failed` event in one sentence. `rollcall why NODE` shows all of it. */

import { evidenceReason } from '../../../proto/text/evidence-reason.ts';
import { joinNames } from '../../../proto/text/join-names.ts';
import { isRecord } from '../../../proto/type-guards.ts';

/** '' for evidence in another format, of an older or newer agent. `agent/gossip/detector/explain-failure.ts` creates it. */
export function evidenceSentence(evidence: unknown): string {
  if (!isRecord(evidence) || !isRecord(evidence.lastProbe)) return evidenceReason(evidence) ?? '';
  const { declaredBy, lastProbe, confirmations, reason } = evidence;
  const { address, helpers } = lastProbe;
  if (typeof declaredBy !== 'string' || typeof address !== 'string') return '';
  if (reason === 'refused') {
    return `The agent has stopped: ${address} refuses connections (seen by ${declaredBy}).`;
  }
  // A helper that did not reply knows nothing about the node.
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
