/**
 * Checks how much of the host's memory is in use. Memory that the kernel can reclaim counts as free
 * (`MemAvailable`).
 */
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, warning } from './check-type.ts';
import { compareToThresholds, metric, sizeText } from './thresholds.ts';

export function memoryCheck(facts: Pick<HostFacts, 'memory'>): CheckType<SpecOf<'memory'>> {
  return {
    async run({ warningPercent, criticalPercent }) {
      const { totalBytes, availableBytes, unknownReason, isOfOuterHost } = await facts.memory();
      if (unknownReason) return warning(`The memory of this container cannot be measured: ${unknownReason}`);
      const percent = ((totalBytes - availableBytes) / totalBytes) * 100;
      const thresholds = { warning: warningPercent, critical: criticalPercent };
      const subject = isOfOuterHost
        ? "Memory of the container's host (the container shows no limit)"
        : 'Memory';
      const output = `${subject}: ${percent.toFixed(1)} % of ${sizeText(totalBytes)} used, ${sizeText(availableBytes)} available`;
      return compareToThresholds(percent, thresholds, output, [metric('used', percent, '%', thresholds)]);
    },
  };
}
