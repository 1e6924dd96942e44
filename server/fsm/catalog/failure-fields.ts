/** Makes the `Output` and the `Evidence` of the events `node.failed` and `node.evidence`. */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { failureEvidence } from '../../../proto/schema/failure.ts';
import { failureSentence, noEvidence } from '../../../proto/text/failure-sentence.ts';

/**
 * An agent can send any JSON as evidence, but subscribers rely on one shape. So evidence in another shape is replaced by the
 * reason `unknown`. The failure itself is always written.
 */
export function failureFields(evidence: unknown): Pick<HealthEvent, 'Output' | 'Evidence'> {
  const Evidence = failureEvidence.safeParse(evidence).data ?? noEvidence;
  return { Output: failureSentence(Evidence), Evidence };
}
