/**
 * A parent explains only what fails with it. For example, the agent of a host dies, and the host's website
 * works for another hour. When the website then fails, it has a fault of its own.
 */
import { sameFailureMs } from '../../../../proto/schema/constants.ts';
import { isCordoned } from '../../../../proto/schema/kubernetes-nodes.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { NextTime } from '../../../../proto/time/cron.ts';
import { parseDuration } from '../../../../proto/time/duration.ts';
import type { CauseState, Failure } from './parent-kind.ts';

/** By default, the check `kubernetes` waits this long before it reports a cordoned Node or its pods. */
const cordonedMs = 15 * 60_000;

type Times = Pick<Problem, 'sinceWallMs' | 'criticalSinceWallMs' | 'reopenedWallMs'>;

/** A node or check that has failed. Times are Unix milliseconds. */
interface FailedChild extends Failure {
  readonly failedWallMs: number;
  /** The schedule of a target's check with `cron`. The state machine has none, because it needs a time zone. */
  readonly nextRun?: NextTime | undefined;
}

/** Returns when the newest failure of a problem began, in Unix milliseconds. */
export function failedWallMsOf({ sinceWallMs, criticalSinceWallMs, reopenedWallMs = 0 }: Times): number {
  return Math.max(criticalSinceWallMs ?? sinceWallMs, reopenedWallMs);
}

/** Whether `child` has worked, or was added, more than 15 minutes after `parent` had failed. */
export function hasOutlived(state: CauseState, child: FailedChild, parent: Failure): boolean {
  const row = state.problems.get(parent.node)?.get(parent.check);
  // A site that has just returned still waits for its hosts.
  const isReturning = parent.check === '' && state.catalog.node(parent.node)?.state === 'alive';
  if (row?.ended !== null || isReturning) return false;
  // Short recoveries do not count, or an agent that keeps crashing would hide its website for ever.
  const limitWallMs =
    (row.criticalSinceWallMs ?? row.sinceWallMs) + sameFailureMs + (isCordoned(row.subject) ? cordonedMs : 0);
  const runWallMs = child.nextRun ? (child.nextRun(limitWallMs) ?? Infinity) : -Infinity;
  const workedWallMs = workedWallMsOf(state, child);
  return workedWallMs > Math.max(limitWallMs, runWallMs);
}

/** Returns when a check or node has last worked, or was added. A daily check can notice a failure a day late. */
function workedWallMsOf(state: CauseState, { node, check, failedWallMs }: FailedChild): number {
  // A host that was shut down becomes a problem only after its `missing_after`.
  if (check === '') return state.nodeExits.get(node)?.current?.goneWallMs ?? failedWallMs;
  const run = state.cronRuns.get(node);
  if (run !== undefined) {
    const { past, lastEnd, createdWallMs } = run;
    const succeeded = past.findLast(({ result }) => result === 'succeeded') ?? lastEnd;
    if (succeeded && succeeded.atWallMs < failedWallMs) return Math.max(createdWallMs, succeeded.atWallMs);
    // The job has never succeeded, or has failed in all runs that are kept.
    return Math.max(
      createdWallMs,
      failedWallMs - ((past[1]?.atWallMs ?? Infinity) - (past[0]?.atWallMs ?? 0)),
    );
  }
  const row = state.catalog.check(node, check);
  // Connections wait only once clients come.
  if (row?.type === 'listeners') return 0;
  const detection = state.applied.targets.get(node)?.detection?.find((each) => each.check === check);
  // A check of a target that has never passed has run as soon as it was added.
  if (detection)
    return failedWallMs - (state.problems.get(node)?.get(check)?.start ? 0 : detection.failureMs);
  const interval = parseDuration(row?.definition.Interval ?? '0s');
  return failedWallMs - (interval.ok ? interval.ms : 0);
}
