/** Evidence of failures for tests. */
import type { FailureEvidence } from '../../proto/schema/failure.ts';
import { noEvidence } from '../../proto/wording/failure-sentence.ts';

/**
 * Returns the shortest valid evidence of an agent that got no answer. Tests tell several apart by the name of
 * the agent.
 */
export function declaredBy(agent: string, fields: Partial<FailureEvidence> = {}): FailureEvidence {
  return { ...noEvidence, Reason: 'timeout', Address: '10.0.0.1:8301', DeclaredBy: agent, ...fields };
}
