/** Decides what a systemd unit is meant to do: keep running, finish a job, or run on demand. */
import { namesIn, type Unit } from '../types/systemctl.ts';
import type { HostState } from './observation.ts';
import { periodMsOf } from './timer-period.ts';

export function timerNamesOf(unit: Unit): string[] {
  return namesIn(unit.TriggeredBy).filter((name) => name.endsWith('.timer'));
}

/** Whether the service succeeds by ending. A timer that fires only once may also start a daemon. */
export function isJob(unit: Unit, timers: readonly Unit[]): boolean {
  if (unit.Type === 'oneshot') return true;
  return timers.length > 0 && unit.Restart !== 'always' && Number.isFinite(periodMsOf(timers));
}

/** Services that a generator has written, such as those of init scripts and Quadlet files, count as enabled. */
export function isEnabled({ Id, UnitFileState = '' }: Unit): boolean {
  return UnitFileState.startsWith('enabled') || (UnitFileState === 'generated' && Id.endsWith('.service'));
}

/** Whether an active unit asks for this unit, and no active unit conflicts with it, as a second time service would. */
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

/** Whether the unit is meant to stay active, and is enabled or started by hand. Other units come and go with logins and devices. */
export function shouldStayActive(unit: Unit, host: HostState): boolean {
  if (runsOnDemand(unit) || unit.SubState === 'elapsed') return false;
  if (unit.Type === 'oneshot' && unit.RemainAfterExit !== 'yes') return false;
  if (isEnabled(unit)) return true;
  const isWrittenByAdmin = unit.FragmentPath?.startsWith('/etc/') === true;
  return (unit.UnitFileState === 'disabled' || isWrittenByAdmin) && !isWanted(unit, host);
}
