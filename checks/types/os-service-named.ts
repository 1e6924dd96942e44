/**
 * Checks that one systemd unit works, unless a person has stopped it a moment ago.
 * When systemctl gives no clear state, the result is a warning. For a pattern such as `*`, see
 * `os-service-pattern.ts`.
 */

import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { withLongStop } from '../items/long-stop.ts';
import type { Observation } from '../items/verdict.ts';
import { truncateOutput } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { ResultStatus } from '../status-machine.ts';
import { withAdvice } from '../units/advice.ts';
import { bootTarget, type HostState, type UnitHistory, type UnitObservation } from '../units/observation.ts';
import { isJob, runsOnDemand, timerNamesOf } from '../units/purpose.ts';
import { showWithRelated } from '../units/read-units.ts';
import { describeStall } from '../units/stalled-timer.ts';
import { TrackedUnit } from '../units/tracked-unit.ts';
import { UnitMemory } from '../units/unit-memory.ts';
import type { CheckType, RunContext } from './check-type.ts';
import { restartsInLoopMin } from './restart-history.ts';
import { namesIn, restartsOf, type ShownUnit, show, type Unit, waitsForRestart } from './systemctl.ts';

/** States of units that do not run or do not exist. */
const criticalStates = new Set(['inactive', 'failed', 'deactivating', 'maintenance']);
const passingStates = new Set(['active', 'reloading', 'refreshing']);

export function osServiceNamedCheck(
  sandbox: Sandbox,
  clock: Pick<Clock, 'nowMs'>,
): CheckType<SpecOf<'os_service'>> {
  const trackedOf = new WeakMap<SpecOf<'os_service'>, Map<string, TrackedUnit>>();
  let bootId: string | undefined;
  return {
    async run(spec, context) {
      const memory = new UnitMemory(context);
      const judge = (observation: Observation) => {
        const output = truncateOutput(`Service ${spec.unit}: ${observation.output}`, context.outputBytesMax);
        return memory.records.judge(spec.unit, { ...observation, output, isExpected: true });
      };
      const read = await readUnits(
        bootId === undefined ? [spec.unit, bootTarget] : [spec.unit],
        sandbox,
        context,
      );
      if (typeof read === 'string') return judge({ state: 'unmeasurable', output: read });

      const { unit, parts, units } = read;
      bootId ??= units.find(({ Id }) => Id === bootTarget)?.InactiveExitTimestampMonotonic ?? '';
      const before = trackedOf.get(spec);
      const tracked = new Map(
        [unit, ...parts].map(({ Id }) => [Id, before?.get(Id) ?? new TrackedUnit(true)]),
      );
      trackedOf.set(spec, tracked);
      memory.keepOnly([spec.unit]);
      const timers = units.filter(({ Id }) => timerNamesOf(unit).includes(Id));
      const host = { nowMs: clock.nowMs(), bootId, timers, units, isNamed: true, isActive: () => false };
      const history = memory.of(spec.unit);
      const own = asExpected(tracked.get(unit.Id)!.observe(unit, host, history), unit, host, history);
      memory.remember(spec.unit, unit, own, host);

      const stopped = stoppedUnitsOf(
        unit,
        host,
        memory.records.get(spec.unit)?.was === 'stopped' || own.state === 'stopped',
      );
      const down = parts.flatMap((part) => {
        const { state, output } = tracked
          .get(part.Id)!
          .observe(part, { ...host, timers: [] }, memory.of(part.Id));
        const isExcused = !context.belongsToService && (state === 'stopped' || part.Job !== '');
        if (state === 'stopped' && isMissingPart(part, unit)) stopped.push(part);
        return state === 'broken' || (isMissingPart(part, unit) && !isExcused)
          ? [`${part.Id} is ${output}`]
          : [];
      });
      if (down.length > 0) return judge({ state: 'broken', output: `${own.output}, but ${down.join('; ')}` });
      const result = withAdvice(judge(own), unit, host);
      const stalls = timers.map((timer) => describeStall(timer, host));
      // This is not recorded as a failure of the job, so that a repair of the timer ends the problem at once.
      if (result.status === 'passing' && stalls.length > 0 && !stalls.includes(null))
        return { status: 'critical', output: `${result.output}; ${timers[0]!.Id} ${stalls[0]}` };
      const status = statusWithoutProblem(unit, host, context);
      const current =
        result.status === 'passing' || status === 'critical' ? { status, output: result.output } : result;
      const others = stopped.flatMap(({ Id }) => (Id === unit.Id ? [] : `; ${Id} was stopped`)).join('');
      const stoppedAtMs =
        stopped.length === 0
          ? null
          : Math.min(
              ...stopped.map((each) => Number(each.InactiveEnterTimestampMonotonic) / 1_000 || host.nowMs),
            );
      return withLongStop(
        { ...current, output: current.output + others },
        stoppedAtMs,
        host.nowMs,
        memory.entries,
      );
    },
  };
}

/** Returns the units whose stop keeps this unit from running: its timers and sockets, or else the unit itself. */
function stoppedUnitsOf(unit: ShownUnit, { units }: HostState, wasStopped: boolean): Unit[] {
  const isIdle = ({ ActiveState, Job }: Unit) => ActiveState === 'inactive' && Job === '';
  if (!isIdle(unit)) return [];
  const triggers = units.filter(({ Id }) => namesIn(unit.TriggeredBy).includes(Id));
  if (triggers.length > 0) return triggers.every(isIdle) ? triggers : [];
  return wasStopped ? [unit] : [];
}

