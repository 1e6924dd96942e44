import type { CheckRow } from '../../../proto/schema/catalog.ts';
import type { UplinkDoubt } from '../../../proto/schema/result-cause.ts';

/** Returns what the leader has stored with a silent check about our own connection. */
export function storedDoubtOf({ resultCause }: CheckRow): UplinkDoubt | undefined {
  return resultCause?.kind === 'uplink' ? resultCause.doubt : undefined;
}

/** Returns what the leader stores for its verdict. Call it through `ruleOf`. */
export function doubtToStore(verdict: UplinkDoubt): UplinkDoubt {
  return verdict;
}
