/**
 * Records of an agent's journal: changes that the servers have not acknowledged yet, in order. The pair of
 * journal id and revision makes delivery exactly-once.
 */

import { z } from 'zod';
import { boundedCheckId, boundedName, boundedTexts, shortenedText } from './bounded.ts';
import { agentSettings, ownCheck, ownService } from './catalog.ts';
import { evidence } from './evidence.ts';
import { checkStatus } from './status.ts';

const observed = {
  /** Revision: 1, 2, 3 … */
  revision: z.number().int().positive(),
  /** Agent's wall clock in Unix milliseconds. */
  observedAtWallMs: z.number(),
  /** Age of the record when it was sent, in milliseconds, measured with the monotonic clock. */
  ageMs: z.number().nonnegative().optional(),
};

export const journalRecord = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('check.status'),
    ...observed,
    /** The id follows the rule of a row, because the record creates the row if the catalog has lost it. */
    check: ownCheck.shape.id,
    /** Missing for a check of the node. The catalog may have lost the check, and access rules need its service. */
    service: z.object({ id: boundedName, name: boundedName }).optional(),
    /** Missing if it is empty. A row that is created again needs its labels, dependencies and start period to be notified as defined. */
    definition: ownCheck.shape.definition.optional(),
    status: checkStatus,
    output: shortenedText,
    cause: z.enum(['check', 'ttl', 'stale', 'operator']),
    /** Time since the agent started, if the check had its status from before and has not passed since. */
    sinceRestartMs: z.number().nonnegative().optional(),
  }),
  z.object({ kind: z.literal('check.put'), ...observed, check: ownCheck }),
  z.object({ kind: z.literal('check.remove'), ...observed, check: boundedCheckId }),
  z.object({ kind: z.literal('service.put'), ...observed, service: ownService }),
  z.object({ kind: z.literal('service.remove'), ...observed, service: boundedName }),
  z.object({
    /**
     * Older records were dropped because the journal was full. This record has the revision of the last one
     * and replaces `count` records.
     */
    kind: z.literal('lost'),
    ...observed,
    count: z.number().int().positive(),
    sinceWallMs: z.number(),
  }),
  z.object({
    /** An event that changes no row (`security.*`, `agent.*`). */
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

/** A record without a revision, which the journal adds. */
export type JournalDraft = JournalRecord extends infer R
  ? R extends JournalRecord
    ? Omit<R, 'revision'>
    : never
  : never;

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
