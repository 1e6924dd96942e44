/**
 * Finds out why a systemd unit is `inactive`. systemd uses this state alike for a job that has succeeded, a service that
 * a person has stopped, and a service that never started because of a dependency.
 */
import { describe, type Unit } from '../types/systemctl.ts';
import { hasEndedByItself, lifetimeMsOf, wasKilled } from './exits.ts';
import type { HostState, UnitHistory, UnitObservation } from './observation.ts';
import { isEnabled, isJob, isWanted, runsOnDemand, shouldStayActive } from './purpose.ts';
import { timeSpanMs } from './timer-period.ts';

/** A service that exits with 0 within this time is a task of the boot without `Type=oneshot`, such as e2scrub_reap. */
const bootTaskMsMax = 30_000;

export function observeInactive(unit: Unit, host: HostState, history: UnitHistory): UnitObservation {
  const { record, lastSeen } = history;
  const output = describe(unit);
  const hasStarted = Number(unit.InactiveExitTimestampMonotonic) > 0;
  const hasBooted = lastSeen !== undefined && lastSeen.bootId !== host.bootId;
  const notStarted = `${output}; it has not started since the boot`;

  if (!isEnabled(unit) && !unit.TriggeredBy && !isWanted(unit, host)) {
    // systemd unloads such a unit when it stops, with all times. So only a reboot shows that no person has stopped it.
    const wasStartedByHand = record !== undefined && record.was !== 'stopped' && !lastSeen?.wasEnabled;
    const isLost = wasStartedByHand && hasBooted && !hasStarted && shouldStayActive(unit, host);
    const hasSucceeded = hasStarted && observeEnd(unit, host, history).state === 'finished';
    if (!isLost) return { state: hasSucceeded ? 'finished' : 'removed', output };
    return { state: 'down', output: `${notStarted}, because it is not enabled` };
  }
  if (hasMissedTimer(unit, host.timers))
    return {
      state: 'down',
      isExpected: true,
      output: `${output}; its timer has fired, but it did not start`,
    };
  if (wasSkipped(unit)) return { state: 'undecided', output: `${output}; a condition is not met` };
  if (hasStarted) return observeEnd(unit, host, history);

  // Packages enable oneshot services that are meant to run only at the next boot.
  const startsLater =
    unit.LoadState === 'loaded' && (Boolean(unit.TriggeredBy) || (unit.Type === 'oneshot' && !hasBooted));
  if (startsLater || !isEnabled(unit) || !isWanted(unit, host)) return { state: 'undecided', output };
  return { state: 'down', isExpected: true, output: `${notStarted}, although it is enabled` };
}

/** Finds out how the last run of a unit in this boot has ended. */
function observeEnd(unit: Unit, host: HostState, { lastSeen }: UnitHistory): UnitObservation {
  const output = describe(unit);
  const stopped = { state: 'stopped', output, runId: host.bootId } as const;
  // After a failure, only a stop or `systemctl reset-failed` makes a unit inactive.
  const wasReset = lastSeen?.failedStart === unit.InactiveExitTimestampMonotonic;
  if (unit.Result !== 'success' || wasReset) return stopped;
  const isJobUnit = isJob(unit, host.timers);
  // A job of `Type=forking` or `Type=notify` may leave the state `active` before its end, or never enter it.
  const isFinished =
    unit.Type === 'oneshot' ||
    (isJobUnit && !wasKilled(unit) && !['simple', 'exec'].includes(unit.Type ?? ''));
  const isIdle = !isJobUnit && runsOnDemand(unit) && (Boolean(unit.TriggeredBy) || !wasKilled(unit));
  if (isFinished || isIdle) return { state: 'finished', output };
  if (!hasEndedByItself(unit) || ['always', 'on-success'].includes(unit.Restart ?? '')) return stopped;

  if (wasKilled(unit)) {
    const isExpected = isJobUnit || isEnabled(unit);
    return {
      state: 'down',
      isExpected,
      output: `${output}; signal ${unit.ExecMainStatus} from outside systemd has ended it`,
    };
  }
  if (isJobUnit || lifetimeMsOf(unit) < bootTaskMsMax) return { state: 'finished', output };
  return { state: 'down', output: `${output}; it has exited, and nobody stopped it through systemd` };
}

/** `ConditionResult` is also `no` if systemd has never tested the conditions. */
function wasSkipped(unit: Unit): boolean {
  return (
    unit.Result === 'exec-condition' ||
    (unit.ConditionResult === 'no' && Number(unit.ConditionTimestampMonotonic) > 0)
  );
}

/** Whether a timer has fired and systemd has not even tested the conditions of the job, as when a dependency fails. */
function hasMissedTimer(unit: Unit, timers: readonly Unit[]): boolean {
  const lastSignUs = Math.max(
    Number(unit.ConditionTimestampMonotonic),
    Number(unit.InactiveEnterTimestampMonotonic),
  );
  return timers.some((timer) => timeSpanMs(timer.LastTriggerUSecMonotonic) * 1_000 > lastSignUs);
}
