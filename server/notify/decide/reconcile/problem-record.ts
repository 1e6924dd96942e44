/** Brings the stored record of a problem up to date. It holds what later passes cannot read from the problem. */

import type { Severity } from '../../../../proto/schema/notify/settings.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { waitOf } from '../../../state/fsm/causes/graph.ts';
import type { ProblemRecord } from '../../records/problem-records.ts';
import { warningOf } from '../alerts/warnings.ts';
import type { Pass } from './pass.ts';

/**
 * Computes the problem's current notification state, such as whether it is suppressed or acknowledged.
 * Returns null if the problem has ended and an earlier pass has finished handling it.
 */
export function recordOf(pass: Pass, problem: Problem): ProblemRecord | null {
  const before = pass.before.progress.get(problem.id);
  const isOpen = problem.ended === null;
  if (!isOpen && before === undefined && !isUnseen(pass, problem)) return null;
  const suppression = pass.suppression(problem);
  const earlier = before?.suppressedBy ?? (problem.isMarked && isUnseen(pass, problem) ? 'silence' : null);
  const isGone =
    !isOpen || problem.paused === 'deregistered' || (problem.kind !== 'check' && problem.paused !== '');
  // If a problem was suppressed (by a silence, for example) until it ended or its check was deregistered,
  // keep it suppressed, so that it is not notified afterwards. A start period need not be remembered in this
  // way, because `problem.isStarting` stays true after the problem has ended.
  const suppressedBy = suppression?.kind ?? (isGone && earlier !== 'start_period' ? earlier : null);
  const isAcknowledged = pass.acknowledgedBy(problem) !== null;
  const isFree = suppression === null ? suppressedBy === null : suppression.isRechecking === true;
  // The wait after a suppression begins when its reason ends, and not when the check has its new result.
  const isReleased =
    earlier !== null ? before?.releasedClusterMs == null : before?.isAcknowledged && !isAcknowledged;
  const afterRootClusterMs = () => pass.now.clusterMs + waitOf(pass.input.state, problem).recoveryMs;
  const releasedClusterMs = earlier === 'parent' ? afterRootClusterMs() : pass.now.clusterMs;
  // An outage has not waited for what held the warning before it back.
  const same = before?.severity === 'warning' && problem.severity === 'critical' ? undefined : before;
  // The wait gets shorter if a workload turns out to have a fault of its own.
  const releasedBefore =
    same?.releasedClusterMs == null ? null : Math.min(same.releasedClusterMs, afterRootClusterMs());
  const warning = suppressedBy === null ? warningOf(pass, problem, isAcknowledged) : undefined;
  const receivers = pass.named(problem);
  return {
    severity: isOpen ? problem.severity : null,
    suppressedBy,
    isAcknowledged,
    releasedClusterMs: isFree ? (isReleased ? releasedClusterMs : releasedBefore) : null,
    parent: suppressedBy === 'unconfirmed' ? '' : (suppression?.parent?.name ?? same?.parent ?? ''),
    due: [],
    announced: before?.announced ?? null,
    ended: isOpen ? null : withRoutedMeta(pass, problem),
    ...(warning && { warning }),
    ...(receivers.length > 0 && { receivers }),
  };
}

/**
 * Leaves out the metadata that no route reads, because Raft would otherwise get all metadata of a node once
 * for each of its checks.
 */
function withRoutedMeta({ input }: Pass, problem: Problem): Problem {
  const all = Object.entries(problem.meta);
  const read = all.filter(([name]) =>
    input.config.routes.some(({ match }) => match.meta?.[name] !== undefined),
  );
  return read.length === all.length ? problem : { ...problem, meta: Object.fromEntries(read) };
}

/** Whether the problem began to fail, or became critical, after the previous pass. */
function isUnseen({ seenOffset }: Pass, { severityOffset }: Problem): boolean {
  return severityOffset > seenOffset;
}

/** Whether the problem has reached this severity since the previous pass. */
export function isUnseenAs(pass: Pass, problem: Problem, severity: Severity): boolean {
  if (!isUnseen(pass, problem)) return false;
  if (severity === problem.severity) return true;
  // The problem is a warning now, but was critical at some earlier time. Decide whether that critical phase
  // fell between the previous pass and this pass, and so still has to be notified. Assume so
  // only if the problem is new or was a warning at the previous pass. Otherwise the critical phase may belong
  // to a failure long ago, because a reopened problem keeps its `criticalSinceWallMs`.
  return problem.offset > pass.seenOffset || pass.before.progress.get(problem.id)?.severity === 'warning';
}
