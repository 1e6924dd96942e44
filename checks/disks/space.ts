/** Compares the used space of a file system, pool or quota with the thresholds of a `disk` check. */
import type { DiskSpace } from '../../proto/runtime/check-host.ts';
import type { Observation } from '../items/verdict.ts';
import { compareToThresholds, metric, sizeText, type ValueThresholds } from '../types/thresholds.ts';

export type Space = Pick<DiskSpace, 'totalBytes' | 'freeBytes'> & Partial<DiskSpace>;

/** `subject` begins the output, as in `Disk /var`. The inodes count too, if `space` has them. */
export function observeSpace(
  subject: string,
  space: Space,
  thresholds: ValueThresholds,
  metricName = 'used',
): Observation {
  const { totalBytes, freeBytes, totalInodes, freeInodes = 0 } = space;
  const bytes = usedPercent(space);
  const inodes = totalInodes ? ((totalInodes - freeInodes) / totalInodes) * 100 : 0;
  const output =
    `${subject}: ${bytes.toFixed(1)} % of ${sizeText(totalBytes)} used, ${sizeText(freeBytes)} free` +
    (totalInodes ? `, ${inodes.toFixed(1)} % of the inodes used` : '');
  const metrics = [metric(metricName, bytes, '%', thresholds)];
  if (totalInodes !== undefined) metrics.push(metric('inodes', inodes, '%', thresholds));
  const statusAt = (percent: number) => compareToThresholds(percent, thresholds, output, metrics).status;
  const status = statusAt(Math.max(bytes, inodes));
  if (status === 'passing') return { state: 'working', output, metrics };
  // Deleting a few large files frees no inodes, so the two shortages are separate findings.
  const findings = Object.entries({ bytes, inodes }).flatMap(([name, percent]) =>
    statusAt(percent) === 'passing' ? [] : name,
  );
  if (status === 'warning') return { state: 'broken', severity: status, output, findings, metrics };
  return { state: 'broken', output, findings, metrics, isPrediction: Math.max(bytes, inodes) < 100 };
}

/**
 * Returns the space under the limit that is nearest to being reached, or undefined if all limits are 0 (not
 * set).
 */
export function fullestLimit(
  limits: readonly (readonly [usedBytes: number, limitBytes: number])[],
): Space | undefined {
  return limits
    .filter(([, limitBytes]) => limitBytes > 0)
    .map(([usedBytes, totalBytes]) => ({ totalBytes, freeBytes: Math.max(0, totalBytes - usedBytes) }))
    .sort((a, b) => usedPercent(b) - usedPercent(a))[0];
}

function usedPercent({ totalBytes, freeBytes }: Space): number {
  return totalBytes === 0 ? 100 : ((totalBytes - freeBytes) / totalBytes) * 100;
}
