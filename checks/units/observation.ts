/** The inputs and the result of the rules that derive the state of a systemd unit from its properties. */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import type { ItemRecord, ItemState, Observation } from '../items/verdict.ts';
import type { Unit } from '../types/systemctl.ts';

/** This target is reached once in each boot, so its start time in microseconds identifies the boot. */
export const bootTarget = 'sysinit.target';

/** What the rules need to know about the rest of the host. */
export interface HostState {
  /** The monotonic clock, which systemd's timestamps use too. */
  readonly nowMs: number;
  /** A text that differs in each boot: the start time of `bootTarget`. */
  readonly bootId: string;
  /** The timers that start the unit. */
  readonly timers: readonly Unit[];
  /** The units whose properties this run has read. */
  readonly units: readonly Unit[];
  /** Whether the check names the unit. Default: false. */
  readonly isNamed?: boolean;
  /**
   * Set for a check with a pattern, which also warns of slow restarts. For a check that names a unit, that warning
   * would take a running service out of `?passing`.
   */
  readonly memory?: CheckMemory;
  /** Whether another unit is active, or is a target that systemd is about to reach. */
  isActive(name: string): boolean;
}

/** Facts from an earlier run of the check that systemd no longer shows. They are saved as JSON. */
export interface LastSeen {
  readonly bootId: string;
  /** Whether the unit was enabled at some time in that boot. */
  readonly wasEnabled: boolean;
  /**
   * Whether the service has ever run for longer than a task of the boot, so that a quick exit is no success.
   */
  readonly isDaemon: boolean;
  /** Whether a timer's job was running whose interruption would be a problem. */
  readonly mustFinish: boolean;
}

export interface UnitHistory {
  readonly record: ItemRecord | undefined;
  readonly lastSeen: LastSeen | undefined;
}

export interface UnitObservation extends Omit<Observation, 'state'> {
  /** `removed` means that the unit does not run, and that nothing asks for it any more. */
  readonly state: ItemState | 'removed';
}
