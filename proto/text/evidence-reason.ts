/** Evidence that the leader wrote is one sentence. */
import { isRecord } from '../type-guards.ts';

/** Null for evidence in another format, such as that of gossip. */
export function evidenceReason(evidence: unknown): string | null {
  return isRecord(evidence) && typeof evidence.Reason === 'string' ? evidence.Reason : null;
}
