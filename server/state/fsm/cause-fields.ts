import type { CheckRow } from '../../../proto/schema/catalog.ts';

type CauseFields = Pick<CheckRow, 'votes' | 'resultCause'>;

/** Returns the fields in which a row stores what its output says in words. */
export function causeFields({ votes, resultCause }: CauseFields): CauseFields {
  return { ...(votes && { votes }), ...(resultCause && { resultCause }) };
}
