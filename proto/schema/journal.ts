/**
 * The records of an agent's journal. The journal is the ordered list of changes that the agent has made and
 * the servers have not acknowledged yet. The servers identify each record by its run and revision, so that
 * they apply it exactly once.
 */

import * as z from 'zod';
import { boundedCheckId, boundedName, boundedTexts, shortenedText } from './bounded.ts';
import { agentSettings, ownCheck, ownService } from './catalog.ts';
import { sentCheckCause } from './check-cause.ts';
import { evidence } from './evidence.ts';
import { comparedRowsMax } from './limits.ts';
import { checkStatus } from './status.ts';

const observed = {
  /** Sequence number of the record in its journal: 1, 2, 3 … */
  revision: z.number().int().positive(),
  /**
   * Random ID of the agent's run (from one start to the next) that wrote the record. Default: the ID of the
   * journal, which stands for the run that began the journal. The revision alone does not identify a record:
   * if the disk has kept only 2 of 5 records that were sent, the next run numbers its first record 3 again.
   */
  run: z.string().min(1).max(128).optional(),
  /** When the change was observed, in Unix milliseconds on the agent's clock. */
  observedAtWallMs: z.number(),
  /** Age of the record when it was sent, in milliseconds, measured with the monotonic clock. */
  ageMs: z.number().nonnegative().optional(),
};

/** For a maintenance check: the id of the token that has started or ended the maintenance. */
const accessorId = boundedName.optional();

export const journalRecord = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('check.status'),
    ...observed,
    /**
     * ID of the check. It is validated like the ID of a catalog row, because this record recreates the row if
     * the catalog has lost it.
     */
    check: ownCheck.shape.id,
    /**
     * The service of the check, or missing for a node-level check. It is included because the ACL rules need
     * it even if the catalog has lost the check.
     */
    service: z.object({ id: boundedName, name: boundedName }).optional(),
    /**
     * The check's labels, dependencies and start period, or missing if it has none. They are included because
     * this record recreates the check's row if the catalog has lost it, and notifications depend on them.
     */
    definition: ownCheck.shape.definition.optional(),
    status: checkStatus,
    output: shortenedText,
    resultCause: sentCheckCause,
    cause: z.enum(['check', 'ttl', 'stale', 'operator']),
    /**
     * Time since the agent restarted, in milliseconds. It is set only if the check kept its status from
     * before the restart and has not passed since.
     */
    sinceRestartMs: z.number().nonnegative().optional(),
  }),
  z.object({ kind: z.literal('check.put'), ...observed, check: ownCheck, accessorId }),
  /**
   * A new output for a check that keeps its status. The servers ignore the record if they know another
   * status.
   */
  z.object({
    kind: z.literal('check.output'),
    ...observed,
    check: boundedCheckId,
    status: checkStatus,
    output: shortenedText,
    resultCause: sentCheckCause,
    /** A step of `rollcall repair`. It travels in this record, because a server of any level accepts that. */
    repair: z.object({ step: z.enum(['started', 'ended']), text: shortenedText }).optional(),
  }),
  z.object({ kind: z.literal('check.remove'), ...observed, check: boundedCheckId, accessorId }),
  z.object({ kind: z.literal('service.put'), ...observed, service: ownService }),
  z.object({ kind: z.literal('service.remove'), ...observed, service: boundedName }),
  z.object({
    /**
     * Stands in for `count` older records that were dropped because the journal was full. It has the revision
     * of the last dropped record.
     */
    kind: z.literal('lost'),
    ...observed,
    count: z.number().int().positive(),
    sinceWallMs: z.number(),
  }),
  z.object({
    /**
     * Asks the servers to add an event (`security.*`, `agent.*`) to the event log, without changing the
     * catalog.
     */
    kind: z.literal('event'),
    ...observed,
    event: z.enum([
      'security.rejected',
      'security.name_conflict',
      'security.keyring_changed',
      'agent.stalled',
      'agent.clock_jumped',
    ]),
    output: shortenedText,
    evidence,
  }),
]);
export type JournalRecord = z.infer<typeof journalRecord>;

/** A journal record before it is stored. The journal then assigns its `revision` (sequence number). */
export type JournalDraft = JournalRecord extends infer R
  ? R extends JournalRecord
    ? Omit<R, 'revision'>
    : never
  : never;

/**
 * All ids of an agent's services or checks that sort at or after `from`, and before `before`. A missing bound
 * is open.
 */
const idRange = z.object({
  ids: z.array(boundedCheckId).max(65_536),
  from: boundedCheckId.optional(),
  before: boundedCheckId.optional(),
});
export type IdRange = z.infer<typeof idRange>;

/** Number of refused services that a warning counts. */
export const refusedServicesMax = 100;

/**
 * Marks one of several requests that together carry all services and checks of a large node. The first parts
 * have no rows, but the ids of all rows, so that obsolete rows are removed before new rows need their room.
 */
export const comparisonPart = z.object({
  serviceIds: idRange.optional(),
  checkIds: idRange.optional(),
  /**
   * The obsolete checks among the `WorstChecks` of this part's services, and in one part also that of the
   * node.
   */
  replacedCheckIds: z
    .array(boundedCheckId)
    .max(comparedRowsMax + 1)
    .optional(),
  isLast: z.boolean(),
  /**
   * What the servers have refused in the earlier parts. The last part sets or ends the node's warnings
   * accordingly.
   */
  refusals: z
    .object({ isFull: z.boolean(), services: z.array(boundedName).max(refusedServicesMax) })
    .optional(),
});
export type ComparisonPart = z.infer<typeof comparisonPart>;

/**
 * The check with the worst status of each service that is not passing, and of the node itself under the
 * service id ''. A part with `checkIds` does not remove these checks, because their services would count as
 * healthy until the new checks arrive.
 */
export type WorstChecks = Array<[serviceId: string, checkId: string]>;

/** Identity of an agent, sent with journal records and rows. */
export const agentIdentity = z.object({
  node: boundedName.min(1),
  nodeId: boundedName,
  address: boundedName,
  datacenter: boundedName,
  taggedAddresses: boundedTexts,
  meta: boundedTexts,
  settings: agentSettings.optional(),
});
export type AgentIdentity = z.infer<typeof agentIdentity>;
