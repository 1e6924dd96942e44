/**
 * The start period of a whole service. A service with too few instances is not notified while enough instances are still starting. For
 * example, a service with `min_passing: 2` and one passing instance waits for a second instance that was registered 10 s ago. The service
 * does not wait for an instance that had passed before and fails now, nor for an instance on a failed host.
 */
import { startPeriodDefaultMs, stoppingMs } from '../../../proto/schema/constants.ts';
import { type Failure, fail, isNodeKey, momentOf, put } from './lifecycle.ts';
import { type Instances, neededOf, problemOf } from './service-instances.ts';
import { endClusterMsOf, isStarting, startOf } from './start-period.ts';
import { counted, isFailing, type ProblemChange, type ProblemRow } from './state.ts';

/** How long a service can wait for its instances. */
interface Wait {
  /** The time after which too few instances are passing or starting. */
  readonly untilClusterMs: number;
  /** The longest start period of the instances, and at least the default. The start period of the service is never longer. */
  readonly periodMs: number;
}

/** Records that a service has too few instances, and sets the start period of its problem. `known` is the newest problem of the service. */
export function failWithStartPeriod(
  change: ProblemChange,
  known: ProblemRow | undefined,
  instances: Instances,
  failure: Omit<Failure, 'start'>,
): void {
  const at = momentOf(change);
  const current = known !== undefined && isFailing(known) ? counted(known, at.clusterMs) : undefined;
  // The service was down because of a node, and that node is back. Its checks need time for their first results.
  const hasNodeReturned =
    failure.causes.length === 0 && known?.ended === null && known.causes.some(isNodeKey);
  const isPastStart = current !== undefined && !isStarting(current) && !hasNodeReturned;
  // After 3 s the failure is more than an old instance stopping, and new instances no longer hold the notification back.
  const isLasting = isPastStart && current.failingMs - current.earlierMs >= stoppingMs;
  const { untilClusterMs, periodMs } = isLasting
    ? { untilClusterMs: 0, periodMs: 0 }
    : waitFor(change, instances);
  const leftMs = untilClusterMs - at.clusterMs;
  const start = leftMs > 0 ? { clusterMs: at.clusterMs, periodMs: leftMs } : null;
  const row = fail(change, { ...failure, start }, at);
  // The period begins again whenever more instances pass than before, so that four instances can start one after the other. A new
  // instance alone is not enough, or instances that replace each other and never pass would extend the period for ever.
  const upMax = Math.max(row.upMax, instances.up.size);
  const isRenewed = hasNodeReturned || (isStarting(row) && upMax > row.upMax);
  const clusterMs = isRenewed ? at.clusterMs : row.start?.clusterMs;
  if (clusterMs === undefined || isPastStart) return;
  put(change, {
    ...row,
    upMax,
    start: { clusterMs, periodMs: Math.max(0, Math.min(periodMs, untilClusterMs - clusterMs)) },
  });
}

/** Works out how long enough instances are still starting. If two more are needed, the second latest end of a start period decides. */
function waitFor(change: ProblemChange, instances: Instances): Wait {
  const { up, down, missing, maintenance } = instances;
  const needed = neededOf(instances);
  let periodMs = startPeriodDefaultMs;
  // An instance is starting for as long as all checks that keep it out of service discovery are in their start periods.
  const endsClusterMs = [...down].map(({ blockers }) => {
    let endClusterMs = Infinity;
    for (const check of blockers) {
      const problem = problemOf(change, check);
      const start =
        problem !== undefined && isFailing(problem) ? problem.start : startOf(change, check.node, check.id);
      periodMs = Math.max(periodMs, start?.periodMs ?? 0);
      endClusterMs = Math.min(endClusterMs, endClusterMsOf(start));
    }
    return endClusterMs;
  });
  endsClusterMs.push(...missing.map(() => -Infinity));
  // If fewer instances are registered than are needed, a deployment may be about to register the rest. They count as starting.
  const unregistered = Math.max(0, needed - up.size - endsClusterMs.length - maintenance.size);
  const awaited = needed - up.size - unregistered;
  const untilClusterMs =
    endsClusterMs.length === 0
      ? change.state.clusterMs + periodMs
      : (endsClusterMs.sort((a, b) => b - a)[Math.min(awaited, endsClusterMs.length) - 1] ?? -Infinity);
  return { untilClusterMs, periodMs };
}
