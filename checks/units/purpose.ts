/** Decides what a systemd unit is meant to do: keep running, finish a job, or run on demand. */
import { namesIn, type Unit } from '../types/systemctl.ts';
import type { HostState } from './observation.ts';
import { periodMsOf } from './timer-period.ts';

/**
 * Some tasks of the boot lack `Type=oneshot`. A service that exits with 0 within this time counts as such a
 * task.
 */
const taskMsMax = 30_000;
/**
 * The tasks of packages, such as e2scrub_reap and apt-daily-upgrade, may take this long on a healthy host.
 */
const packagedTaskMsMax = 15 * 60_000;
/**
 * A job with at most this period often runs just before a reboot, and its next run soon replaces the lost
 * one.
 */
const frequentJobPeriodMsMax = 15 * 60_000;

export function timerNamesOf(unit: Unit): string[] {
  return namesIn(unit.TriggeredBy).filter((name) => name.endsWith('.timer'));
}

/** Whether the service succeeds by ending. A timer that fires only once may also start a daemon. */
export function isJob(unit: Unit, timers: readonly Unit[]): boolean {
  if (unit.Type === 'oneshot') return true;
  return timers.length > 0 && unit.Restart !== 'always' && Number.isFinite(periodMsOf(timers));
}

/**
 * Services that a generator has written, such as those of init scripts and Quadlet files, count as enabled.
 */
export function isEnabled({ Id, UnitFileState = '' }: Unit): boolean {
  return UnitFileState.startsWith('enabled') || (UnitFileState === 'generated' && Id.endsWith('.service'));
}

/**
 * Whether an active unit asks for this unit, and no active unit conflicts with it, as a second time service
 * would.
 */
export function isWanted(unit: Unit, { isActive }: HostState): boolean {
  const hasActive = (list: string | undefined) => namesIn(list).some(isActive);
  return (
    [unit.WantedBy, unit.RequiredBy, unit.UpheldBy].some(hasActive) &&
    ![unit.Conflicts, unit.ConflictedBy].some(hasActive)
  );
}

/** Whether a socket, timer, path or D-Bus request starts the unit, so that it may end when it is idle. */
export function runsOnDemand(unit: Unit): boolean {
  return Boolean(unit.TriggeredBy || unit.BusName);
}

/**
 * Whether the unit is meant to stay active, and is enabled or started by hand. Other units come and go with
 * logins and devices.
 */
export function shouldStayActive(unit: Unit, host: HostState): boolean {
  if (runsOnDemand(unit) || unit.SubState === 'elapsed') return false;
  if (unit.Type === 'oneshot' && unit.RemainAfterExit !== 'yes') return false;
  if (isEnabled(unit)) return true;
  return isManagedByHand(unit) && !isWanted(unit, host);
}

/** Whether a unit that is not enabled is one that a person starts. */
export function isManagedByHand(unit: Unit): boolean {
  return unit.UnitFileState === 'disabled' || unit.FragmentPath?.startsWith('/etc/') === true;
}

/** Whether a process of the service that lives for `lifetimeMs` is too long-lived for a task of the boot. */
export function isDaemonLifetime(unit: Unit, lifetimeMs: number): boolean {
  const mayBePackagedTask =
    unit.Restart === 'no' && ['simple', 'idle'].includes(unit.Type ?? '') && isPackaged(unit);
  return lifetimeMs >= (mayBePackagedTask ? packagedTaskMsMax : taskMsMax);
}

/** Whether the unit is a running job of a timer, and a reboot at this moment would be a problem. */
export function mustFinish(unit: Unit, { timers, nowMs, isNamed }: HostState): boolean {
  if (timers.length === 0 || !['start-pre', 'start', 'running'].includes(unit.SubState)) return false;
  if (!isJob(unit, timers) || periodMsOf(timers) <= frequentJobPeriodMsMax) return false;
  // The jobs for automatic upgrades reboot the host themselves.
  const runningMs = nowMs - Number(unit.InactiveExitTimestampMonotonic) / 1_000;
  return isNamed || !isPackaged(unit) || runningMs >= packagedTaskMsMax;
}

export function isPackaged({ FragmentPath = '' }: Unit): boolean {
  return /^(?:\/usr)?\/lib\//.test(FragmentPath);
}
