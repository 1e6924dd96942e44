/**
 * The reasons of `list.ts` that apply to all receivers, in the order of that list.
 *
 * After a restore, a problem waits at most 90 s for its agent to confirm it.
 */

import { failedInSilenceOrMaintenance, lastedMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import {
  holdingRootOf,
  parentMaintenanceMsMax,
  plannedOfFailure,
} from '../../../state/fsm/causes/held-back.ts';
import { namedOf } from '../../../state/fsm/silences/planned-suppression.ts';
import { earliest, never } from '../../now.ts';
import { needsConfirmation } from '../lost-history.ts';
import { canRecheck, recheckMsMax, recheckPollMs } from '../rechecks.ts';
import { inputOf } from '../reconcile/inputs.ts';
import type { Pass } from '../reconcile/pass.ts';
import { defaultDelayMs } from '../routing/routing.ts';
import type { Suppression } from './reason.ts';
import { hidesOtherHosts, silenceOfService, stoppedHosts } from './service-silences.ts';

/** The servers were restored, and the agent has not yet confirmed that the problem still exists. */
export function unconfirmed(pass: Pass, problem: Problem): Suppression | null {
  const { state, isConfirmed } = pass.input;
  if (!needsConfirmation(state, problem, pass.now.clusterMs) || isConfirmed?.(problem)) return null;
  // An agent that finds the catalog up to date writes nothing, so look again in a second.
  pass.hasReached(pass.now.clusterMs + 1_000);
  return {
    kind: 'unconfirmed',
    reason: 'the servers have lost recent changes, and wait for a current result',
  };
}

/**
 * A silence or maintenance covers the problem, or all hosts of its site, or all failed instances of its
 * service.
 */
export function silenceOrMaintenance(pass: Pass, problem: Problem): Suppression | null {
  const { state } = pass.input;
  if (problem.kind === 'service')
    return pass.noteInputs((inputs) => silenceOfService(state, problem, pass.now.wallMs, inputs));
  pass.noteNodeOf(problem);
  return plannedOfFailure(state, namedOf(problem), pass.now.wallMs);
}

/** A parent is down or in maintenance. The receivers of a critical problem are told of that root instead. */
export function failedParent(pass: Pass, problem: Problem): Suppression | null {
  if (problem.kind === 'service') return null;
  const parent = pass.noteInputs((inputs) =>
    holdingRootOf(pass.input.state, problem, pass.now.wallMs, inputs),
  );
  if (parent === null) return null;
  // The maintenance of a parent holds a problem back only for a limited time, so look again then.
  if (problem.ended === null && problem.paused === '')
    pass.hasReached(pass.now.clusterMs + parentMaintenanceMsMax - lastedMs(problem));
  return { kind: 'parent', reason: parent.reason, parent };
}

/**
 * The check or its agent is new, and has a minute to pass by default. A check that passes in the `recheck`
 * after that period has started in time too.
 */
export function startPeriod({ before, input }: Pass, problem: Problem): Suppression | null {
  const { id, isStarting, ended, kind, serviceName } = problem;
  if (isStarting && kind === 'service' && stoppedHosts(input.state, serviceName).length > 1)
    return { kind: 'start_period', reason: 'its hosts were just shut down, and may only be rebooting' };
  const record = ended?.status === 'passing' ? before.records.get(id) : undefined;
  const wasRechecked =
    record?.suppressedBy === 'start_period' && (record.releasedClusterMs !== null || record.ended !== null);
  return isStarting || wasRechecked
    ? { kind: 'start_period', reason: 'it or its agent has just started or reconnected' }
    : null;
}

/**
 * A silence, maintenance, failed parent or start period has ended, but the check's result is from before
 * that, and the fault may have been repaired since. The suppression keeps its kind until the check has run
 * again. See `rechecks.ts`.
 */
export function recheck(pass: Pass, problem: Problem): Suppression | null {
  const { state, isRechecked } = pass.input;
  const { suppressedBy, releasedClusterMs = null, parent = '' } = pass.before.records.get(problem.id) ?? {};
  const kind = suppressedBy === undefined ? firstKindOf(problem) : suppressedBy;
  if (kind === null || kind === 'unconfirmed') return null;
  // A stale check can become critical while it has time to recover, and then needs a new result too.
  const isStale = kind === 'parent' && problem.ended === null && problem.status === 'stale';
  const mayFail = isStale && (releasedClusterMs === null || !pass.hasReached(releasedClusterMs));
  if (isRechecked === undefined || !(mayFail || canRecheck(state, problem))) return null;
  // The check runs again at `releasedClusterMs`. That is null in the first pass after the suppression, and
  // after a parent it lies in the future, because the problem first gets time to recover.
  if (releasedClusterMs === null || pass.hasReached(releasedClusterMs)) {
    // Each leader begins the wait anew, so a server that keeps restarting would never end it.
    const isOverdue = pass.now.clusterMs - (releasedClusterMs ?? never) >= recheckMsMax;
    if (releasedClusterMs !== null && (isOverdue || isRechecked(problem, releasedClusterMs))) return null;
    pass.hasReached(pass.now.clusterMs + recheckPollMs);
  }
  const isRecovering = kind === 'parent' && (releasedClusterMs ?? never) > pass.now.clusterMs;
  // The status page shows the old result as an outage meanwhile, so the check also runs at the start of that time.
  if (isRecovering && releasedClusterMs !== null && !isStale) isRechecked(problem, releasedClusterMs - 1);
  const reason = isRecovering
    ? 'it gets time to recover after its parent'
    : 'rollcall waits for a new result';
  return { kind, reason, isRechecking: true, ...(isRecovering && { returnedParent: parent }) };
}

/** Returns what suppressed a problem that has no record, because it began after the last pass. */
function firstKindOf(problem: Problem) {
  if (failedInSilenceOrMaintenance(problem)) return 'silence';
  return problem.sinceWallMs < (problem.startPeriodUntilWallMs ?? -never) ? 'start_period' : null;
}

/**
 * The problem is about a whole service, and all checks and hosts that keep it down are suppressed. The start
 * period of a new instance does not count if an earlier instance has failed to start, because a crash loop
 * would otherwise never be told.
 */
export function suppressedCauses(pass: Pass, problem: Problem): Suppression | null {
  if (problem.causes.length === 0) return null;
  pass.inputs.add(inputOf('failedStarts', problem.serviceName));
  const failedWallMs = earliest(
    pass.before.problems.failedStarts.get(problem.serviceName),
    ({ sinceWallMs, failingMs }) =>
      sinceWallMs >= problem.sinceWallMs - defaultDelayMs ? sinceWallMs + failingMs : never,
  );
  const all = pass.causes(problem).map((cause) => {
    const found = pass.suppression(cause);
    return found?.kind === 'start_period' && cause.sinceWallMs > failedWallMs ? null : found;
  });
  if (all.includes(null)) return null;
  pass.inputs.add(inputOf('services', problem.serviceName));
  if (hidesOtherHosts(pass.input.state, problem, pass.causes(problem), pass.now.wallMs)) return null;
  // As for a check, a root that can be notified wins.
  return all.find((each) => each?.parent?.isSilenced === false) ?? all[0] ?? null;
}
