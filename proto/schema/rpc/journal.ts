/** Journals of agents, and the comparisons of anti-entropy. */
import { z } from 'zod';
import { ownCheck, ownService } from '../catalog.ts';
import { agentIdentity, journalRecord } from '../journal.ts';
import { call } from './wire.ts';

/** Maximum number of records per request; agents send fewer. */
const recordsMax = 1_000;

const journal = { identity: agentIdentity, journalId: z.string().min(1).max(128) };
const revision = z.number().int().nonnegative();
const deliverParams = z.object({
  ...journal,
  records: z.array(journalRecord).max(recordsMax),
  /**
   * The agent's estimate of the leader's wall clock when it measured the ages of the records. If the leader's clock differs, either the
   * estimate is wrong or the request waited in a socket and the ages are too small. The leader cannot tell which, so it applies nothing
   * and returns the difference as `lateMs`. The agent corrects its estimate and sends new ages. Default: the ages are accepted.
   */
  sentAtWallMs: z.number().optional(),
});
const digestParams = z.object({ ...journal, revision, digest: z.string().max(128) });
const compareParams = z.object({
  ...journal,
  revision,
  services: z.array(ownService),
  checks: z.array(ownCheck),
});

export const journalRpc = {
  /** Returns the last revision of this journal that the catalog contains; 0 with `lateMs`. */
  'journal.deliver': call(deliverParams).returns<{ revision: number; lateMs?: number }>(),
  /**
   * Compares the catalog with a digest of the agent's rows (`rows-digest.ts`) and with the journal revision.
   */
  'journal.digest': call(digestParams).returns<{ same: boolean }>(),
  /** Sends all rows after the digests differed. The leader corrects the catalog with one Raft entry. */
  'journal.compare': call(compareParams).returns<{
    /** Number of corrected rows. */
    repairs: number;
    /** Last applied revision of the journal. */
    revision: number;
  }>(),
};
