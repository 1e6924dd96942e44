/** Checks the load average per CPU. */
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { CheckType } from './check-type.ts';
import { compareToThresholds, metric, predicting } from './thresholds.ts';

const indexes = { 1: 0, 5: 1, 15: 2 } as const;

export function loadCheck(facts: Pick<HostFacts, 'load'>): CheckType<SpecOf<'load'>> {
  return {
    async run({ minutes, warningPerCpu, criticalPerCpu }) {
      const { averages, cpus } = await facts.load();
      const average = averages[indexes[minutes]];
      const perCpu = average / cpus;
      const thresholds = { warning: warningPerCpu, critical: criticalPerCpu };
      const output = `Load: ${average.toFixed(2)} over ${minutes} min, ${perCpu.toFixed(2)} per CPU (${cpus})`;
      // The metric has the load of all CPUs together, as `uptime` shows it, so its thresholds must be totals
      // too.
      const total = (limit: number | null) => (limit === null ? null : Number((limit * cpus).toFixed(6)));
      const totals = { warning: total(warningPerCpu), critical: total(criticalPerCpu) };
      return predicting(
        compareToThresholds(perCpu, thresholds, output, [metric(`load${minutes}`, average, '', totals)]),
      );
    },
  };
}
