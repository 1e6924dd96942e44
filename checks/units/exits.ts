/**
 * Tells a service that was stopped from a service that has ended by itself. systemd records only the times.
 */
import { namesIn, type Unit } from '../types/systemctl.ts';

/** The exit code of a program, such as Java or a shell, that ends because it got SIGTERM. */
const exitCodeAfterSigterm = '143';
/** The value of `ExecMainCode` after a signal has ended the process (CLD_KILLED). */
const killedCode = '2';

/** How long the last main process of the service has run, in milliseconds. */
export function lifetimeMsOf(unit: Unit): number {
  return (Number(unit.ExecMainExitTimestampMonotonic) - Number(unit.ExecMainStartTimestampMonotonic)) / 1_000;
}

/**
 * Whether the main process ended while the service was still active, so that no `systemctl stop` has ended
 * it.
 */
export function hasEndedByItself(unit: Unit): boolean {
  const exitUs = Number(unit.ExecMainExitTimestampMonotonic);
  return exitUs > 0 && exitUs <= Number(unit.ActiveExitTimestampMonotonic);
}

/**
 * Whether a signal has ended the main process. systemd counts SIGTERM, SIGINT, SIGHUP and SIGPIPE as a
 * success.
 */
export function wasKilled(unit: Unit): boolean {
  return unit.ExecMainCode === killedCode;
}

/**
 * Whether a service is `failed` only because it did not end cleanly after `systemctl stop`. For example, Java
 * then exits with code 143. Such a service left the state `active` before its process ended; in a crash, the
 * order is the reverse.
 */
export function failedWhileStopped(unit: Unit): boolean {
  // systemd also stops a service for its own reasons: the watchdog, a lack of memory, or `RuntimeMaxSec`.
  const isStoppedBySystemd =
    !['exit-code', 'signal', 'timeout'].includes(unit.Result ?? '') || unit.RuntimeMaxUSec !== 'infinity';
  // A service that talks to systemd can begin to stop by itself, for example after a fatal error.
  const canStopItself = unit.NotifyAccess !== 'none' || unit.Type === 'dbus';
  return (
    endedWhileStopping(unit) &&
    !isStoppedBySystemd &&
    (!canStopItself || unit.ExecMainStatus === exitCodeAfterSigterm)
  );
}

/** Whether the service left the state `active` during the life of its last main process. */
export function endedWhileStopping(unit: Unit): boolean {
  const leftActiveUs = Number(unit.ActiveExitTimestampMonotonic);
  return (
    Number(unit.ExecMainStartTimestampMonotonic) <= leftActiveUs &&
    leftActiveUs < Number(unit.ExecMainExitTimestampMonotonic)
  );
}

/**
 * Whether an inactive unit was `failed` until `systemctl reset-failed`, which changes the state once more
 * after the end.
 */
export function wasReset(unit: Unit): boolean {
  return Number(unit.StateChangeTimestampMonotonic) > Number(unit.InactiveEnterTimestampMonotonic);
}

/**
 * Returns the unit among `others` that has ended without a stop, so that systemd has stopped `unit` because
 * of `BindsTo=`.
 */
export function lostDependencyOf(unit: Unit, others: readonly Unit[]): Unit | undefined {
  const names = namesIn(unit.BindsTo);
  const startedUs = Number(unit.InactiveExitTimestampMonotonic);
  return others.find((other) => {
    if (!names.includes(other.Id)) return false;
    const hasFailed = other.ActiveState === 'failed' && !failedWhileStopped(other);
    // systemd has unloaded the unit, with all times.
    if (startedUs === 0) return hasFailed;
    const lostUs = Number(other.ActiveExitTimestampMonotonic);
    const hasEndedFirst = startedUs < lostUs && lostUs <= Number(unit.ActiveExitTimestampMonotonic);
    // Without `After=`, a person's stop reaches both units in any order.
    const wasStopped =
      endedWhileStopping(other) || other.RemainAfterExit === 'yes' || /\.(?:target|socket)$/.test(other.Id);
    return hasEndedFirst && (hasFailed || !wasStopped);
  });
}
