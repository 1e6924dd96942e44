/**
 * Checks how much of the host's memory is in use. Memory that the kernel can reclaim counts as free
 * (`MemAvailable`).
 */

import type { CheckMemory, HostFacts } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { causeWith } from '../findings.ts';
import { type CheckType, type ItemResult, passing, warning } from './check-type.ts';
import { compareToThresholds, metric, predicting, sizeText } from './thresholds.ts';

const oomWarningMs = 3_600_000;

export function memoryCheck(
  facts: Pick<HostFacts, 'memory'>,
  clock: Pick<Clock, 'wallMs'>,
): CheckType<SpecOf<'memory'>> {
  return {
    async run({ warningPercent, criticalPercent }, { memory }) {
      const { totalBytes, availableBytes, unknownReason, isOfOuterHost, oomKills } = await facts.memory();
      if (unknownReason)
        return warning(`The memory of this container cannot be measured: ${unknownReason}`, {
          resultCause: causeWith(['unmeasurable']),
        });
      const percent = ((totalBytes - availableBytes) / totalBytes) * 100;
      const thresholds = { warning: warningPercent, critical: criticalPercent };
      const subject = isOfOuterHost
        ? "Memory of the container's host (the container shows no limit)"
        : 'Memory';
      const output = `${subject}: ${percent.toFixed(1)} % of ${sizeText(totalBytes)} used, ${sizeText(availableBytes)} available`;
      const result = predicting(
        compareToThresholds(percent, thresholds, output, [metric('used', percent, '%', thresholds)]),
      );
      if (oomKills === undefined || memory === undefined) return result;
      return { ...result, items: [oomKillItem(oomKills, memory, clock.wallMs())] };
    },
  };
}

/**
 * Warns for an hour after the kernel has killed a process. The memory is free again then, so the threshold would miss
 * that. The warning is an item, which has a check of its own and so leaves the host's services in `?passing`.
 */
function oomKillItem(count: number, memory: CheckMemory, wallMs: number): ItemResult {
  const name = 'oom-kill';
  let seen = (memory.get(name) ?? { count, killWallMs: 0 }) as { count: number; killWallMs: number };
  // A reboot resets the count.
  if (count !== seen.count) seen = { count, killWallMs: count > seen.count ? wallMs : seen.killWallMs };
  memory.set(name, seen);
  return Math.abs(wallMs - seen.killWallMs) < oomWarningMs
    ? {
        name,
        ...warning(
          'The kernel has killed a process for lack of memory, on the host or at the limit of a unit or container. `journalctl --dmesg --grep Killed` names it',
        ),
      }
    : { name, ...passing('The kernel has killed no process for lack of memory in the last hour') };
}
