import type { CheckRow } from '../../../proto/schema/catalog.ts';

type CauseFields = Pick<CheckRow, 'votes' | 'resultCause'>;

/** Returns those of `votes` and `resultCause` that are set. Decisions use these fields instead of the output. */
export function causeFields({ votes, resultCause }: CauseFields): CauseFields {
  return { ...(votes && { votes }), ...(resultCause && { resultCause }) };
}
