/**
 * Decides when `problem.opened`, `problem.changed` and `problem.resolved` are written. Whether a problem is
 * suppressed comes from the same `ProblemRecord` that decides the notifications.
 *
 * A problem that has begun to count does so until it ends. So a subscriber never hears of a recovery only
 * because a failing check was restarted.
 */

import { stoppingMs } from '../../../../proto/schema/constants.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { ProblemRecord } from '../../../state/fsm/notify/problem-records.ts';
import { isBeforeLoss } from '../lost-history.ts';
import { verdictLeftMs } from '../reasons/delays.ts';
import type { Pass } from '../reconcile/pass.ts';
import { isUnseenAs } from '../reconcile/problem-record.ts';
import type { RecordUpdates } from '../reconcile/types.ts';
import { endOf, subscriberUpdateOf, suppressedText } from './event-content.ts';

/**
 * Adds what subscribers do not know about the problem yet to `subscriberUpdates`, and returns the record that
 * says so.
 */
export function addProblemUpdates(
  pass: Pass,
  problem: Problem,
  record: ProblemRecord,
  { subscriberUpdates }: RecordUpdates,
): ProblemRecord {
  const { id, severity, ended, serviceName } = problem;
  const { announced } = record;
  const isOutdated = announced !== null && isBeforeLoss(pass.input.state, announced.offset);
  if (ended === null && record.suppressedBy === 'unconfirmed') return record;
  const open = announced?.status === 'passing' ? null : announced;
  const suppressed = currentSuppressedText(pass, problem, record) ?? open?.suppressed;
  if (suppressed === undefined) return record;
  // After a loss of events, any update opens the problem again, so a paused problem waits for a result. A host
  // may stay shut down for long, and subscribers must still learn when a suppression begins or ends.
  const isNews = problem.paused === 'left' && open !== null && open.suppressed !== suppressed;
  if (isOutdated && ended === null && problem.paused !== '' && !isNews) return record;
  if (open === null) {
    const isAnnouncedEnd = ended !== null && announced !== null && problem.severityOffset <= announced.offset;
    if (isAnnouncedEnd || !counts(pass, problem)) return record;
    if (
      suppressed === '' &&
      ended === null &&
      !pass.hasReached(pass.now.clusterMs + verdictLeftMs(pass, problem))
    )
      return record;
  }
  const isKnown =
    open?.status === severity &&
    open.suppressed === suppressed &&
    open.serviceName === serviceName &&
    !isOutdated;
  // A failure or its critical phase can begin and end between two passes, for example while there is no
  // leader.
  const wasCritical =
    severity === 'warning' &&
    problem.criticalSinceWallMs !== null &&
    problem.severityOffset > (announced?.offset ?? 0) &&
    isUnseenAs(pass, problem, 'critical');
  if (ended === null && isKnown && !wasCritical) return record;
  const [name, recordKey] = [`problem ${id}`, `problems/${id}`];
  const { sinceWallMs, reopenedWallMs = sinceWallMs, healthyMs = 0 } = problem;
  const earlierMs = open?.earlierMs ?? reopenedWallMs - sinceWallMs - healthyMs;
  if (wasCritical)
    subscriberUpdates.push([
      subscriberUpdateOf(name, { ...problem, status: 'critical', output: '' }, 'critical', suppressed),
      recordKey,
    ]);
  if (wasCritical || ended === null || open?.status !== severity)
    subscriberUpdates.push([subscriberUpdateOf(name, problem, severity, suppressed), recordKey]);
  if (ended !== null)
    subscriberUpdates.push([
      endOf(pass, name, problem, { sinceWallMs: sinceWallMs + earlierMs, healthyMs }),
      recordKey,
    ]);
  const status = ended === null ? severity : 'passing';
  return { ...record, announced: { status, suppressed, serviceName, earlierMs, offset: pass.offset } };
}

/**
 * Returns the `Suppressed` text for the problem, or null while a suppression outlasts its reason. For
 * example, a host behind a router has 30 s to recover after the router.
 */
function currentSuppressedText(pass: Pass, problem: Problem, record: ProblemRecord): string | null {
  const suppression = pass.suppression(problem);
  if (suppression?.isRechecking) return null;
  if (suppression !== null)
    return suppression.kind === 'start_period' ? '' : suppressedText(problem, suppression);
  return record.suppressedBy === null && pass.hasReached(record.releasedClusterMs ?? 0) ? '' : null;
}

/** Whether the problem is more than a normal deployment or reboot would cause. */
export function counts(pass: Pass, problem: Problem): boolean {
  if (problem.isStarting || pass.suppression(problem)?.kind === 'start_period') return false;
  const leftMs = mayFailInDeployment(problem) ? stoppingMs - (problem.failingMs - problem.earlierMs) : 0;
  if (problem.ended === null && problem.paused === '') return pass.hasReached(pass.now.clusterMs + leftMs);
  // After an election, the agents report in any order. A service that is no longer failing may therefore have
  // seemed to lack instances although it never did. Its checks have their own problems.
  return leftMs <= 0 && problem.kind !== 'service';
}

/**
 * Whether a normal deployment can make this check or service fail for a moment outside a start period. Nomad
 * stops an instance just before it deregisters the instance, and marks its instances with the metadata key
 * `external-source`, as is the convention in Consul. A whole service can lack instances for a moment, because
 * the agents of an old and a new instance report independently of each other.
 */
function mayFailInDeployment({ node, service, meta }: Problem): boolean {
  return node === '' || (service !== '' && meta['external-source'] !== undefined);
}
