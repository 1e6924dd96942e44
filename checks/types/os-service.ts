/**
 * Checks that a systemd unit is active and does not keep restarting, or that the job of a timer succeeds.
 * When systemctl gives no clear state, the result is a warning. For a pattern such as `*`, see `os-service-pattern.ts`.
 */
import type { HostFacts } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { Observation } from '../items/verdict.ts';
import { truncateOutput } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { ResultStatus } from '../status-machine.ts';
import { isJob } from '../units/purpose.ts';
import { showWithTimers } from '../units/read-units.ts';
import { UnitMemory } from '../units/unit-memory.ts';
import { WatchedUnit } from '../units/watched-unit.ts';
import type { CheckType, RunContext } from './check-type.ts';
import { osServicePatternCheck } from './os-service-pattern.ts';
import { restartsInLoopMin } from './restart-history.ts';
import { namesIn, restartsOf, type ShownUnit, show, waitsForRestart } from './systemctl.ts';

/** States of units that do not run or do not exist. */
const criticalStates = new Set(['inactive', 'failed', 'deactivating', 'maintenance']);
const passingStates = new Set(['active', 'reloading', 'refreshing']);

export function osServiceCheck(
  sandbox: Sandbox,
  clock: Pick<Clock, 'nowMs'>,
  facts: Pick<HostFacts, 'file' | 'mounts'>,
): CheckType<SpecOf<'os_service'>> {
  const watchedOf = new WeakMap<SpecOf<'os_service'>, Map<string, WatchedUnit>>();
  const patternCheck = osServicePatternCheck(sandbox, clock, facts);
  return {
    async run(spec, context) {
      if (spec.pattern !== undefined) return patternCheck.run(spec.pattern, context);
      const memory = new UnitMemory(context);
      const judge = (observation: Observation) => {
        const output = truncateOutput(`Service ${spec.unit}: ${observation.output}`, context.outputBytesMax);
        return memory.records.judge(spec.unit, { ...observation, output, isExpected: true });
      };
      const units = await readUnits(spec.unit, sandbox, context);
      if (typeof units === 'string') return judge({ state: 'unmeasurable', output: units });

      const { unit, parts, timers } = units;
      const before = watchedOf.get(spec);
      const watched = new Map(
        [unit, ...parts].map(({ Id }) => [Id, before?.get(Id) ?? new WatchedUnit(true)]),
      );
      watchedOf.set(spec, watched);
      memory.keepOnly([spec.unit]);
      const host = { nowMs: clock.nowMs(), bootId: '', timers, isActive: () => false };
      const own = watched.get(unit.Id)!.observe(unit, host, memory.of(spec.unit));
      memory.remember(spec.unit, unit, own, host.bootId);

      const down = parts.flatMap((part) => {
        const { state, output } = watched
          .get(part.Id)!
          .observe(part, { ...host, timers: [] }, memory.of(part.Id));
        return state === 'broken' || isMissingPart(part, unit) ? [`${part.Id} is ${output}`] : [];
      });
      if (down.length > 0) return judge({ state: 'broken', output: `${own.output}, but ${down.join('; ')}` });
      const isScheduled = isJob(unit, timers) && timers.some(({ ActiveState }) => ActiveState === 'active');
      const status = isScheduled ? 'passing' : statusOf(unit);
      // As in Consul, a service that does not run must leave service discovery, even if a person has stopped it.
      if (own.state === 'removed' || (status === 'critical' && own.state !== 'broken'))
        return judge({ state: 'broken', output: own.output });
      const result = judge({ ...own, state: own.state });
      return result.status === 'passing' ? { status, output: result.output } : result;
    },
  };
}

/** Reads a unit, its parts and the timers that start it. Returns an error text if systemctl fails. */
async function readUnits(name: string, sandbox: Sandbox, context: RunContext) {
  const shown = await showWithTimers([name], sandbox, context);
  if (typeof shown === 'string') return shown;
  const unit = shown[0]!;
  const parts = await partsOf(unit, sandbox, context);
  return typeof parts === 'string' ? parts : { unit, parts, timers: shown.slice(1) };
}

/**
 * Returns the systemd units that run the processes for a unit that has no process of its own. These are the instances
 * of the unit, and the units that it starts and that declare `PartOf=` it. They must be checked too, because the outer
 * unit stays active when they fail. For example, Debian 12 runs `postfix` as `postfix@-`.
 */
async function partsOf(
  unit: ShownUnit,
  sandbox: Sandbox,
  context: RunContext,
): Promise<ShownUnit[] | string> {
  const hasNoProcess = unit.SubState === 'exited' || unit.Id.endsWith('.target');
  if (unit.ActiveState !== 'active' || !hasNoProcess) return [];
  const instancePrefix = unit.Id.replace(/\.\w+$/, '@');
  const wanted = namesIn(unit.Wants);
  const names = namesIn(unit.ConsistsOf).filter(
    (name) => name.startsWith(instancePrefix) || wanted.includes(name),
  );
  return names.length === 0 ? [] : show(names, sandbox, context);
}

function isMissingPart(part: ShownUnit, whole: ShownUnit): boolean {
  if (part.ActiveState !== 'inactive') return statusOf(part) === 'critical';
  return namesIn(whole.Wants).includes(part.Id) && part.Type !== 'oneshot' && part.ConditionResult === 'yes';
}

function statusOf(unit: ShownUnit): ResultStatus {
  if (passingStates.has(unit.ActiveState)) return 'passing';
  if (criticalStates.has(unit.ActiveState)) return 'critical';
  if (waitsForRestart(unit)) return unit.Result === 'success' ? 'warning' : 'critical';
  // The unit is starting. Judge it by its number of restarts, because systemd resets `Result` on each start attempt.
  return restartsOf(unit) >= restartsInLoopMin ? 'critical' : 'warning';
}
