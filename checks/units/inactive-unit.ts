/**
 * Finds out why a systemd unit is `inactive`. systemd uses this state alike for a job that has succeeded, a
 * service that a person has stopped, and a service that never started because of a dependency.
 */
import { describe, type Unit } from '../types/systemctl.ts';
import {
  endedWhileStopping,
  failedWhileStopped,
  hasEndedByItself,
  lifetimeMsOf,
  wasKilled,
  wasReset,
} from './exits.ts';
import type { HostState, UnitHistory, UnitObservation } from './observation.ts';
import {
  isDaemonLifetime,
  isEnabled,
  isJob,
  isManagedByHand,
  isPackaged,
  isWanted,
  runsOnDemand,
  shouldStayActive,
} from './purpose.ts';
import { timeSpanMs } from './timer-period.ts';

export function observeInactive(unit: Unit, host: HostState, history: UnitHistory): UnitObservation {
  const { lastSeen } = history;
  const output = describe(unit);
  const hasStarted = Number(unit.InactiveExitTimestampMonotonic) > 0;
  const hasBooted = lastSeen !== undefined && lastSeen.bootId !== host.bootId;

  if (!isEnabled(unit) && !unit.TriggeredBy && !isWanted(unit, host)) {
    if (!hasStarted) return observeUnloaded(unit, host, history);
    const end = observeEnd(unit, host, history);
    return host.isNamed || end.state === 'finished' ? end : { state: 'removed', output };
  }
  if (hasBooted && lastSeen.mustFinish && !hasStarted)
    return {
      state: 'broken',
      output: `${output}; it was still running when it was last seen before the reboot`,
    };
  if (hasMissedTimer(unit, host.timers))
    return {
      state: 'down',
      isExpected: true,
      output: `${output}; its timer has fired, but it did not start`,
    };
  if (wasSkipped(unit))
    return {
      state: wasDaemon(unit, history) ? 'down' : 'undecided',
      output: `${output}; a condition is not met`,
    };
  if (hasStarted) return observeEnd(unit, host, history);

  // Packages enable oneshot services that are meant to run only at the next boot.
  const startsLater =
    unit.LoadState === 'loaded' && (Boolean(unit.TriggeredBy) || (unit.Type === 'oneshot' && !hasBooted));
  if (startsLater || !isEnabled(unit) || !isWanted(unit, host)) return { state: 'undecided', output };
  return {
    state: 'down',
    isExpected: true,
    output: `${output}; it has not started since the boot, although it is enabled`,
  };
}

/**
 * systemd unloads a unit that nothing asks for, with all times. So only a reboot shows that no person has
 * ended it.
 */
function observeUnloaded(unit: Unit, host: HostState, { record, lastSeen }: UnitHistory): UnitObservation {
  const output = describe(unit);
  if (
    !record ||
    record.was === 'stopped' ||
    !lastSeen ||
    lastSeen.wasEnabled ||
    lastSeen.bootId === host.bootId
  )
    return { state: 'removed', output };
  if (shouldStayActive(unit, host))
    return {
      state: 'down',
      output: `${output}; it has not started since the boot, because it is not enabled`,
    };
  // The instances of packaged templates belong to a login or device that may never come back.
  const canRunAgain = isManagedByHand(unit) || (unit.Type === 'oneshot' && !unit.Id.includes('@'));
  return { state: record.was === 'broken' && canRunAgain ? 'undecided' : 'removed', output };
}

/** Finds out how the last run of a unit in this boot has ended. */
function observeEnd(unit: Unit, host: HostState, { lastSeen }: UnitHistory): UnitObservation {
  const output = describe(unit);
  const stopped = { state: 'stopped', output, runId: host.bootId } as const;
  const isService = unit.Id.endsWith('.service');
  const failed = { state: 'down', isExpected: host.timers.length > 0 || isEnabled(unit) } as const;
  if (unit.Result !== 'success') {
    if (!isService || unit.Result === 'exec-condition' || failedWhileStopped(unit)) return stopped;
    // A failed service becomes inactive when its restart is cancelled, for example because a dependency
    // fails.
    return { ...failed, output: `${output}; it has failed, and was not started again` };
  }
  if (wasReset(unit)) {
    if (endedWhileStopping(unit) || !isService) return stopped;
    return { ...failed, output: `${output}; it has failed, and the failure was reset` };
  }
  const isJobUnit = isJob(unit, host.timers);
  // A job of `Type=forking` or `Type=notify` may leave the state `active` before its end, or never enter it.
  const isFinished =
    unit.Type === 'oneshot' ||
    (isJobUnit && !wasKilled(unit) && !['simple', 'exec'].includes(unit.Type ?? ''));
  const isIdle = !isJobUnit && runsOnDemand(unit) && (Boolean(unit.TriggeredBy) || !wasKilled(unit));
  if (isFinished || isIdle) return { state: 'finished', output };
  // With these settings, the end of the process alone does not make a service inactive.
  if (
    !hasEndedByItself(unit) ||
    unit.RemainAfterExit === 'yes' ||
    ['always', 'on-success'].includes(unit.Restart ?? '')
  )
    return stopped;

  if (wasKilled(unit)) {
    const isExpected = isJobUnit || isEnabled(unit);
    return {
      state: 'down',
      isExpected,
      output: `${output}; signal ${unit.ExecMainStatus} from outside systemd has ended it`,
    };
  }
  if (isJobUnit || !(lastSeen?.isDaemon || isDaemonLifetime(unit, lifetimeMsOf(unit))))
    return { state: 'finished', output };
  const advice = 'If it is meant to exit, set Type=oneshot and run "systemctl daemon-reload"';
  return {
    state: 'down',
    output: `${output}; it has exited, and nobody stopped it through systemd. ${advice}`,
  };
}

/**
 * Whether the service was running and meant to go on. Packages have tasks that a condition allows only in
 * some boots.
 */
function wasDaemon(unit: Unit, { record, lastSeen }: UnitHistory): boolean {
  if (lastSeen?.isDaemon) return true;
  return record?.was === 'working' && unit.RemainAfterExit === 'no' && !isPackaged(unit);
}

/** `ConditionResult` is also `no` if systemd has never tested the conditions. */
function wasSkipped(unit: Unit): boolean {
  return (
    unit.Result === 'exec-condition' ||
    (unit.ConditionResult === 'no' && Number(unit.ConditionTimestampMonotonic) > 0)
  );
}

/**
 * Whether a timer has fired and systemd has not even tested the conditions of the job, as when a dependency
 * fails.
 */
function hasMissedTimer(unit: Unit, timers: readonly Unit[]): boolean {
  const lastSignUs = Math.max(
    Number(unit.ConditionTimestampMonotonic),
    Number(unit.InactiveEnterTimestampMonotonic),
  );
  return timers.some((timer) => timeSpanMs(timer.LastTriggerUSecMonotonic) * 1_000 > lastSignUs);
}
