/** Tells a service that was stopped from a service that has ended by itself. systemd records only the times. */
import type { Unit } from '../types/systemctl.ts';

/** The exit code of a program, such as Java or a shell, that ends because it got SIGTERM. */
const exitCodeAfterSigterm = '143';
/** The value of `ExecMainCode` after a signal has ended the process (CLD_KILLED). */
const killedCode = '2';

/** How long the last main process of the service has run, in milliseconds. */
export function lifetimeMsOf(unit: Unit): number {
  return (Number(unit.ExecMainExitTimestampMonotonic) - Number(unit.ExecMainStartTimestampMonotonic)) / 1_000;
}

/** Whether the main process ended while the service was still active, so that no `systemctl stop` has ended it. */
export function hasEndedByItself(unit: Unit): boolean {
  const exitUs = Number(unit.ExecMainExitTimestampMonotonic);
  return exitUs > 0 && exitUs <= Number(unit.ActiveExitTimestampMonotonic);
}

/** Whether a signal has ended the main process. systemd counts SIGTERM, SIGINT, SIGHUP and SIGPIPE as a success. */
export function wasKilled(unit: Unit): boolean {
  return unit.ExecMainCode === killedCode;
}

/**
 * Whether a service is `failed` only because it did not end cleanly after `systemctl stop`. For example, Java then
 * exits with code 143. Such a service left the state `active` before its process ended; in a crash, the order is the
 * reverse.
 */
export function failedWhileStopped(unit: Unit): boolean {
  const leftActiveUs = Number(unit.ActiveExitTimestampMonotonic);
  const wasStopping =
    Number(unit.ExecMainStartTimestampMonotonic) <= leftActiveUs &&
    leftActiveUs < Number(unit.ExecMainExitTimestampMonotonic);
  // systemd also stops a service for its own reasons: the watchdog, a lack of memory, or `RuntimeMaxSec`.
  const isStoppedBySystemd =
    !['exit-code', 'signal', 'timeout'].includes(unit.Result ?? '') || unit.RuntimeMaxUSec !== 'infinity';
  // A service that talks to systemd can begin to stop by itself, for example after a fatal error.
  const canStopItself = unit.NotifyAccess !== 'none' || unit.Type === 'dbus';
  return (
    wasStopping && !isStoppedBySystemd && (!canStopItself || unit.ExecMainStatus === exitCodeAfterSigterm)
  );
}
