/**
 * Removes services whose check has been critical for the time of `deregister_critical_service_after`. During an outage of many hosts it
 * waits: the services will return.
 */

import type { CheckView } from '../../checks/reports.ts';
import { firstRunMsDefault } from '../../checks/schedule.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import { afterRunning } from '../../proto/running-time.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';

export interface ServiceRemovalsPorts {
  readonly clock: Clock;
  /** Whether the servers report an outage, or none of them responds. */
  isOutage(): Promise<boolean>;
  remove(serviceId: string, checkId: string, criticalMs: number): void;
}

/** During an outage, the servers are asked again after this time. */
const outageRetryMs = 60_000;

export class ServiceRemovals {
  readonly #ports: ServiceRemovalsPorts;
  /** By check id. */
  readonly #timers = new Map<string, Timer>();

  constructor(ports: ServiceRemovalsPorts) {
    this.#ports = ports;
  }

  /** Call this after each change of the check's status or definition. */
  update(definition: CheckDefinition, view: CheckView | undefined): void {
    const { id, serviceId, deregisterServiceAfterMs, timeoutMs } = definition;
    this.cancel(id);
    if (view?.status !== 'critical' || serviceId === '' || deregisterServiceAfterMs === null) return;
    // After a restart the service may have recovered, so there must be time for a new result.
    const leftMsMin = view.restored ? firstRunMsDefault + timeoutMs : 0;
    const leftMs = Math.max(leftMsMin, deregisterServiceAfterMs - view.statusForMs);
    this.#removeIn(leftMs, id, () => this.#ports.remove(serviceId, id, deregisterServiceAfterMs));
  }

  cancel(checkId: string): void {
    this.#timers.get(checkId)?.cancel();
    this.#timers.delete(checkId);
  }

  stop(): void {
    for (const id of [...this.#timers.keys()]) this.cancel(id);
  }

  #removeIn(delayMs: number, checkId: string, remove: () => void): void {
    // The timer does not count time in which this agent was suspended.
    const timer = afterRunning(this.#ports.clock, delayMs, async () => {
      const isOutage = await this.#ports.isOutage();
      // The check may have recovered in the meantime.
      if (this.#timers.get(checkId) !== timer) return;
      if (isOutage) this.#removeIn(outageRetryMs, checkId, remove);
      else remove();
    });
    this.#timers.set(checkId, timer);
  }
}
