/**
 * Keeps the Raft entries of large incidents small. If 10 failures join an incident that has 1,000, the
 * command has the 10 new alerts, and only the positions of the others in the stored incident.
 */
import type { Incident, RecordBatch, SavedRecords, ToldAlert } from '../../state/fsm/notify/table.ts';

type Records = RecordBatch['put'];

export class WrittenAlerts {
  /** For each incident in the state machine, the leader's own objects from which its alerts were written. */
  readonly #byStored = new WeakMap<object, readonly ToldAlert[]>();

  /** Call this once the state machine has applied `put`, and before the next command. */
  note(put: Records, stored: SavedRecords): void {
    for (const [key, value] of put) {
      const { members: alerts } = value as Partial<Incident>;
      if (alerts !== undefined && alerts.length > 1 && stored.has(key))
        this.#byStored.set(stored.get(key)!, alerts);
    }
  }

  /**
   * Replaces each alert that has not changed since it was written with its position in the stored incident.
   */
  withPositions(put: Records, stored: SavedRecords): Records {
    return put.map((record) => {
      const [key, incident] = record as [string, Incident];
      const written = incident.members && this.#byStored.get(stored.get(key)!);
      if (written === undefined) return record;
      const positions = new Map(written.map((told, position) => [told, position]));
      return [key, { ...incident, members: incident.members.map((each) => positions.get(each) ?? each) }];
    });
  }
}
