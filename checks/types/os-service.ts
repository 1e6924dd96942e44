/**
 * Checks that a systemd unit is active and does not keep restarting. When systemctl gives no clear state, the result is
 * a warning. For a pattern such as `*`, see `os-service-pattern.ts`.
 */
import type { HostFacts } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { truncateOutput } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { ResultStatus } from '../status-machine.ts';
import { type CheckType, critical, type RunContext, warning } from './check-type.ts';
import { osServicePatternCheck } from './os-service-pattern.ts';
import { RestartHistory, restartsInLoopMin } from './restart-history.ts';
import { describe, lastExitOf, restartsOf, type ShownUnit, show, waitsForRestart } from './systemctl.ts';

/** States of units that do not run or do not exist. */
const criticalStates = new Set(['inactive', 'failed', 'deactivating', 'maintenance']);
const passingStates = new Set(['active', 'reloading', 'refreshing']);

export function osServiceCheck(
  sandbox: Sandbox,
  clock: Pick<Clock, 'nowMs'>,
  facts: Pick<HostFacts, 'file'>,
): CheckType<SpecOf<'os_service'>> {
  const histories = new WeakMap<SpecOf<'os_service'>, RestartHistory>();
  const patternCheck = osServicePatternCheck(sandbox, clock, facts);
  return {
    async run(spec, context) {
      if (spec.pattern !== undefined) return patternCheck.run(spec.pattern, context);
      const output = (text: string) =>
        truncateOutput(`Service ${spec.unit}: ${text}`, context.outputBytesMax);
      const shown = await show([spec.unit], sandbox, context);
      if (typeof shown === 'string') return warning(output(shown));
      const unit = shown[0]!;
      const parts = await partsOf(unit, sandbox, context);
      if (typeof parts === 'string') return warning(output(parts));

      const history = histories.get(spec) ?? new RestartHistory();
      histories.set(spec, history);
      const restarted = parts.reduce(
        (most, part) => (restartsOf(part) > restartsOf(most) ? part : most),
        unit,
      );
      const isLoop = history.isLoopAfter(restartsOf(restarted), clock.nowMs(), lastExitOf(restarted));

      const down = parts.filter((part) => isMissingPart(part, unit));
      if (down.length > 0) {
        const states = down.map((part) => `${part.Id} is ${describe(part)}`);
        return critical(output(`${describe(unit)}, but ${states.join('; ')}`));
      }
      const status = statusOf(unit);
      if (isLoop && status !== 'critical')
        return critical(output(`${describe(unit)}, but ${restarted.Id} keeps restarting`));
      return { status, output: output(describe(unit)) };
    },
  };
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

/**
 * Splits a list of unit names. systemctl puts names that contain a backslash in quotes and doubles the backslash, which
 * is undone here.
 */
function namesIn(list: string): string[] {
  return (list.match(/[^\s"]+/g) ?? []).map((name) => name.replaceAll('\\\\', '\\'));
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
