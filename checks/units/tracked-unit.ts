/** Derives the state of one systemd unit from its properties, and holds the rules that depend on time. */
import { durationText } from '../../proto/time/duration.ts';
import { lifetimeInLoopMsMax } from '../types/restart-history.ts';
import { describe, type Unit, waitsForRestart } from '../types/systemctl.ts';
import { Crashes } from './crashes.ts';
import { failedWhileStopped, lostDependencyOf } from './exits.ts';
import { observeInactive } from './inactive-unit.ts';
import type { HostState, UnitHistory, UnitObservation } from './observation.ts';
import { isEnabled, isJob, isWanted, shouldStayActive } from './purpose.ts';
import { describeStall } from './stalled-timer.ts';
import { periodMsOf } from './timer-period.ts';

/**
 * How long a unit may be down before that counts. For example, a package enables its service before it starts
 * it.
 */
const downMsMax = 20_000;
/** How long an enabled service may take to start or stop, including the wait for other units. */
const changeMsMax = 15 * 60_000;
/**
 * How long a service must run after a failure to count as a success. systemd calls most services active at
 * once.
 */
const successfulRunMsMin = 10_000;
/** A job counts as hung after this number of periods of its timer, but within the limits below. */
const jobPeriodsMax = 3;
const hungAfterMsMin = 60_000;
const hungAfterMsMax = 7 * 86_400_000;

export class TrackedUnit {
  #crashes: Crashes | null = null;
  #downSinceMs: number | null;
  #changingSinceMs: number | null = null;

  /**
   * `isFirstRun` means that the check has just begun, so that a unit that is down may have been down for
   * long.
   */
  constructor(isFirstRun: boolean) {
    this.#downSinceMs = isFirstRun ? Number.NEGATIVE_INFINITY : null;
  }

  /** Whether the next observation can differ even if the list of units shows the same state. */
  get mayChangeUnseen(): boolean {
    return this.#crashes !== null || this.#downSinceMs !== null || this.#changingSinceMs !== null;
  }

  /** Returns the state of the unit. The output does not have the name of the unit. */
  observe(unit: Unit, host: HostState, history: UnitHistory): UnitObservation {
    const { nowMs } = host;
    const isChanging =
      unit.ActiveState.endsWith('activating') || (unit.ActiveState === 'inactive' && Boolean(unit.Job));
    // A service that exits on purpose may be waiting for its restart in every run of the check.
    this.#changingSinceMs = isChanging && !waitsForRestart(unit) ? (this.#changingSinceMs ?? nowMs) : null;
    this.#crashes = mayRestart(unit) ? (this.#crashes ?? new Crashes(unit, nowMs)) : null;
    const observation =
      isChanging || !hasEnded(unit)
        ? this.#observeStarted(unit, host, history)
        : observeEnded(unit, host, history);
    this.#downSinceMs = observation.state === 'down' ? (this.#downSinceMs ?? nowMs) : null;
    const isTooEarly = this.#downSinceMs !== null && nowMs - this.#downSinceMs < downMsMax;
    return isTooEarly ? { state: 'undecided', output: observation.output } : observation;
  }

  #observeStarted(unit: Unit, host: HostState, history: UnitHistory): UnitObservation {
    const output = describe(unit);
    const stall = describeStall(unit, host);
    if (stall !== null) return { state: 'down', isExpected: true, output: `${output}; it ${stall}` };
    const crashes = this.#crashes?.update(unit, host);
    if (crashes === 'loop')
      return { state: 'broken', output: `${output}; it keeps restarting`, findings: ['crash loop'] };
    if (crashes === 'not-back')
      return { state: 'broken', output: `${output}; it has not come back after a crash` };
    const changingMs = host.nowMs - (this.#changingSinceMs ?? host.nowMs);
    if (isJob(unit, host.timers) && unit.SubState !== 'exited')
      return observeRunningJob(unit, host, history, changingMs);
    if (changingMs >= changeMsMax && isEnabled(unit))
      return {
        state: 'broken',
        output: `${output}; it has been starting or stopping for more than ${durationText(changeMsMax, 'exact')}`,
      };
    const isChanging = this.#changingSinceMs !== null || waitsForRestart(unit);
    if (isChanging || crashes === 'possible-loop' || mayFailAgain(unit, host, history))
      return { state: 'undecided', output };
    const slowLoop = this.#crashes?.slowLoop;
    if (slowLoop)
      return {
        state: 'broken',
        severity: 'warning',
        output: `${output}; it was ${slowLoop}`,
        findings: ['slow loop'],
      };
    return { state: shouldStayActive(unit, host) ? 'working' : 'finished', output };
  }
}

