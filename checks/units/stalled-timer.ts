/**
 * Finds timers that are `active`, but will never start their job again. systemd does not count that as a
 * failure.
 */
import type { Unit } from '../types/systemctl.ts';
import type { HostState } from './observation.ts';
import { isPackaged, timerNamesOf } from './purpose.ts';
import { periodMsOf } from './timer-period.ts';

/** Whether the unit is a repeating timer without a next time. That is normal while its job runs. */
export function lacksNextTime(unit: Unit): boolean {
  return (
    unit.Id.endsWith('.timer') &&
    ['elapsed', 'running'].includes(unit.SubState) &&
    Number.isFinite(periodMsOf([unit]))
  );
}

/**
 * Returns the rest of a sentence about a stalled timer, such as "will not fire, because …". Null for all
 * other units.
 */
export function describeStall(timer: Unit, { units, nowMs, isNamed }: HostState): string | null {
  if (timer.SubState === 'elapsed' && ['bad-setting', 'error'].includes(timer.LoadState))
    return 'will not fire, because its unit file has an error';
  if (!lacksNextTime(timer)) return null;
  const job = units.find((unit) => timerNamesOf(unit).includes(timer.Id));
  if (job?.LoadState !== 'loaded' || job.Job) return null;
  if (job.SubState === 'exited') {
    // Another unit may stop the job before the next run is due, and a package may want only one success in
    // each boot.
    const hasMissedRun = nowMs - Number(job.InactiveExitTimestampMonotonic) / 1_000 > periodMsOf([timer]);
    return hasMissedRun && (isNamed || !isPackaged(timer))
      ? `cannot start ${job.Id} again, because RemainAfterExit=yes keeps that service active`
      : null;
  }
  // A calendar whose last date has passed has ended as planned.
  const countsFromLastRun = timer.TimersMonotonic?.includes('OnUnit');
  return timer.SubState === 'elapsed' && job.ActiveState === 'inactive' && countsFromLastRun
    ? `will not fire, because nothing starts the first run of ${job.Id}. Add OnActiveSec= to the timer`
    : null;
}
