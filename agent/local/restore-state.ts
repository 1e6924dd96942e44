/**
 * Restores services and checks after a crash. The agent saves them only at intervals, but appends every
 * change at once to the journal, its on-disk queue of changes for the servers. The saved state may therefore
 * be older than what the servers know, so the journal is replayed on top of it. Otherwise anti-entropy would
 * revert the newest changes in the catalog.
 */
import type { SavedCheck } from '../../checks/saved-check.ts';
import type { OwnCheck, OwnService } from '../../proto/schema/catalog.ts';
import { isInReboot } from '../../proto/schema/consul-status.ts';
import type { JournalRecord } from '../../proto/schema/journal.ts';
import type { CheckStatus } from '../../proto/schema/status.ts';
import { withOutput } from '../../proto/schema/with-output.ts';
import type { PersistedRows } from './local-state.ts';

export class JournalReplay {
  readonly #saved: PersistedRows;
  #services = new Map<string, OwnService>();
  #checks = new Map<string, OwnCheck>();
  /** Id of the journal that the most recently replayed record belongs to. */
  #journalId = '';

  constructor(saved: PersistedRows) {
    this.#saved = saved;
    this.#begin();
  }

  /**
   * Replays one record; call it for each record in the journal file, in order. Records that the saved state
   * already includes are skipped.
   */
  apply(journalId: string, record: JournalRecord): void {
    this.#enter(journalId);
    const { journalId: savedId, revision = 0 } = this.#saved;
    if (journalId !== savedId || record.revision > revision) this.#apply(record);
  }

  /** Returns the restored services and checks. `journalId` is the id of the current journal. */
  rows(journalId: string): PersistedRows {
    this.#enter(journalId);
    return { services: [...this.#services.values()], checks: [...this.#checks.values()] };
  }

  /**
   * Notes which journal the following records belong to. The file can hold several journals in a row, each
   * with its own id. When the replay reaches the journal that was in use when the services and checks were
   * saved, it discards the changes replayed from earlier journals, because the saved state is newer.
   */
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
      case 'check.output':
      case 'check.status': {
        const check = this.#checks.get(record.check);
        if (check === undefined) return;
        this.#checks.set(check.id, withOutput({ ...check, status: record.status }, record));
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
 * Corrects the check runner's saved states, so that each check has the status that was last reported to the
 * servers (in `rows`). Suppose the runner had saved `passing` but the servers know `critical`: the next
 * passing result would not count as a change, and the catalog would stay critical.
 */
export function reconcileCheckStates(
  states: readonly SavedCheck[],
  rows: PersistedRows,
  wallMs: number,
): readonly SavedCheck[] {
  const known = new Map(states.map((state) => [state.id, state]));
  return rows.checks.map((row) => {
    const { awaitsPass: _, ...state } = known.get(row.id) ?? {
      ...newState,
      id: row.id,
      changedWallMs: wallMs,
    };
    if (isInReboot(row)) {
      // Any other status is from the shutdown, or is outdated.
      const worked = state.status === 'passing' || state.status === 'warning';
      const passed = !worked && ({ status: 'passing', result: 'passing', failures: 0 } as const);
      return { ...state, ...passed, awaitsPass: true };
    }
    if (row.status === state.status) return state;
    const status = row.status as CheckStatus;
    const counts = { result: null, successes: 0, failures: 0, statusForMs: 0 };
    // Only a report gives a TTL check another status than critical, so a report has arrived since the state
    // was saved.
    const report = state.ttl &&
      status !== 'critical' && { ttl: { savedWallMs: state.ttl.savedWallMs, ageMs: 0, keptRunning: true } };
    return withOutput({ ...state, status, ...counts, ...report }, row);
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
