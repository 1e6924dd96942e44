/**
 * Restores services and checks after a crash. They are saved at intervals, the journal at each change, so the saved state may be
 * older than the state that the servers have. The records in the journal are applied to it, or anti-entropy would revert the
 * newest changes in the catalog.
 */
import type { SavedCheck } from '../../checks/saved-check.ts';
import type { OwnCheck, OwnService } from '../../proto/schema/catalog.ts';
import type { JournalRecord } from '../../proto/schema/journal.ts';
import type { CheckStatus } from '../../proto/schema/status.ts';
import type { PersistedRows } from './local-state.ts';

export class JournalReplay {
  readonly #saved: PersistedRows;
  #services = new Map<string, OwnService>();
  #checks = new Map<string, OwnCheck>();
  /** Id of the journal that contains the last record. */
  #journalId = '';

  constructor(saved: PersistedRows) {
    this.#saved = saved;
    this.#begin();
  }

  /** Call this for each record in the file, in order. Skips records that the saved state contains. */
  apply(journalId: string, record: JournalRecord): void {
    this.#enter(journalId);
    const { journalId: savedId, revision = 0 } = this.#saved;
    if (journalId !== savedId || record.revision > revision) this.#apply(record);
  }

  /** `journalId` is the current journal. */
  rows(journalId: string): PersistedRows {
    this.#enter(journalId);
    return { services: [...this.#services.values()], checks: [...this.#checks.values()] };
  }

  /** Discards changes from an older journal in the same file, because the state was saved later. */
  #enter(journalId: string): void {
    if (journalId === this.#saved.journalId && journalId !== this.#journalId) this.#begin();
    this.#journalId = journalId;
  }

  #begin(): void {
    const { services, checks } = this.#saved;
    this.#services = new Map(services.map((service) => [service.id, service]));
    this.#checks = new Map(checks.map((check) => [check.id, check]));
  }

  #apply(record: JournalRecord): void {
    switch (record.kind) {
      case 'check.status': {
        const check = this.#checks.get(record.check);
        if (check === undefined) return;
        this.#checks.set(check.id, { ...check, status: record.status, output: record.output });
        return;
      }
      case 'check.put':
        this.#checks.set(record.check.id, record.check);
        return;
      case 'check.remove':
        this.#checks.delete(record.check);
        return;
      case 'service.put':
        this.#services.set(record.service.id, record.service);
        return;
      case 'service.remove':
        this.#services.delete(record.service);
        for (const { id, serviceId } of this.#checks.values()) {
          if (serviceId === record.service) this.#checks.delete(id);
        }
        return;
      case 'lost':
      case 'event':
        return;
    }
  }
}

/**
 * Makes the saved states of the checks agree with the restored catalog entries. Otherwise the next result might equal the old
 * status in the saved state, and the different status in the catalog entry would stay.
 */
export function reconcileCheckStates(
  states: readonly SavedCheck[],
  rows: PersistedRows,
  wallMs: number,
): readonly SavedCheck[] {
  const known = new Map(states.map((state) => [state.id, state]));
  return rows.checks.map((row) => {
    const state = known.get(row.id) ?? { ...newState, id: row.id, changedWallMs: wallMs };
    if (row.status === state.status) return state;
    const { output } = row;
    const status = row.status as CheckStatus;
    const counts = { result: null, successes: 0, failures: 0, statusForMs: 0 };
    return { ...state, status, output, ...counts };
  });
}

const newState: Omit<SavedCheck, 'id' | 'changedWallMs'> = {
  fingerprint: '',
  status: 'pending',
  result: null,
  successes: 0,
  failures: 0,
  output: '',
  resultWallMs: null,
  statusForMs: 0,
};
