/**
 * Brings the stored record of a problem up to date. It holds what later passes cannot read from the problem.
 */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import { failedInSilenceOrMaintenance } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { withoutEnd } from '../../../../proto/text/shorten.ts';
import { waitOf } from '../../../state/fsm/causes/graph.ts';
import type { ProblemRecord } from '../../../state/fsm/notify/problem-records.ts';
import { warningOf } from '../alerts/warnings.ts';
import type { Pass } from './pass.ts';

const reasonLengthMax = 200;

/**
 * Returns the current record of the problem, or null if it has ended and an earlier pass has finished with
 * it.
 */
export function recordOf(pass: Pass, problem: Problem): ProblemRecord | null {
  const before = pass.before.records.get(problem.id);
  const isOpen = problem.ended === null;
  if (!isOpen && before === undefined && !isUnseen(pass, problem)) return null;
  const suppression = pass.suppression(problem);
  // If the problem began after the last pass, its event says whether it was suppressed then.
  const earlier =
    before?.suppressedBy ??
    (failedInSilenceOrMaintenance(problem) && isUnseen(pass, problem) ? 'silence' : null);
  const isGone =
    !isOpen || problem.paused === 'deregistered' || (problem.kind !== 'check' && problem.paused !== '');
  // This is the reason `suppressed_until_gone`. A start period is not kept in this way, because a crash
  // loop ends it when the check is removed.
  const suppressedBy = suppression?.kind ?? (isGone && earlier !== 'start_period' ? earlier : null);
  const scopes = new Set(pass.acknowledgements(problem).map(({ receiver }) => receiver));
  const isAcknowledged = scopes.delete(undefined);
  // A warning that becomes critical starts afresh: it does not wait because the warning was held back.
  const same = before?.severity === 'warning' && problem.severity === 'critical' ? undefined : before;
  // A problem is released when its suppression ends, and not after its recheck.
  const isHeld = suppressedBy !== null && suppression?.isRechecking !== true;
  const isReleasedNow =
    earlier !== null ? before?.releasedClusterMs == null : before?.isAcknowledged && !isAcknowledged;
  let releasedClusterMs: number | null = null;
  if (!isHeld && isReleasedNow && (earlier !== 'parent' || same === before))
    releasedClusterMs = earlier === 'parent' ? afterRecoveryClusterMs(pass, problem) : pass.now.clusterMs;
  // The time to recover gets shorter if a Kubernetes workload turns out to have a fault of its own.
  else if (!isHeld && same?.releasedClusterMs != null)
    releasedClusterMs = Math.min(same.releasedClusterMs, afterRecoveryClusterMs(pass, problem));
  const warning = suppressedBy === null ? warningOf(pass, problem, isAcknowledged) : undefined;
  const limited = [
    ...(same?.limited ?? []).flatMap((each) =>
      scopes.has(each.receiver) || !pass.input.receivers.some(({ name }) => name === each.receiver)
        ? []
        : { ...each, releasedClusterMs: each.releasedClusterMs ?? pass.now.clusterMs },
    ),
    ...[...scopes].map((receiver) => ({ receiver: receiver!, releasedClusterMs: null })),
  ];
  const receivers = pass.named(problem);
  const root = suppression?.parent;
  // The reason of a parent's maintenance is not meant for this problem's receivers, who may be customers.
  const ownReason = isHeld && suppression?.kind === 'maintenance' ? suppression.reason : undefined;
  const reason = root?.isInMaintenance ? root.name : ownReason;
  const maintenance = reason ? withoutEnd(reason, reasonLengthMax) : same?.maintenance;
  const failedParent = root?.isInMaintenance ? undefined : root?.name;
  const isPlanned =
    suppressedBy === 'silence' || suppressedBy === 'maintenance' || root?.isInMaintenance === true;
  const earlierReleaseClusterMs = isPlanned || isAcknowledged ? undefined : earlierRelease(same, isHeld);
  return {
    severity: isOpen ? problem.severity : null,
    suppressedBy,
    isAcknowledged,
    releasedClusterMs,
    parent: suppressedBy === 'unconfirmed' ? '' : (failedParent ?? same?.parent ?? ''),
    ...(maintenance && { maintenance }),
    ...(earlierReleaseClusterMs !== undefined && { earlierReleaseClusterMs }),
    due: [],
    announced: before?.announced ?? null,
    ended: isOpen ? null : withRoutedMeta(pass, problem),
    ...(limited.length > 0 && { limited }),
    ...(warning && { warning }),
    ...(receivers.length > 0 && { receivers }),
  };
}

/** Notes the last release when the problem begins to be held back, and keeps that time afterwards. */
function earlierRelease(before: ProblemRecord | undefined, isHeld: boolean): number | undefined {
  const isInterrupted = isHeld && before?.suppressedBy === null && !before.isAcknowledged;
  return before?.earlierReleaseClusterMs ?? (isInterrupted ? (before.releasedClusterMs ?? 0) : undefined);
}

/** Returns until when the problem may recover by itself, if its root has recovered just now. */
function afterRecoveryClusterMs({ now, input }: Pass, problem: Problem): number {
  return now.clusterMs + waitOf(input.state, problem).recoveryMs;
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
  return problem.offset > pass.seenOffset || pass.before.records.get(problem.id)?.severity === 'warning';
}
