/** Sends one batch of journal records, so that the leader knows their age, and a record that it refuses does not block the others. */

import { isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { AgentIdentity, JournalRecord } from '../../proto/schema/journal.ts';
import { withKeys } from '../../proto/with-keys.ts';
import type { Journal } from './journal.ts';

/** One delayed request takes three attempts. After these, inexact times are better than no delivery. */
const timedAttemptsMax = 4;

export interface RefusedRecord {
  readonly record: JournalRecord;
  /** The error message of the server. */
  readonly reason: string;
}

export interface BatchSenderOptions {
  readonly clock: Clock;
  readonly rpc: Rpc;
  readonly identity: AgentIdentity;
  readonly journal: Pick<Journal, 'id' | 'ageMs'>;
}

/** Whether the servers would refuse the same request again. */
export function isInvalid(error: unknown): boolean {
  return isExpected(error, 'BAD_REQUEST') || isExpected(error, 'TOO_LARGE');
}

export class BatchSender {
  readonly #options: BatchSenderOptions;
  /** The leader's wall clock minus that of this host, including the usual time of a delivery. */
  #offsetMs = 0;

  constructor(options: BatchSenderOptions) {
    this.#options = options;
  }

  /**
   * Returns the last revision that the servers have, and the records in whose place they have accepted a `lost` record. Sends only the
   * first records of a batch that is too large. Rejects with the error of the call if no record is its cause.
   */
  async send(batch: readonly JournalRecord[]): Promise<{ revision: number; refused: RefusedRecord[] }> {
    const records = [...batch];
    const refused: RefusedRecord[] = [];
    const journalId = this.#options.journal.id;
    for (;;) {
      try {
        const revision = await this.#deliver(journalId, records);
        return { revision, refused: refused.filter(({ record }) => record.revision <= revision) };
      } catch (error) {
        if (!isExpected(error) || !isInvalid(error)) throw error;
        if (error.code === 'TOO_LARGE' && records.length > 1) {
          records.length = Math.ceil(records.length / 2);
          continue;
        }
        // A validation error begins with the path of the first invalid field.
        const at = error.code === 'TOO_LARGE' ? 0 : Number(/^records\.(\d+)/.exec(error.message)?.[1]);
        const record = records[at];
        if (record === undefined || record.kind === 'lost') throw error;
        refused.push({ record, reason: error.message });
        const { revision, observedAtWallMs } = record;
        records[at] = { kind: 'lost', revision, observedAtWallMs, count: 1, sinceWallMs: observedAtWallMs };
      }
    }
  }

  /** See `sentAtWallMs` of `journal.deliver`. */
  async #deliver(journalId: string, records: readonly JournalRecord[]): Promise<number> {
    const { clock, rpc, identity, journal } = this.#options;
    for (let attempt = 1; ; attempt++) {
      const { revision, lateMs } = await rpc.call('journal.deliver', {
        identity,
        journalId,
        records: records.map((record) => withKeys(record, { ageMs: journal.ageMs(record) })),
        ...(attempt <= timedAttemptsMax && { sentAtWallMs: clock.wallMs() + this.#offsetMs }),
      });
      if (lateMs === undefined) return revision;
      this.#offsetMs += lateMs;
    }
  }
}
