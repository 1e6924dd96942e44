/**
 * Checks how much of the host's memory is in use. Memory that the kernel can reclaim counts as free
 * (`MemAvailable`).
 */
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { CheckType } from './check-type.ts';
import { compareToThresholds, metric, sizeText } from './thresholds.ts';

export function memoryCheck(facts: Pick<HostFacts, 'memory'>): CheckType<SpecOf<'memory'>> {
  return {
    async run({ warningPercent, criticalPercent }) {
      const { totalBytes, availableBytes } = await facts.memory();
      const percent = ((totalBytes - availableBytes) / totalBytes) * 100;
      const thresholds = { warning: warningPercent, critical: criticalPercent };
      const output = `Memory: ${percent.toFixed(1)} % of ${sizeText(totalBytes)} used, ${sizeText(availableBytes)} available`;
      return compareToThresholds(percent, thresholds, output, [metric('used', percent, '%', thresholds)]);
    },
  };
}
