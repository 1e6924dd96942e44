/**
 * The start period of a check. A new instance is usually critical until it listens on its port, and nobody should be notified of that. So
 * the problem of a check that has not passed yet is held back for `start_period`, one minute by default.
 *
 * A crash loop also consists of new instances. If each run had a whole period, an instance that crashes after 15 s would never be
 * notified. The functions here therefore decide what is left of the period after each kind of restart:
 *
 * | the check returns                                | its unfinished start period                                 |
 * | ------------------------------------------------ | ----------------------------------------------------------- |
 * | up to 30 s after its deregistration              | keeps running, because the problem is still open            |
 * | up to 5 minutes after its deregistration         | continues where it stopped (`afterSlowRestart`)             |
 * | after a shutdown of its agent                    | begins again (`afterShutdown`)                              |
 * | on another node                                  | is a new period, until the fourth node (`afterRemoval`)     |
 *
 * The third slow restart or shutdown without a passing result ends the period. A period that has ended is not carried over to a later
 * problem, so the deployment that repairs a crash loop has a whole period again if it comes more than 30 s after the last run.
 */
import { startPeriodOf } from '../../../proto/schema/check-labels.ts';
import {
  counted,
  isFailing,
  newestRows,
  type ProblemChange,
  type ProblemRow,
  type StartPeriod,
} from './state.ts';

/** The longest break after a deregistration over which an unfinished start period continues. */
const slowRestartMs = 5 * 60_000;
/** How many restarts without a passing result are tolerated. One more is a crash loop, however short each run is. */
const restartsMax = 2;

/** The start period that follows from the last registration of a check or start of its agent. Null if the check has passed since. */
export function startOf({ state, catalog }: ProblemChange, node: string, id: string): StartPeriod | null {
  const clusterMs = state.checkStarts.get(node)?.get(id);
  if (clusterMs === undefined) return null;
  return { clusterMs, periodMs: startPeriodOf(catalog.check(node, id) ?? { id, definition: {} }) };
}

/** When the start period ends, or minus infinity if there is no period. */
export function endClusterMsOf(start: StartPeriod | null): number {
  return start === null ? -Infinity : start.clusterMs + start.periodMs;
}

/** Whether the subject has failed only within its start period so far. For a failing problem, call `counted` first. */
export function isStarting({ start, countedClusterMs }: ProblemRow): boolean {
  return start !== null && start.periodMs > 0 && countedClusterMs < endClusterMsOf(start);
}

/** Begins the start period again if a shutdown has interrupted it, because after a reboot the service has to start from the beginning. */
export function afterShutdown(row: ProblemRow, returnClusterMs: number): ProblemRow {
  return row.paused === 'left' && isStarting(row) ? restarted(row, returnClusterMs) : row;
}

/**
 * Continues a problem that ended in its start period because the subject was deregistered, now that the subject is back. The break does
 * not count: a check that failed for 20 s and returns two minutes later has 40 s left. Returns undefined if the old period was over or
 * the break was too long; the failure is then a new problem.
 */
export function afterSlowRestart(row: ProblemRow, breakMs: number): ProblemRow | undefined {
  if (!isStarting(row) || breakMs > slowRestartMs) return undefined;
  return restarted(row, row.start!.clusterMs + breakMs);
}

/** Counts a restart and moves the beginning of the start period to `fromClusterMs`. After too many restarts, ends the period instead. */
function restarted(row: ProblemRow, fromClusterMs: number): ProblemRow {
  const { periodMs } = row.start!;
  const clusterMs = row.restarts < restartsMax ? fromClusterMs : row.countedClusterMs - periodMs;
  return { ...row, start: { clusterMs, periodMs }, restarts: row.restarts + 1 };
}

/**
 * Detects a crash loop that a scheduler moves from node to node, where every run is a new problem with a new start period. If a check is
 * removed without having passed, and the same happened on three other nodes before, this ends its start period so that it is notified.
 *
 * The decision waits for the removal, so that the first instance that works again has its whole start period.
 */
export function afterRemoval(
  { state }: ProblemChange,
  row: ProblemRow,
  removalClusterMs: number,
): ProblemRow {
  if (row.subject.service === '' || !isFailing(row) || !isStarting(counted(row, removalClusterMs)))
    return row;
  const { node, serviceName, checkName } = row.subject;
  // If the service has too few instances, the problem of the service reports the crash loop.
  if (state.problems.get('')?.get(serviceName)?.ended === null) return row;
  const failedStarts = newestRows(state).filter(
    ({ subject, start, paused, ended }) =>
      start !== null &&
      (paused === 'deregistered' || ended?.status === '') &&
      subject.node !== node &&
      subject.serviceName === serviceName &&
      subject.checkName === checkName,
  );
  // One notification is enough for the whole loop. The next can follow when the notified problem is deleted, after 10 minutes.
  if (!failedStarts.every(isStarting)) return row;
  // Go back from run to run. Runs that overlap are no restarts: a deployment that is cancelled on five nodes at once is no crash loop.
  let runClusterMs = row.start!.clusterMs;
  for (let restarts = 0; restarts <= restartsMax; restarts++) {
    const before = failedStarts.filter(
      (other) => other.countedClusterMs <= runClusterMs && other.start!.clusterMs < runClusterMs,
    );
    if (before.length === 0) return row;
    runClusterMs = before.reduce((newest, { start }) => Math.max(newest, start!.clusterMs), -Infinity);
  }
  return { ...row, start: { clusterMs: row.start!.clusterMs, periodMs: 0 } };
}
