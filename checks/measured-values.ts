/** Lists all that one run of a check has measured. */
import { httpPhases } from '../proto/schema/http-phases.ts';
import type { Metric } from './perfdata.ts';
import { dayMs } from './types/certificate-expiry.ts';
import type { CheckResult } from './types/check-type.ts';

export type MeasuredValue = Pick<Metric, 'name' | 'value' | 'unit'>;

/**
 * Returns the metrics of a result, and for an `http` check also its phases and the days that its certificate
 * has left at `wallMs`. These are converted here and not in each run, because most runs have no reader.
 */
export function measuredValues(result: CheckResult, wallMs: number): MeasuredValue[] {
  const { metrics = [], phasesMs = {}, certificateEndWallMs: endWallMs = Number.NaN } = result;
  const values: MeasuredValue[] = [...metrics];
  for (const name of httpPhases) {
    const ms = phasesMs[name];
    if (ms !== undefined) values.push({ name, value: Math.round(ms * 1_000) / 1e6, unit: 's' });
  }
  if (Number.isFinite(endWallMs))
    values.push({ name: 'days', value: (endWallMs - wallMs) / dayMs, unit: 'd' });
  return values;
}
