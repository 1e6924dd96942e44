/**
 * Detects a crash loop in which every run gets a new start period, because a scheduler moves the instance to
 * another node or waits for more than 5 minutes before it tries again. Each run alone looks like a cancelled
 * deployment. So the servers count the failed starts of each service check: the runs that were deregistered
 * in their start period without having passed. The fourth in a row is notified.
 *
 * The decision is made when a run is removed, so an instance that works always has its whole start period.
 */

import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { excessKeys } from '../fair-order.ts';
import { asCrashLoop, isStarting, restartsMax } from './start-period.ts';
import { counted, isFailing, type ProblemChange, type ProblemRow } from './state.ts';

/**
 * After a crash loop was notified, its runs are not counted for this long, so that a fast loop does not page
 * every minute.
 */
const quietMs = 10 * 60_000;
/**
 * Maximum size of `ProblemsState.failedStarts`. Beyond this size, a tenth is forgotten at once, because
 * choosing reads all entries.
 */
const checksMax = 10_000;

/**
 * Detects a crash loop. Call this function when a check with the problem `row` is deregistered. If the check
 * belongs to a service and was still failing in its start period (the time after a start in which failures
 * are not notified), that counts as one failed start. Returns `row`. At the fourth failed start in a row,
 * returns a copy whose start period has ended, so that the problem is notified.
 */
export function countFailedStart(
  { state }: ProblemChange,
  row: ProblemRow,
  removalClusterMs: number,
): ProblemRow {
  if (row.subject.service === '' || !isFailing(row) || !isStarting(counted(row, removalClusterMs)))
    return row;
  const key = keyOf(row.subject);
  const { count = 0, nextClusterMs = -Infinity } = state.failedStarts.get(key) ?? {};
  // Only a run that began after the last counted run is a restart. A deployment that is cancelled on five
  // nodes at once counts as one.
  if (row.start!.clusterMs < nextClusterMs) return row;
  const isFourth = count > restartsMax;
  state.failedStarts.delete(key);
  state.failedStarts.set(key, {
    count: isFourth ? 0 : count + 1,
    nextClusterMs: removalClusterMs + (isFourth ? quietMs : 0),
    node: row.subject.node,
  });
  if (state.failedStarts.size > checksMax)
    for (const old of excessKeys(state.failedStarts, 0.9 * checksMax)) state.failedStarts.delete(old);
  // If the problem of the whole service is past its start period, that problem reports the crash loop, and
  // the check need not.
  const service = state.problems.get('')?.get(row.subject.serviceName);
  const isReported = service?.ended === null && !isStarting(counted(service, removalClusterMs));
  return isFourth && !isReported ? asCrashLoop(row) : row;
}

/**
 * Call this when a check passes for the first time after its start: the service can be started, so earlier
 * failed starts no longer count.
 */
export function forgetFailedStarts(change: ProblemChange, subject: ProblemSubject): void {
  if (change.state.failedStarts.delete(keyOf(subject))) change.markChanged('problems');
}

/** The runs of a crash loop differ in their ids and nodes, but have the same service name and check name. */
function keyOf({ serviceName, checkName }: ProblemSubject): string {
  return JSON.stringify([serviceName, checkName]);
}
