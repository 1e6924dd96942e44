/** The method with which the agents of a site share a check that has `once_per_site`. */
import * as z from 'zod';
import { boundedCheckId, boundedName } from '../bounded.ts';
import { type OwnCheck, ownCheck } from '../catalog.ts';
import { siteCheckLimits } from '../limits.ts';
import { checkStatus } from '../status.ts';
import { call } from './wire.ts';

const row = ownCheck.extend({ status: checkStatus });

/** The whole state of the check after its newest run, so that a lost report does no harm. */
const report = z.object({
  check: row,
  /** The failing items, and those that have recovered since the last report that was answered. */
  items: z.array(row).max(siteCheckLimits.itemsMax),
  /** `failed` means that the check itself fails and has listed no items, which may be the fault of this host. */
  outcome: z.enum(['worked', 'undecided', 'failed']),
  /** The entries of the `CheckMemory` as JSON, or '' if they are too large. */
  memory: z.string().max(siteCheckLimits.memoryLengthMax),
});
export type SiteCheckReport = z.infer<typeof report>;

/** What an agent needs to continue the check of another agent. */
export interface Handover {
  readonly checks: readonly OwnCheck[];
  /** '' if the leader does not have it. */
  readonly memory: string;
}

export const siteChecksRpc = {
  /**
   * Asks for the lease of a check, or renews the lease if the agent `isRunning` the check. A new lease comes
   * with a `handover`. Rejects with BAD_REQUEST if the host has no site, the upgrade is not finalized, or a
   * limit is exceeded.
   */
  'site.lease': call(
    z.object({
      node: boundedName,
      nodeId: z.string().max(64),
      check: boundedCheckId.min(1),
      isRunning: z.boolean(),
      report: report.optional(),
    }),
  ).returns<{ isHolder: boolean; handover?: Handover }>(),
};
