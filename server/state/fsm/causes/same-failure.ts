/**
 * A parent explains only what fails with it. For example, the agent of a host dies, and the host's website
 * works for another hour. When the website then fails, it has a fault of its own.
 */
import { isCordoned } from '../../../../proto/schema/kubernetes-nodes.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { parseStoredCron } from '../../../../proto/text/cron.ts';
import { parseDuration } from '../../../../proto/text/duration.ts';
import { parsedOrNull } from '../parsed-rows.ts';
import type { State } from '../state.ts';
import type { Failure } from './parent-kind.ts';

/** What has worked for this long after its parent has failed does not fail with that parent. */
const sameFailureMs = 15 * 60_000;
/** By default, the check `kubernetes` waits this long before it reports a cordoned Node or its pods. */
const cordonedMs = 15 * 60_000;

type Times = Pick<Problem, 'sinceWallMs' | 'criticalSinceWallMs' | 'reopenedWallMs'>;
type ReadState = Pick<State, 'catalog' | 'problems' | 'fleet' | 'cronRuns'>;

/** Returns when the newest failure of a problem began, in Unix milliseconds. */
export function failedWallMsOf({ sinceWallMs, criticalSinceWallMs, reopenedWallMs = 0 }: Times): number {
  return Math.max(criticalSinceWallMs ?? sinceWallMs, reopenedWallMs);
}

/**
 * Whether `child`, which has failed at `failedWallMs`, has worked or was added more than 15 minutes after
 * `parent` had failed.
 */
export function hasOutlived(
  state: ReadState,
  child: Failure,
  failedWallMs: number,
  parent: Failure,
): boolean {
  const row = state.problems.get(parent.node)?.get(parent.check);
  // A site that has just returned still waits for its hosts.
  const isReturning = parent.check === '' && state.catalog.node(parent.node)?.state === 'alive';
  if (row?.ended !== null || isReturning) return false;
  const limitWallMs = failedWallMsOf(row) + sameFailureMs + (isCordoned(row.subject) ? cordonedMs : 0);
  return failedWallMs > limitWallMs && workedWallMsOf(state, child, failedWallMs, limitWallMs) > limitWallMs;
}

/**
 * Returns when a check or node has last worked, or was added. A daily check can notice a failure a day late.
 * For a target's check with `cron`, it returns only whether that was after `limitWallMs`.
 */
function workedWallMsOf(
  state: ReadState,
  { node, check }: Failure,
  failedWallMs: number,
  limitWallMs: number,
): number {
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
  const target = state.fleet.targets.get(node);
  const detection = target?.detection?.find((each) => each.check === check);
  if (target && detection) {
    const { cron } =
      parsedOrNull('targets', target)?.checks.find((each) => each.definition.id === check)?.definition ?? {};
    const schedule = cron && parseStoredCron(cron.expression, cron.timezone);
    const runWallMs = failedWallMs - detection.failureMs;
    if (schedule?.ok) return (schedule.next(limitWallMs) ?? Infinity) < runWallMs ? runWallMs : 0;
    // A check that has never passed runs as soon as it is added.
    return state.problems.get(node)?.get(check)?.start ? failedWallMs : runWallMs;
  }
  const interval = parseDuration(row?.definition.Interval ?? '0s');
  return failedWallMs - (interval.ok ? interval.ms : 0);
}
