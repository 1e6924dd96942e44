/** Makes the `Output` and the `Evidence` of the events in which a node fails or returns. */

import { absenceEvidence, type HealthEvent } from '../../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../../proto/schema/event-fields.ts';
import { type FailureEvidence, failureEvidence, gossipEvidence } from '../../../../proto/schema/failure.ts';
import { absenceSentence } from '../../../../proto/wording/absence-sentence.ts';
import { failureSentence, noEvidence } from '../../../../proto/wording/failure-sentence.ts';
import { type RuledState, ruleOf } from '../former-rules.ts';

/**
 * The fields of `node.failed` and `node.evidence`. An agent can send any JSON as evidence, but subscribers
 * rely on one shape. So evidence in another shape is replaced by the reason `unknown`. The failure itself is
 * always written.
 */
export function failureFields(
  evidence: unknown,
  isRemote = false,
): { Output: string; Evidence: FailureEvidence } {
  const Evidence = (isRemote ? failureEvidence : gossipEvidence).safeParse(evidence).data ?? noEvidence;
  return { Output: failureSentence(Evidence), Evidence };
}

/**
 * The fields of `node.recovered` and `node.joined`. `Output` is '' unless the evidence says why the node was
 * gone. `isEstimated` says that the start of the absence is an estimate.
 */
export function returnFields(
  state: RuledState,
  evidence: unknown,
  isEstimated = false,
): Pick<HealthEvent, 'Output' | 'Evidence'> {
  // Most joins have no evidence, and a failed parse is slow.
  const Evidence = evidence === null ? null : (absenceEvidence.safeParse(evidence).data ?? null);
  return { Output: ruleOf(state, absenceSentence)(Evidence, { isEstimated }), Evidence };
}

/** What the leader adds to the evidence of a host that has rebooted some time after its agent was killed. */
export function rebootEvidence(): AbsenceEvidence {
  return { Rebooted: true };
}
