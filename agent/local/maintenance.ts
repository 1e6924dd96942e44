/**
 * Maintenance mode of the node and of its services, as in Consul: a check that is critical until maintenance is disabled. It
 * survives restarts.
 */

import { builtInChecks, builtInRow, isMaintenanceId } from '../../proto/schema/built-in-checks.ts';
import type { LocalState } from './local-state.ts';
import type { StoredValue } from './registrations.ts';

/** The reason for each active maintenance, keyed by service id. The key '' stands for the node. */
export type MaintenanceReasons = Readonly<Record<string, string>>;

export class Maintenance {
  readonly #state: LocalState;
  readonly #stored: StoredValue<MaintenanceReasons>;

  constructor(state: LocalState, stored: StoredValue<MaintenanceReasons>) {
    this.#state = state;
    this.#stored = stored;
  }

  /**
   * Enables or disables maintenance for a service, or for the whole node if `serviceId` is null. Unknown services are
   * ignored.
   */
  set(serviceId: string | null, enable: boolean, reason: string): void {
    const check = serviceId === null ? builtInChecks.nodeMaintenance : builtInChecks.serviceMaintenance;
    const id = check.id + (serviceId ?? '');
    if (serviceId !== null && this.#state.service(serviceId) === undefined) return;
    if (enable) {
      const row = builtInRow(check, 'critical', '');
      this.#state.putCheck({ ...row, id, notes: reason || check.notes, serviceId: serviceId ?? '' });
    } else {
      this.#state.removeCheck(id);
    }
    this.save();
  }

  /** Re-enables the maintenance that was active before the restart. Call it after all services are registered. */
  restore(): void {
    for (const [serviceId, reason] of Object.entries(this.#stored.read() ?? {})) {
      this.set(serviceId === '' ? null : serviceId, true, reason);
    }
  }

  /** Resolves when the last change is on disk. */
  saved(): Promise<void> {
    return this.#stored.saved();
  }

  /** Saves what is in maintenance. Also call it after a service was removed, so that the service's entry is dropped. */
  save(): void {
    const rows = this.#state.ownChecks().filter(({ id }) => isMaintenanceId(id));
    this.#stored.write(Object.fromEntries(rows.map(({ serviceId, notes }) => [serviceId, notes])));
  }
}
