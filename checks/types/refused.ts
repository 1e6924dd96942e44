/**
 * Placeholder for a check that this host refuses to run, or whose secret it cannot read. The placeholder shows
 * the reason where operators would look for the check.
 */
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckResult, type CheckType, warning } from './check-type.ts';

/**
 * Builds the result of a refused check. `reason` completes the sentence "This applied check is not run: …".
 * The status is only a warning, because nothing is known to have failed.
 */
export function refusal(reason: string, isLocal = false): CheckResult {
  return warning(`This ${isLocal ? '' : 'applied '}check is not run: ${reason}.`, { cannotCheck: true });
}

export const refusedCheck: CheckType<SpecOf<'refused'>> = {
  run: async ({ reason, secretFiles }) => refusal(reason, secretFiles !== undefined),
};
