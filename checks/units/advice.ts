/**
 * Tells the operator how to end the problem of a unit that does not run, because a stop or a reboot does not
 * end it.
 */
import type { CheckResult } from '../types/check-type.ts';
import type { Unit } from '../types/systemctl.ts';
import type { HostState } from './observation.ts';

export function withAdvice(result: CheckResult, unit: Unit, { isNamed }: HostState): CheckResult {
  if (result.status === 'passing' || unit.LoadState === 'not-found') return result;
  if (unit.ActiveState !== 'inactive' && unit.ActiveState !== 'failed') return result;
  // systemd forgets the success of a job at once, unless another unit refers to the job.
  const forgetsSuccess =
    unit.Type === 'oneshot' &&
    unit.RemainAfterExit !== 'yes' &&
    !unit.TriggeredBy &&
    !unit.WantedBy &&
    !unit.RequiredBy;
  const command = forgetsSuccess ? ` (systemd-run -p Wants=${unit.Id} sleep 1h)` : '';
  const disable = unit.UnitFileState === 'enabled' ? 'disable it and run "systemctl reset-failed", or ' : '';
  const removal = isNamed ? 'remove this check' : `${disable}mask, delete or exclude it`;
  return {
    ...result,
    output: `${result.output}. To end this problem, run the unit successfully${command}, or ${removal}`,
  };
}
