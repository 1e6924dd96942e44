/**
 * Keeps the Raft entries of large incidents small. If 10 failures join an incident that has 1,000, the
 * command has the 10 new alerts, and only the positions of the others in the stored incident.
 */
import type { Incident, ToldAlert } from '../../state/fsm/notify/incidents.ts';
import type { NotifyBatch, NotifyTables } from '../../state/fsm/notify/rows.ts';

type Rows = NotifyBatch['rows'];

export class WrittenAlerts {
  /** For the alerts of each stored incident, the leader's own objects from which they were written. */
  readonly #byStored = new WeakMap<readonly ToldAlert[], readonly ToldAlert[]>();

  /** Call this once the state machine has applied `rows`, and before the next command. */
  note(rows: Rows, { incidents }: NotifyTables): void {
    for (const [table, key, row] of rows)
      if (table === 'incidents' && row !== null && row.alerts.length > 1 && incidents.has(key))
        this.#byStored.set(incidents.get(key)!.alerts, (row as Incident).alerts);
  }

  /** Replaces each alert that has not changed since it was written with its position in the stored incident. */
  withPositions(rows: Rows, { incidents }: NotifyTables): Rows {
    return rows.map((change) => {
      const [table, key, row] = change;
      if (table !== 'incidents' || row === null) return change;
      const written = this.#byStored.get(incidents.get(key)?.alerts ?? []);
      if (written === undefined) return change;
      const positions = new Map<unknown, number>(written.map((told, position) => [told, position]));
      return [table, key, { ...row, alerts: row.alerts.map((each) => positions.get(each) ?? each) }];
    });
  }
}
