/** Checks how full a file system is, in bytes and inodes, and whether it is mounted as /etc/fstab says. */
import type { HostFacts } from '../../proto/check-host.ts';
import { messageOf } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { findOpenFileError } from '../open-file-limits.ts';
import { type CheckResult, type CheckType, critical, type RunContext } from './check-type.ts';
import { compareToThresholds, metric, sizeText } from './thresholds.ts';
import { accessFiles } from './timeout.ts';

export function diskCheck(facts: Pick<HostFacts, 'disk'>, clock: Clock): CheckType<SpecOf<'disk'>> {
  return { run: (spec, context) => judgeDisk(facts, clock, spec, context) };
}

/**
 * Judges the file system that contains `path`. The result is critical if the file system is not mounted, has become
 * read-only or does not respond within the timeout of `context`. Otherwise the thresholds decide. It never rejects, and
 * may be called for many paths at the same time.
 */
export async function judgeDisk(
  facts: Pick<HostFacts, 'disk'>,
  clock: Clock,
  {
    path,
    warningPercent,
    criticalPercent,
  }: Pick<SpecOf<'disk'>, 'path' | 'warningPercent' | 'criticalPercent'>,
  context: RunContext,
): Promise<CheckResult> {
  try {
    const disk = await accessFiles(clock, context, (signal) => facts.disk(path, signal, context.memory));
    if (disk.mountProblem !== null) return critical(`Disk ${path}: ${disk.mountProblem}`);
    const bytes = usedPercent(disk.totalBytes, disk.freeBytes);
    const inodes = usedPercent(disk.totalInodes, disk.freeInodes);
    const thresholds = { warning: warningPercent, critical: criticalPercent };
    const output =
      `Disk ${path}: ${bytes.toFixed(1)} % of ${sizeText(disk.totalBytes)} used, ${sizeText(disk.freeBytes)} free` +
      (disk.totalInodes === 0 ? '' : `, ${inodes.toFixed(1)} % of the inodes used`);
    const metrics = [metric('used', bytes, '%', thresholds), metric('inodes', inodes, '%', thresholds)];
    return compareToThresholds(Math.max(bytes, inodes), thresholds, output, metrics);
  } catch (error) {
    const details = { errorCode: (error as NodeJS.ErrnoException).code ?? null };
    return critical(`Disk ${path}: ${findOpenFileError(error) ?? messageOf(error)}`, { details });
  }
}

function usedPercent(total: number, free: number): number {
  return total === 0 ? 0 : ((total - free) / total) * 100;
}