/** Adjusts an observation for a unit that must work even if it is not enabled and has never run. */
function asExpected(
  seen: UnitObservation,
  unit: ShownUnit,
  host: HostState,
  { lastSeen }: UnitHistory,
): Observation {
  const { state, output } = seen;
  const broken = { state: 'broken', output } as const;
  // A device or mount that has disappeared looks like one that was stopped.
  if (
    unit.ActiveState === 'inactive' &&
    unit.Job === '' &&
    !unit.TriggeredBy &&
    /\.(?:device|mount)$/.test(unit.Id)
  )
    return broken;
  if (state === 'removed') {
    if (lastSeen?.bootId !== host.bootId || unit.LoadState === 'not-found') return broken;
    // systemd unloads a unit that is not enabled as soon as the unit ends, whether by a stop, by SIGTERM or
    // by an exit with 0.
    const isUnexplained = unit.LoadState === 'loaded' && !lastSeen.wasEnabled && !isJob(unit, host.timers);
    return isUnexplained
      ? {
          state: 'unmeasurable',
          output: `${output}; systemd does not show whether somebody stopped it, because it is not enabled`,
        }
      : { state: 'stopped', output, runId: host.bootId };
  }
  if (unit.ActiveState !== 'inactive' || unit.Job !== '') {
    const isCrashing =
      state !== 'broken' && unit.ActiveState === 'activating' && statusOf(unit) === 'critical';
    return isCrashing && !isScheduled(unit, host) ? broken : { ...seen, state };
  }
  if (state === 'stopped') return { ...seen, state, output: `${output}; it was stopped through systemd` };
  const triggers = host.units.filter(({ Id }) => namesIn(unit.TriggeredBy).includes(Id));
  const failed = triggers.find(({ ActiveState }) => ActiveState === 'failed');
  if (failed) return { state: 'broken', output: `${output}; ${failed.Id} has failed` };
  // A trigger that has started and has not failed is active, or a person has stopped it.
  const mayBeInactive =
    state === 'finished'
      ? isJob(unit, host.timers) || runsOnDemand(unit)
      : state === 'undecided' &&
        triggers.some((each) => each.Job !== '' || Number(each.InactiveExitTimestampMonotonic) > 0);
  return mayBeInactive ? { state, output } : broken;
}

/** Returns the status of a unit that has not failed, but may be starting, stopped or idle. */
function statusWithoutProblem(
  unit: ShownUnit,
  host: HostState,
  { belongsToService }: RunContext,
): ResultStatus {
  const status = isScheduled(unit, host) ? 'passing' : statusOf(unit);
  // As in Consul, an instance that does not run must leave service discovery, even if a person has stopped
  // it.
  if (status !== 'critical' || belongsToService) return status;
  return unit.ActiveState === 'inactive' && unit.Job !== '' ? 'warning' : 'passing';
}

function isScheduled(unit: ShownUnit, { timers }: HostState): boolean {
  return isJob(unit, timers) && timers.some(({ ActiveState }) => ActiveState === 'active');
}

/** Reads units, and the parts and triggers of the first one. Returns an error text if systemctl fails. */
async function readUnits(names: readonly string[], sandbox: Sandbox, context: RunContext) {
  const read = (each: readonly string[]) => showWithRelated(each, (next) => show(next, sandbox, context));
  const shown = await read(names);
  if (typeof shown === 'string') return shown;
  const unit = shown[0]!;
  const partNames = partNamesOf(unit);
  const triggerNames = unit.ActiveState === 'inactive' ? namesIn(unit.TriggeredBy) : [];
  const more = await read([...partNames, ...triggerNames.filter((name) => !name.endsWith('.timer'))]);
  if (typeof more === 'string') return more;
  return { unit, parts: more.slice(0, partNames.length), units: [...shown, ...more] };
}

/**
 * Returns the systemd units that run the processes for a unit that has no process of its own. These are the
 * instances of the unit, and the units that it starts and that declare `PartOf=` it. They must be checked
 * too, because the outer unit stays active when they fail. For example, Debian 12 runs `postfix` as
 * `postfix@-`.
 */
function partNamesOf(unit: ShownUnit): string[] {
  const hasNoProcess = unit.SubState === 'exited' || unit.Id.endsWith('.target');
  if (unit.ActiveState !== 'active' || !hasNoProcess) return [];
  const instancePrefix = unit.Id.replace(/\.\w+$/, '@');
  const wanted = namesIn(unit.Wants);
  return namesIn(unit.ConsistsOf).filter((name) => name.startsWith(instancePrefix) || wanted.includes(name));
}

function isMissingPart(part: ShownUnit, whole: ShownUnit): boolean {
  if (part.ActiveState !== 'inactive') return statusOf(part) === 'critical';
  return namesIn(whole.Wants).includes(part.Id) && part.Type !== 'oneshot' && part.ConditionResult === 'yes';
}

function statusOf(unit: ShownUnit): ResultStatus {
  if (passingStates.has(unit.ActiveState)) return 'passing';
  if (criticalStates.has(unit.ActiveState)) return 'critical';
  if (waitsForRestart(unit)) return unit.Result === 'success' ? 'warning' : 'critical';
  // The unit is starting. Judge it by its number of restarts, because systemd resets `Result` on each start
  // attempt.
  return restartsOf(unit) >= restartsInLoopMin ? 'critical' : 'warning';
}
