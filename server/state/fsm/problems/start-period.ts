/**
 * The start period of a check. A new instance is usually critical until it listens on its port, and nobody
 * should be notified of that. So the problem of a check that has not passed yet is held back for
 * `start_period`, one minute by default.
 *
 * A crash loop also consists of new instances. If each run had a whole period, an instance that crashes after
 * 15 s would never be notified. The functions here therefore decide what is left of the period after each
 * kind of restart:
 *
 * | the check returns                                | its unfinished start period                                 |
 * | ------------------------------------------------ | ----------------------------------------------------------- |
 * | up to 30 s after its deregistration              | keeps running, because the problem is still open            |
 * | up to 5 minutes after its deregistration         | continues where it stopped (`afterSlowRestart`)             |
 * | after a shutdown of its agent                    | begins again (`afterShutdown`)                              |
 * | later, or on another node                        | is a new period, until the fourth run (`failed-starts.ts`)  |
 *
 * The third slow restart or shutdown without a passing result ends the period. A period that has ended is not
 * carried over to a later problem, so the deployment that repairs a crash loop has a whole period again if it
 * comes more than 30 s after the last run.
 *
 * A target has a start period when all its agents have just started, but only once while it stays down, or
 * agents that keep restarting would hide its failure.
 */
import { startPeriodOf } from '../../../../proto/schema/check-labels.ts';
import type { ProblemChange, ProblemRow, StartPeriod } from './state.ts';

/**
 * If a check is deregistered during its start period and comes back within this time, the check gets only the
 * rest of that period. After a longer break it gets a new period.
 */
const slowRestartMs = 5 * 60_000;
/**
 * How often a check may restart without passing and still be in its start period. The third restart ends the
 * period, so that a crash loop is notified however short each run is.
 */
export const restartsMax = 2;

/**
 * Returns the start period of a check, which began when the check was last registered or its agent last
 * started. Returns null if the check has passed since then.
 */
export function startOf({ state, catalog }: ProblemChange, node: string, id: string): StartPeriod | null {
  const clusterMs = state.checkStarts.get(node)?.get(id);
  if (clusterMs === undefined) return null;
  return { clusterMs, periodMs: startPeriodOf(catalog.check(node, id) ?? { id, definition: {} }) };
}

/** When the start period ends, or minus infinity if there is no period. */
export function endClusterMsOf(start: StartPeriod | null): number {
  return start === null ? -Infinity : start.clusterMs + start.periodMs;
}

/**
 * Whether a problem is still within its start period, in which it is not notified. For a problem that is
 * failing right now, call `counted` first to bring its times up to date.
 */
export function isStarting({ start, countedClusterMs }: ProblemRow): boolean {
  return start !== null && start.periodMs > 0 && countedClusterMs < endClusterMsOf(start);
}

/**
 * Begins the start period again if a shutdown has interrupted it, because after a reboot the service has to
 * start from the beginning.
 */
export function afterShutdown(row: ProblemRow, returnClusterMs: number): ProblemRow {
  return row.paused === 'left' && isStarting(row) ? restarted(row, returnClusterMs) : row;
}

/**
 * Continues the start period of a check that was deregistered while it was starting, and is now registered
 * again. The break in between does not count: with a period of one minute, a check that failed for 20 s and
 * returns two minutes later has 40 s left. Returns undefined if the old period was over or the break was
 * longer than 5 minutes; the failure is then a new problem.
 */
export function afterSlowRestart(row: ProblemRow, breakMs: number): ProblemRow | undefined {
  if (!isStarting(row) || breakMs > slowRestartMs) return undefined;
  return restarted(row, row.start!.clusterMs + breakMs);
}

/**
 * Counts a restart and moves the beginning of the start period to `fromClusterMs`. After too many restarts,
 * ends the period instead.
 */
function restarted(row: ProblemRow, fromClusterMs: number): ProblemRow {
  const { periodMs } = row.start!;
  const clusterMs = row.restarts < restartsMax ? fromClusterMs : row.countedClusterMs - periodMs;
  return { ...row, start: { clusterMs, periodMs }, restarts: row.restarts + 1 };
}

/** Ends the start period of a problem that is known to be a crash loop, so that the problem is notified. */
export function asCrashLoop(row: ProblemRow): ProblemRow {
  return { ...row, start: { clusterMs: row.start!.clusterMs, periodMs: 0 }, restarts: restartsMax + 1 };
}

/**
 * Whether the start period of this problem was ended early, because the check or service restarted too often
 * without passing.
 */
export function isCrashLoop({ start, restarts }: ProblemRow): boolean {
  return start !== null && restarts > restartsMax;
}