function hasEnded({ ActiveState }: Unit): boolean {
  return ActiveState === 'inactive' || ActiveState === 'failed';
}

/** Whether the unit is a service that has a process, or is about to get one. */
function mayRestart(unit: Unit): boolean {
  return (
    unit.Id.endsWith('.service') && unit.SubState !== 'exited' && (!hasEnded(unit) || Boolean(unit.UpheldBy))
  );
}

function observeEnded(unit: Unit, host: HostState, history: UnitHistory): UnitObservation {
  const output = describe(unit);
  // systemd keeps showing the old state `failed` of a unit that was deleted or masked.
  if (['not-found', 'masked'].includes(unit.LoadState)) return { state: 'removed', output };
  const lost = unit.BindsTo ? lostDependencyOf(unit, host.units) : undefined;
  if (lost && isMissed(unit, host, history))
    return {
      state: 'broken',
      output: `${output}; it is bound to ${lost.Id}, which has failed or disappeared`,
    };
  if (unit.ActiveState === 'inactive') return observeInactive(unit, host, history);
  if (!failedWhileStopped(unit)) return { state: 'broken', output };
  return { state: 'stopped', output: `${output}, after it was told to stop`, runId: host.bootId };
}

/**
 * Whether a unit that has ended should still run. Many units, such as ifup@eth1, are meant to end with their
 * device.
 */
function isMissed(unit: Unit, host: HostState, { record, lastSeen }: UnitHistory): boolean {
  if (record?.was === 'stopped') return false;
  if (host.isNamed) return true;
  const isAskedFor = isEnabled(unit) ? isWanted(unit, host) : record !== undefined && !lastSeen?.wasEnabled;
  return isAskedFor && shouldStayActive(unit, host);
}

/**
 * A job that hangs keeps its timer from firing again. `waitingMs` counts for a job that still waits for other
 * units.
 */
function observeRunningJob(
  unit: Unit,
  { nowMs, timers }: HostState,
  { record }: UnitHistory,
  waitingMs: number,
): UnitObservation {
  const output = describe(unit);
  const runningMs = hasEnded(unit) ? waitingMs : nowMs - Number(unit.InactiveExitTimestampMonotonic) / 1_000;
  const limitMs = Math.min(
    hungAfterMsMax,
    Math.max(hungAfterMsMin, Math.round(jobPeriodsMax * periodMsOf(timers))),
  );
  if (timers.length === 0 || runningMs < limitMs) return { state: 'undecided', output };
  return {
    state: 'broken',
    // A job that has failed and now hangs has not become better.
    severity: record?.was === 'broken' ? record.status : 'warning',
    output: `${output}; it has not finished within ${durationText(limitMs, 'exact')}, and its timer cannot start it again`,
    findings: ['hung'],
  };
}

/** Whether a service that has failed is running again, but not yet for long enough to count as a success. */
function mayFailAgain(unit: Unit, { nowMs }: HostState, { record }: UnitHistory): boolean {
  const startedMs = Number(unit.ExecMainStartTimestampMonotonic) / 1_000;
  if (record?.was !== 'broken' || !mayRestart(unit) || !startedMs) return false;
  // A reboot and `systemctl restart` reset the restart counter, but need not end a crash loop. A record
  // without a finding, which an older agent has saved, may be that of a loop too.
  const mayStillLoop = record.finding === undefined || record.finding === 'crash loop';
  return nowMs - startedMs < (mayStillLoop ? lifetimeInLoopMsMax : successfulRunMsMin);
}
