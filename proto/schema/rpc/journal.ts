/** Journals of agents, and the comparisons of anti-entropy. */
import { z } from 'zod';
import { ownCheck, ownService } from '../catalog.ts';
import { agentIdentity, journalRecord } from '../journal.ts';
import { call } from './wire.ts';

/** Maximum number of records per request; agents send fewer. */
const recordsMax = 1_000;

const journal = { identity: agentIdentity, journalId: z.string().min(1).max(128) };
const revision = z.number().int().nonnegative();
const deliverParams = z.object({ ...journal, records: z.array(journalRecord).max(recordsMax) });
const digestParams = z.object({ ...journal, revision, digest: z.string().max(128) });
const compareParams = z.object({
  ...journal,
  revision,
  services: z.array(ownService),
  checks: z.array(ownCheck),
});

export const journalRpc = {
  /** Returns the last revision of this journal that the catalog contains. */
  'journal.deliver': call(deliverParams).returns<{ revision: number }>(),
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
