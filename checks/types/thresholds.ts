/** Compares measured values to warning and critical thresholds. */
import type { Metric } from '../perfdata.ts';
import { type CheckResult, critical, passing, warning } from './check-type.ts';

/** The values at or above which a check is warning or critical. Null means that the threshold is not set. */
export interface ValueThresholds {
  readonly warning: number | null;
  readonly critical: number | null;
}

export function compareToThresholds(
  value: number,
  thresholds: ValueThresholds,
  output: string,
  metrics: readonly Metric[],
): CheckResult {
  if (thresholds.critical !== null && value >= thresholds.critical) return critical(output, { metrics });
  if (thresholds.warning !== null && value >= thresholds.warning) return warning(output, { metrics });
  return passing(output, { metrics });
}

/** Marks a critical result of a resource that is used more than it should be, and still works. */
export function predicting<Result extends Pick<CheckResult, 'status'>>(result: Result): Result {
  return result.status === 'critical' ? { ...result, isPrediction: true } : result;
}

export function metric(name: string, value: number, unit: string, thresholds: ValueThresholds): Metric {
  const [warning, critical] = [String(thresholds.warning ?? ''), String(thresholds.critical ?? '')];
  return { name, value, unit, warning, critical, min: null, max: null };
}

/** Formats a number of bytes, for example as `1.5 GiB`. */
export function sizeText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let size = bytes;
  let unit = 0;
  while (size >= 1_024 && unit < units.length - 1) {
    size /= 1_024;
    unit++;
  }
  return `${size.toFixed(unit === 0 || size >= 100 ? 0 : 1)} ${units[unit]}`;
}
