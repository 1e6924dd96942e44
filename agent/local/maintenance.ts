/**
 * Maintenance mode of the node and of its services, as in Consul: a check that is critical until maintenance
 * is disabled. It survives restarts.
 *
 * Maintenance can have a time limit, which the agent measures with its monotonic clock. That clock does not
 * tell for how long the agent was stopped, and the wall clock may be wrong after a boot. So the agent asks
 * the servers, which measure the time too (`server/state/fsm/catalog/maintenance-limits.ts`).
 */

import { isExpected } from '../../proto/errors.ts';
import type { ResultOf } from '../../proto/rpc/rpc.ts';
import type { Clock, StoredValue, Timer } from '../../proto/runtime/host.ts';
import { builtInChecks, builtInRow, isMaintenanceId } from '../../proto/schema/built-in-checks.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import { clockSetMs } from '../../proto/schema/constants.ts';
import { commandLabels } from '../../proto/schema/consul-status.ts';
import type { LocalState } from './local-state.ts';

type TimeLimit = NonNullable<OwnCheck['definition']['TimeLimit']>;

/** Each active maintenance, keyed by service id. The key '' stands for the node. */
export type SavedMaintenance = Readonly<
  Record<string, { readonly reason: string; readonly limit?: TimeLimit; readonly isForCommand?: boolean }>
>;

export interface MaintenancePorts {
  readonly clock: Clock;
  readonly state: LocalState;
  readonly maintenance: StoredValue<SavedMaintenance>;
  /** Asks the servers for the time limits of this node. Default: the servers know no limit. */
  readonly askTimeLeft?: (() => Promise<ResultOf<'maintenance.timeLeft'>>) | undefined;
}

const tickMs = 1_000;
/** The agent keeps asking the servers, because the monotonic clock stands still while a host is suspended. */
const askEveryMs = 30_000;
/** The end that the check shows is corrected if it is wrong by more than this. */
const toleranceMs = 5_000;

export class Maintenance {
  readonly #ports: MaintenancePorts;
  /**
   * When each maintenance with a limit ends on the monotonic clock, by check id. Null after a restart, until
   * the servers have answered.
   */
  readonly #endsMs = new Map<string, number | null>();
  /** From this time on, the agent believes its own wall clock about the time for which it was stopped. */
  #trustsClockMs = 0;
  #nextAskMs = 0;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(ports: MaintenancePorts) {
    this.#ports = ports;
  }

  /**
   * Enables or disables maintenance for a service, or for the whole node if `serviceId` is null. Unknown
   * services are ignored. The maintenance ends after `durationMs`, by default never. Enabling it again
   * replaces the reason and the limit. The events name the token `accessorId` as their author.
   */
  set(
    serviceId: string | null,
    enable: boolean,
    reason: string,
    durationMs?: number,
    accessorId?: string,
    isForCommand = false,
  ): void {
    const { clock, state } = this.#ports;
    const service = serviceId ?? '';
    if (!enable) state.removeCheck(builtInOf(service).id + service, accessorId);
    else if (durationMs === undefined) this.#put(service, { reason }, null, accessorId);
    else {
      const UntilMs = Math.round(clock.wallMs() + durationMs);
      this.#put(
        service,
        { reason, limit: { ID: UntilMs, DurationMs: durationMs, UntilMs }, isForCommand },
        clock.nowMs() + durationMs,
        accessorId,
      );
    }
    this.save();
  }

  /**
   * Re-enables the maintenance that was active before the restart. Call it after all services are registered.
   */
  restore(): void {
    const { clock, maintenance } = this.#ports;
    this.#trustsClockMs = clock.nowMs() + clockSetMs;
    const all = Object.entries(maintenance.read() ?? {});
    for (const [serviceId, saved] of all) this.#put(serviceId, saved, null);
    if (all.length > 0) this.save();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Resolves when the last change is on disk. */
  saved(): Promise<void> {
    return this.#ports.maintenance.saved();
  }

  /**
   * Saves what is in maintenance. Also call it after a service was removed, so that the service's entry is
   * dropped.
   */
  save(): void {
    const rows = this.#ports.state.ownChecks().filter(({ id }) => isMaintenanceId(id));
    const entries = rows.map(({ serviceId, notes: reason, definition: { TimeLimit: limit, Labels } }) => [
      serviceId,
      { reason, ...(limit && { limit }), ...(Labels && { isForCommand: true }) },
    ]);
    this.#ports.maintenance.write(Object.fromEntries(entries));
  }

  #put(
    serviceId: string,
    { reason, limit, isForCommand }: SavedMaintenance[string],
    endMs: number | null,
    accessorId?: string,
  ): void {
    const { state } = this.#ports;
    if (serviceId !== '' && state.service(serviceId) === undefined) return;
    const row = builtInRow(builtInOf(serviceId), 'critical', '');
    const id = row.id + serviceId;
    const timed = limit && {
      definition: { TimeLimit: limit, ...(isForCommand && { Labels: commandLabels }) },
    };
    state.putCheck({ ...row, id, notes: reason || row.notes, serviceId, ...timed }, accessorId);
    if (limit !== undefined) this.#endsMs.set(id, endMs);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isStopped || this.#endsMs.size === 0) return;
    const { clock } = this.#ports;
    this.#timer ??= clock.after(tickMs, () => {
      this.#timer = null;
      if (clock.nowMs() >= this.#nextAskMs) void this.#askServers();
      if ([...this.#endsMs.keys()].map((id) => this.#update(id)).includes(true)) this.save();
      this.#schedule();
    });
  }

  /**
   * Ends a maintenance whose time is over, or corrects its end after the clock was set. Returns whether the
   * check has changed.
   */
  #update(id: string): boolean {
    const { clock, state } = this.#ports;
    const row = state.check(id);
    const limit = row?.definition.TimeLimit;
    if (row === undefined || limit === undefined) {
      this.#endsMs.delete(id);
      return false;
    }
    const [nowMs, wallMs] = [clock.nowMs(), clock.wallMs()];
    if (this.#endsMs.get(id) === null && nowMs < this.#trustsClockMs) return false;
    const endMs = this.#endsMs.get(id) ?? nowMs + Math.min(limit.DurationMs, limit.UntilMs - wallMs);
    this.#endsMs.set(id, endMs);
    const UntilMs = Math.round(wallMs + endMs - nowMs);
    if (endMs <= nowMs) state.removeCheck(id);
    else if (Math.abs(UntilMs - limit.UntilMs) <= toleranceMs) return false;
    else state.putCheck({ ...row, definition: { ...row.definition, TimeLimit: { ...limit, UntilMs } } });
    return true;
  }

  async #askServers(): Promise<void> {
    const { clock, state, askTimeLeft } = this.#ports;
    this.#nextAskMs = Number.POSITIVE_INFINITY;
    try {
      for (const { check, id, leftMs } of (await askTimeLeft?.())?.limits ?? [])
        if (state.check(check)?.definition.TimeLimit?.ID === id)
          this.#endsMs.set(check, clock.nowMs() + leftMs);
      this.#trustsClockMs = 0;
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
    this.#nextAskMs = clock.nowMs() + (clock.nowMs() < this.#trustsClockMs ? 0 : askEveryMs);
  }
}

function builtInOf(serviceId: string) {
  return serviceId === '' ? builtInChecks.nodeMaintenance : builtInChecks.serviceMaintenance;
}
