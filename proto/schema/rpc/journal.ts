/**
 * RPC methods with which an agent syncs its services and checks to the catalog. The agent delivers its
 * journal (its list of unacknowledged changes), and anti-entropy compares its rows with the catalog.
 */

import { isIP } from 'node:net';
import * as z from 'zod';
import { ownCheck, ownService } from '../catalog.ts';
import {
  agentIdentity,
  type ComparisonPart,
  comparisonPart,
  journalRecord,
  type WorstChecks,
} from '../journal.ts';
import { batchRecordsMax } from '../limits.ts';
import { call } from './wire.ts';

/**
 * The servers connect to this address. A host name would make them wait for a name server that the agent has
 * chosen.
 */
const address = agentIdentity.shape.address.refine((text) => isIP(text) !== 0, 'must be an IP address');
const journal = { identity: agentIdentity.extend({ address }), journalId: z.string().min(1).max(128) };
const revision = z.number().int().nonnegative();
/** An index of the cluster, and the signature that proves that a leader has issued the index. */
export type SignedIndex = [index: number, signature: string];
/**
 * The newest `index` that the leader has sent to this agent in an answer. It shows the leader whether the
 * servers have lost entries since.
 */
const seenIndex = z.tuple([z.int().nonnegative(), z.string().max(64)]).nullish();
const deliverParams = z.object({
  ...journal,
  seenIndex,
  records: z.array(journalRecord).max(batchRecordsMax),
  /**
   * The agent's estimate of the leader's wall clock at the moment when the agent measured the ages of the
   * records.
   *
   * If the leader's clock differs from this estimate, either the estimate is wrong, or the request was
   * delayed and the ages are too small. The leader cannot tell which, so it applies nothing and returns the
   * difference as `lateMs`. The agent then corrects its estimate and sends the records with new ages. If this
   * field is missing, the leader accepts the ages as they are. If the size of a remote agent's batch or an
   * overload of the servers explains the difference, the leader adds the difference to the ages.
   */
  sentAtWallMs: z.number().optional(),
});
const digestParams = z.object({ ...journal, seenIndex, revision, digest: z.string().max(128) });
const compareParams = z.object({
  ...journal,
  revision,
  services: z.array(ownService),
  checks: z.array(ownCheck),
  part: comparisonPart.optional(),
});

export interface CatalogStatus {
  readonly id: string;
  readonly serviceId: string;
  readonly status: string;
  readonly output: string;
}

export interface ServiceRefusal {
  /** The output of the node's check `_agent_service_refused`, while the node has that check. */
  readonly serviceRefusal?: string;
}

export const journalRpc = {
  /**
   * Delivers an agent's recorded changes (journal records) to the leader. Returns the revision, that is, the
   * sequence number, of the last record that the catalog has applied. If the catalog already had all the
   * records, that is the last record of the run that wrote them. If the leader returns `lateMs` (see
   * `sentAtWallMs`), it has applied nothing and `revision` is 0. Otherwise `index` is the leader's newest
   * index.
   */
  'journal.deliver': call(deliverParams).returns<
    { revision: number; index?: SignedIndex | null; lateMs?: number } & ServiceRefusal
  >(),
  /**
   * Asks whether the catalog matches the agent's own services and checks. The agent sends only a digest of
   * its rows (`rows-digest.ts`) and the revision of its journal.
   */
  'journal.digest': call(digestParams).returns<{
    same: boolean;
    /** The leader's newest index; see `seenIndex`. */
    index?: SignedIndex | null;
    /**
     * The catalog's status and shortened output for each check of the node. Only set if there is a difference
     * although the catalog has applied the journal up to this revision, which means that the catalog may be
     * newer than the agent's disk.
     */
    statuses?: readonly CatalogStatus[];
    /** The output of the node's warning `_agent_reachability`, for the agent's log. Only set with `same`. */
    reachabilityWarning?: string;
  }>(),
  /**
   * Sends all of the agent's services and checks, after `journal.digest` has found a difference. The leader
   * corrects the catalog. A node with more than `comparedRowsMax` rows sends them in several requests; see
   * `comparisonPart`.
   */
  'journal.compare': call(compareParams).returns<
    {
      /** Number of corrected rows. */
      repairs: number;
      /** For a part: the value of `part.refusals` in the next request. */
      refusals?: ComparisonPart['refusals'];
      /** Set for a part with `checkIds`. */
      worstChecks?: WorstChecks;
      /** Sequence number of the last record of the agent's journal that the catalog has applied. */
      revision: number;
    } & ServiceRefusal
  >(),
};
