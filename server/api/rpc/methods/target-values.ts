/** Combines what the agents of a target have measured with the response times that the servers keep. */

import { isExpected } from '../../../../proto/errors.ts';
import type { ValueSeries } from '../../../../proto/rpc/rpc.ts';
import { responseSeriesOf } from '../../../../proto/schema/check-type-table.ts';
import { targetCheckId } from '../../../../proto/schema/constants.ts';
import { valueSeriesMax } from '../../../../proto/schema/limits.ts';
import { recentAgents } from '../../../state/fsm/availability/response-times.ts';
import {
  type Bucket,
  bucketsOf,
  byDay,
  byHour,
  merged,
} from '../../../state/fsm/availability/time-buckets.ts';
import type { MethodRequest } from '../method.ts';

type Period = ValueSeries['periods'][number];

const finePeriods: readonly Period[] = [60_000, 600_000].map((stepMs) => ({ stepMs, points: [] }));

/**
 * Returns the series of one check of a target. `ask` calls an agent. Rejects with the error of an agent only if
 * none answers and the servers have no values either.
 */
export async function targetValues(
  { node, check }: { readonly node: string; readonly check: string },
  { consensus, context }: MethodRequest,
  ask: (params: { node: string; check: string }) => Promise<{ values: readonly ValueSeries[] }>,
): Promise<ValueSeries[]> {
  const { responseTimes, targetAgents, catalog } = consensus.fsm.state;
  const id = targetCheckId(node, check);
  const saved = responseTimes.get(id);
  const unsaved = context.leaderTasks()?.responseTimes.unsaved(id) ?? [];
  // The agents that had the target before have the values from that time.
  const earlier = unsaved.reduce((all, { agents }) => recentAgents(agents, all), saved?.agents ?? []);
  const running = earlier.filter((agent) => catalog.node(agent)?.state === 'alive');
  const agents = new Set([...(targetAgents.get(node) ?? []), ...running]);
  const answers = await Promise.allSettled([...agents].map((agent) => ask({ node: agent, check: id })));
  const errors = answers.flatMap((answer) => (answer.status === 'rejected' ? [answer.reason] : []));
  for (const error of errors) if (!isExpected(error)) throw error;
  const lastMs = unsaved.at(-1)?.lastMs ?? saved?.lastMs;
  if (errors.length > 0 && errors.length === answers.length && lastMs === undefined) throw errors[0];

  const series = combined(answers.flatMap((each) => (each.status === 'fulfilled' ? each.value.values : [])));
  const response = responseSeriesOf(catalog.check(node, check)?.type ?? '');
  if (response === null) return [...series.values()];
  const { name, unit, unitMs } = response;
  const fine = series.get(name);
  const last = fine?.last ?? (lastMs === undefined ? undefined : lastMs / unitMs);
  if (last === undefined) return [...series.values()];
  const rounded = (ms: number) => Number((ms / unitMs).toPrecision(3));
  const long = [byHour, byDay].map((resolution): Period => {
    const packed = (resolution === byHour ? saved?.hours : saved?.days) ?? new Uint8Array();
    const points = bucketsOf(packed, unsaved, resolution, context.clock.wallMs()).map(
      ({ atWallMs, lowMs, meanMs, highMs }) =>
        [atWallMs, rounded(lowMs), rounded(meanMs), rounded(highMs)] as const,
    );
    return { stepMs: resolution.stepMs, points };
  });
  const periods = [...(fine?.periods ?? finePeriods), ...long];
  series.set(name, { warning: '', critical: '', ...fine, name, unit, last, periods });
  return [...series.values()];
}

/** Merges the series of several agents by name. The newest series supplies `last` and the thresholds. */
function combined(all: readonly ValueSeries[]): Map<string, ValueSeries> {
  const byName = new Map<string, ValueSeries[]>();
  for (const series of all) byName.getOrInsert(series.name, []).push(series);
  const newestOf = ({ periods }: ValueSeries) => periods[0]?.points.at(-1)?.[0] ?? 0;
  return new Map(
    [...byName].slice(0, valueSeriesMax).map(([name, list]) => {
      const newest = list.reduce((best, each) => (newestOf(each) > newestOf(best) ? each : best));
      const measured = list.flatMap(({ periods }) => periods);
      return [
        name,
        { ...newest, periods: finePeriods.map(({ stepMs }) => combinedPeriod(stepMs, measured)) },
      ];
    }),
  );
}

function combinedPeriod(stepMs: number, periods: readonly Period[]): Period {
  const steps = new Map<number, Bucket>();
  for (const { points, counts } of periods.filter((period) => period.stepMs === stepMs)) {
    for (const [index, [atWallMs, lowMs, meanMs, highMs]] of points.entries()) {
      const bucket = { atWallMs, count: counts?.[index] ?? 1, lowMs, meanMs, highMs };
      steps.set(atWallMs, steps.has(atWallMs) ? merged(steps.get(atWallMs)!, bucket) : bucket);
    }
  }
  const points = [...steps].map(([at, { lowMs, meanMs, highMs }]) => [at, lowMs, meanMs, highMs] as const);
  return { stepMs, points: points.sort((a, b) => a[0] - b[0]) };
}
