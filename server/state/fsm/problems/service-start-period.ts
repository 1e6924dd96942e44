/**
 * The start period of a whole service. A service with too few instances is not notified while enough
 * instances are still starting. For example, a service with `min_passing: 2` and one passing instance waits
 * for a second instance that was registered 10 s ago. The service does not wait for an instance that had
 * passed before and fails now, nor for an instance on a failed host.
 *
 * Instances that are not registered yet get one minute.
 */
import { startPeriodDefaultMs, stoppingMs } from '../../../../proto/schema/constants.ts';
import { type Failure, fail, isNodeKey, type Moment, put } from './lifecycle.ts';
import { type Instances, neededOf, problemOf } from './service-instances.ts';
import { endClusterMsOf, isStarting, startOf } from './start-period.ts';
import { counted, isFailing, type ProblemChange, type ProblemRow } from './state.ts';

/**
 * How long the notification about a service with too few instances may wait for instances that are still
 * starting.
 */
interface Wait {
  /**
   * The end of the wait. After this time, the passing and the starting instances together are fewer than the
   * service needs.
   */
  readonly untilClusterMs: number;
  /**
   * Upper limit for the start period of the service: the longest `start_period` among the checks that it
   * waits for, and at least the default of one minute.
   */
  readonly periodMs: number;
}

/**
 * Records that a service has too few instances, and sets the start period of its problem. `known` is the
 * newest problem of the service.
 */
export function failWithStartPeriod(
  change: ProblemChange,
  known: ProblemRow | undefined,
  instances: Instances,
  failure: Omit<Failure, 'start'>,
  at: Moment,
): void {
  const current = known !== undefined && isFailing(known) ? counted(known, at.clusterMs) : undefined;
  // Detect that the service was down because of a failed or missing node, and that this node is back. The
  // service then gets a new start period, because the checks on that node need time for their first results.
  const hasNodeReturned =
    failure.causes.length === 0 && known?.ended === null && known.causes.some(isNodeKey);
  const isPastStart = current !== undefined && !isStarting(current) && !hasNodeReturned;
  // Once a service has been down for 3 s outside a start period, the outage is real and not just an old
  // instance stopping. Instances that start after that must not delay the notification.
  const isLasting = isPastStart && current.failingMs - current.earlierMs >= stoppingMs;
  const { untilClusterMs, periodMs } = isLasting
    ? { untilClusterMs: 0, periodMs: 0 }
    : waitFor(change, instances);
  const leftMs = untilClusterMs - at.clusterMs;
  const start = leftMs > 0 ? { clusterMs: at.clusterMs, periodMs: leftMs } : null;
  const row = fail(change, { ...failure, start }, at);
  // The start period of the service begins again whenever more instances pass than ever before in this
  // problem, so that instances can start one after the other. Merely registering an instance does not restart
  // the period. Otherwise, instances that replace each other and never pass would delay the notification for
  // ever.
  const upMax = Math.max(row.upMax, instances.up.size);
  const isRenewed = hasNodeReturned || (isStarting(row) && upMax > row.upMax);
  const clusterMs = isRenewed ? at.clusterMs : row.start?.clusterMs;
  if (clusterMs === undefined || isPastStart) return;
  const lengthMs = Math.max(0, Math.min(periodMs, untilClusterMs - clusterMs));
  if (upMax !== row.upMax || clusterMs !== row.start?.clusterMs || lengthMs !== row.start.periodMs)
    put(change, { ...row, upMax, start: { clusterMs, periodMs: lengthMs } });
}

/**
 * Works out how long a service with too few instances can still hope to get enough from the instances that
 * are starting. For example, if two more instances are needed and three start periods end in 10, 20 and 30 s,
 * the service waits 20 s.
 */
function waitFor(change: ProblemChange, instances: Instances): Wait {
  const { up, down, missing, maintenance } = instances;
  const needed = neededOf(instances);
  let periodMs = startPeriodDefaultMs;
  // For each instance that is out of service discovery, find the time until which it counts as starting. That
  // is the earliest end of a start period among the checks that keep the instance out.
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
  // A host that was shut down gets a minute to return from a reboot.
  endsClusterMs.push(
    ...missing.map(({ stoppedClusterMs = -Infinity }) => stoppedClusterMs + startPeriodDefaultMs),
  );
  // If fewer instances are registered than are needed, a deployment may be about to register the rest. Treat
  // the instances that are not registered yet as starting.
  const unregistered = Math.max(0, needed - up.size - endsClusterMs.length - maintenance.size);
  const awaited = needed - up.size - unregistered;
  const untilClusterMs =
    endsClusterMs.length === 0
      ? change.state.clusterMs + periodMs
      : (endsClusterMs.sort((a, b) => b - a)[Math.min(awaited, endsClusterMs.length) - 1] ?? -Infinity);
  return { untilClusterMs, periodMs };
}
