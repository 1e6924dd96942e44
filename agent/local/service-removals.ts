/**
 * Deregisters a service when its check has been critical for longer than `deregister_critical_service_after`.
 * During an outage of many hosts the removal is postponed, because those services are expected to come back.
 */

import type { CheckView } from '../../checks/reports.ts';
import { firstRunMsDefault } from '../../checks/schedule.ts';
import type { Clock, Timer } from '../../proto/runtime/host.ts';
import { afterRunning } from '../../proto/runtime/tasks/running-time.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';

export interface ServiceRemovalsPorts {
  readonly clock: Clock;
  /** Whether the servers report that many hosts have failed, or no server responds. */
  isOutage(): Promise<boolean>;
  remove(serviceId: string, checkId: string, criticalMs: number): void;
}

/**
 * While an outage of many hosts postpones a service's removal, the agent asks the servers at this interval
 * whether the outage is over.
 */
const outageRetryMs = 60_000;

export class ServiceRemovals {
  readonly #ports: ServiceRemovalsPorts;
  /** The pending removal timers, keyed by check id. */
  readonly #timers = new Map<string, Timer>();

  constructor(ports: ServiceRemovalsPorts) {
    this.#ports = ports;
  }

  /**
   * Starts or cancels the removal timer of a check. Call it after each change of the check's status or
   * definition.
   */
  update(definition: CheckDefinition, view: CheckView | undefined): void {
    const { id, serviceId, deregisterServiceAfterMs, timeoutMs } = definition;
    this.cancel(id);
    if (view?.status !== 'critical' || serviceId === '' || deregisterServiceAfterMs === null) return;
    // If the critical status is from before a restart, the service may have recovered. Leave time for a new
    // result.
    const leftMsMin = view.restored ? (view.firstDelayMs ?? 0) + firstRunMsDefault + timeoutMs : 0;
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
      // Do nothing if the timer was cancelled or replaced during the call above, for example because the
      // check has recovered.
      if (this.#timers.get(checkId) !== timer) return;
      if (isOutage) this.#removeIn(outageRetryMs, checkId, remove);
      else remove();
    });
    this.#timers.set(checkId, timer);
  }
}
