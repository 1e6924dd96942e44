/** Outages of many hosts, and what agents observed about the failure of one. */
import { z } from 'zod';

import { call, message, type Nothing, noParams } from './wire.ts';

/** Maximum length of the evidence, because every server stores it in the event log. */
const evidenceLengthMax = 64 * 1024;

const count = z.int().nonnegative();
const member = { node: z.string().min(1), nodeId: z.string() };
const evidence: z.ZodType<unknown> = z
  .json()
  .refine((value) => JSON.stringify(value).length <= evidenceLengthMax, 'is too long');

const nodeAbsence = z.object({
  ...member,
  state: z.enum(['failed', 'left']),
  goneAgoMs: count,
  returnedAgoMs: count,
  /** Null if another agent detected the failure, or if the node left. */
  evidence,
});
/**
 * A member that failed or left and returned, according to gossip. Times are relative to the call, because the
 * clocks of hosts differ.
 */
export type NodeAbsence = Readonly<z.infer<typeof nodeAbsence>>;

export const outageRpc = {
  /** Outages of many hosts that last now (`server/notify/suppression/outage-guard.ts`). Rejects with NO_LEADER while there is none. */
  'outage.list': call(noParams).returns<{ scopes: readonly string[] }>(),
  /**
   * Absences that an agent detected while there was no leader. The leader writes those that are not in the
   * event log yet.
   */
  'gossip.absences': call(z.object({ absences: z.array(nodeAbsence).max(100) })).returns<Nothing>(),
  /** Evidence of a node failure, for the leader. */
  'gossip.evidence': message(z.object({ ...member, incarnation: count, evidence })),
};
