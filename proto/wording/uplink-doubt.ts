/** Says that our own connection may be the reason why a target is silent. */
import type { ResultCause, UplinkDoubt } from '../schema/result-cause.ts';

/** The line that the servers add to the output of the check. */
export const uplinkLines: Readonly<Record<UplinkDoubt, string>> = {
  doubted: 'Other hosts outside fail too, so our own connection may be the cause.',
  lost: 'Several networks are silent, so our own connection may be the cause. The time counts as unknown until something outside answers.',
};

/** Returns the remark for a message about these failures, or '' if it applies to none. */
export function uplinkRemark(
  failures: ReadonlyArray<{ readonly resultCause?: ResultCause | undefined }>,
  haveEnded: boolean,
): string {
  const { length } = failures.filter(({ resultCause }) => resultCause?.kind === 'uplink');
  const some = length < failures.length ? ' of some' : '';
  return length === 0 ? '' : `our own connection may ${haveEnded ? 'have been' : 'be'} the cause${some}`;
}
