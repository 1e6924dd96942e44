/** Stands for an applied check that this host does not run, so that the refusal is visible where the check would be. */
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckResult, type CheckType, warning } from './check-type.ts';

/** `reason` is the end of a sentence. A warning, because nothing is known to have failed. */
export function refusal(reason: string): CheckResult {
  return warning(`This applied check is not run: ${reason}.`, { details: { isRefused: true } });
}

export function isRefusal(result: CheckResult | null): boolean {
  return result?.details?.isRefused === true;
}

export const refusedCheck: CheckType<SpecOf<'refused'>> = { run: async ({ reason }) => refusal(reason) };
