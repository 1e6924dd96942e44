/**
 * Sends one batch of this agent's queued changes (journal records) to the servers. It tells the leader how
 * old each change is, and makes sure that a change that the leader refuses does not block the rest.
 */

import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { batchLength } from '../../../proto/schema/batch-ends.ts';
import type { AgentIdentity, JournalRecord } from '../../../proto/schema/journal.ts';
import type { Journal } from './journal.ts';

/**
 * Number of attempts to deliver a batch that include the send time, `sentAtWallMs`. That time lets the leader
 * reject a request that was delayed on the way, which would make its event times inexact. A single delayed
 * request costs three attempts. Further attempts omit the time, because inexact event times are better than
 * no delivery.
 */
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
  readonly journal: Pick<Journal, 'id' | 'seenIndex' | 'ageMs' | 'isOwn'>;
}

/**
 * Whether the error means that the request itself is invalid or too large, so that the servers would refuse
 * it again.
 */
export function isInvalid(error: unknown): boolean {
  return isExpected(error, 'BAD_REQUEST') || isExpected(error, 'TOO_LARGE');
}

export class BatchSender {
  readonly #options: BatchSenderOptions;
  /** Estimate of the leader's wall clock minus this host's wall clock, plus the usual network delay. */
  #offsetMs = 0;
  readonly #onServiceRefusal: (text: string) => void;

  /**
   * `onServiceRefusal` gets the servers' message while the agent has services that its host may not register.
   */
  constructor(options: BatchSenderOptions, onServiceRefusal: (text: string) => void) {
    this.#onServiceRefusal = onServiceRefusal;
    this.#options = options;
  }

  /**
   * Sends a batch of journal records. Returns the last revision that the servers have stored, and the records
   * that the servers refused. If the batch is invalid or too large, only its first half is sent. A record
   * that is refused on its own is replaced by a placeholder of kind `lost`. Rejects if the call fails for a
   * reason other than a particular record.
   */
  async send(batch: readonly JournalRecord[]): Promise<{ revision: number; refused: RefusedRecord[] }> {
    const records = [...batch];
    const refused: RefusedRecord[] = [];
    const journalId = this.#options.journal.id;
    for (;;) {
      try {
        const applied = await this.#deliver(journalId, records);
        // An earlier run may have sent more records than the disk has kept. Later runs have used their
        // revisions again, so the response says nothing about the records after this batch.
        const last = records.at(-1)!;
        const revision = this.#options.journal.isOwn(last) ? applied : Math.min(applied, last.revision);
        return { revision, refused: refused.filter(({ record }) => record.revision <= revision) };
      } catch (error) {
        if (!isExpected(error) || !isInvalid(error)) throw error;
        if (records.length > 1) {
          const half = Math.ceil(records.length / 2);
          records.length = batchLength(records, half, records.length - 1) ?? half;
          continue;
        }
        const record = records[0]!;
        // If the servers refuse even the placeholder, the record was not the reason, and it stays in the
        // journal.
        if (record.kind === 'lost') throw error;
        refused.push({ record, reason: error.message });
        const { revision, run, observedAtWallMs } = record;
        records[0] = {
          kind: 'lost',
          revision,
          ...(run && { run }),
          observedAtWallMs,
          count: 1,
          sinceWallMs: observedAtWallMs,
        };
      }
    }
  }

  /**
   * Calls `journal.deliver`. If the leader answers that the send time `sentAtWallMs` is too far from its own
   * clock, corrects the estimated clock offset and repeats the call. See `sentAtWallMs` of that call.
   */
  async #deliver(journalId: string, records: readonly JournalRecord[]): Promise<number> {
    const { clock, rpc, identity, journal } = this.#options;
    for (let attempt = 1; ; attempt++) {
      const { revision, index, lateMs, serviceRefusal } = await rpc.call('journal.deliver', {
        identity,
        journalId,
        seenIndex: journal.seenIndex,
        records: records.map((record) => ({ ...record, ageMs: journal.ageMs(record) })),
        ...(attempt <= timedAttemptsMax && { sentAtWallMs: clock.wallMs() + this.#offsetMs }),
      });
      journal.seenIndex = index ?? journal.seenIndex;
      if (serviceRefusal !== undefined) this.#onServiceRefusal(serviceRefusal);
      if (lateMs === undefined) return revision;
      this.#offsetMs += lateMs;
    }
  }
}
