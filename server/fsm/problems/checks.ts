/**
 * Keeps the problems of checks up to date. The code reacts to events instead of reading the catalog, because one command can contain
 * both a failure and its recovery, and the catalog would only show the recovery.
 */

import { builtInChecks, isMaintenanceId, isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { startPeriodOf } from '../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import { end, fail, type Moment, momentOf, pause, put, storedOutput } from './lifecycle.ts';
import { afterRemoval, afterShutdown, isStarting, startOf } from './start-period.ts';
import { counted, deleteIn, isFailing, type ProblemChange, type ProblemRow, rowsOf, setIn } from './state.ts';
import { subjectOf } from './subject.ts';

const badStatuses: ReadonlySet<string> = new Set(['warning', 'critical', 'stale']);
/** How long an agent may take to register its checks again after its node has returned. A check that is not back by then was removed. */
const registerMs = 60_000;

/** Handles the events `check.added` and `check.changed`. */
export function onCheckStatus(change: ProblemChange, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Check: check, To: status } = event;
  // Services stop while their host shuts down. A failure that arrives after the node has left is therefore no problem.
  if (catalog.node(node)?.state === 'left' && status !== 'passing') return;
  const at = momentOf(change, event);
  // The same command may have removed the check again. Its names and labels are then only known from its problem.
  const known = catalog.check(node, check) === undefined ? state.problems.get(node)?.get(check) : undefined;
  const subject = {
    ...(known?.subject ?? subjectOf(catalog, node, check)),
    service: event.Service,
    serviceName: event.ServiceName,
  };
  if (event.Kind === 'check.added') {
    setIn(state.checkStarts, node, check, at.clusterMs);
    inheritProblem(change, subject, at);
  }
  observe(change, subject, status, event.Output, at);
}

/** Pauses, continues or ends the problem of a check according to its new status. */
function observe(
  change: ProblemChange,
  subject: ProblemSubject,
  status: string,
  output: string,
  at: Moment,
): void {
  const { problems, checkStarts } = change.state;
  const { node, check } = subject;
  const row = problems.get(node)?.get(check);
  if (status === 'pending') {
    pause(change, row, 'pending', at);
  } else if (badStatuses.has(status)) {
    fail(change, { subject, status, output, start: startOf(change, node, check), causes: [] }, at);
  } else {
    deleteIn(checkStarts, node, check);
    end(change, row, at, 'passing', output);
  }
}

/**
 * Whether the registration of a check that was passing means that the check is starting again, and so needs a new start period. That is
 * the case if the check has no result, or if it fails within a minute after its node has returned. The event `check.added` does not
 * cover this: after a power cut the check is still in the catalog, so registering it again adds nothing.
 */
export function startsAnew(
  { state, catalog, wallMs }: ProblemChange,
  node: string,
  { id, status }: { readonly id: string; readonly status: string },
): boolean {
  if (status === 'passing' || catalog.check(node, id)?.status !== 'passing') return false;
  const failure = state.problems.get(node)?.get('');
  const hasReturned = failure !== undefined && wallMs - (failure.ended?.atWallMs ?? wallMs) <= registerMs;
  return hasReturned || status === 'pending';
}

/**
 * Lets a newly registered check take over the problem of its predecessor, so that a crash loop is one problem. Schedulers often register
 * a restarted instance with new ids. The predecessor is therefore the check with the same id, or else a removed check on the same node
 * with the same check name and service name.
 */
function inheritProblem(change: ProblemChange, subject: ProblemSubject, at: Moment): void {
  const { state, catalog } = change;
  const { node, check } = subject;
  const row =
    state.problems.get(node)?.get(check) ??
    // Take the predecessor that failed last. Otherwise the runs of a crash loop could alternate between two problems.
    rowsOf(state, node)
      .filter(
        (other) =>
          other.subject.serviceName === subject.serviceName &&
          other.subject.checkName === subject.checkName &&
          (other.paused === 'deregistered' || (other.ended?.status === '' && isStarting(other))) &&
          catalog.check(node, other.subject.check) === undefined,
      )
      .sort((a, b) => b.countedClusterMs - a.countedClusterMs)[0];
  if (row === undefined) return;
  if (row.subject.check !== check) deleteIn(state.problems, node, row.subject.check);
  put(change, { ...afterShutdown(row, at.clusterMs), subject });
}

/** Handles the events `check.removed` and `service.deregistered`. The second event stands for all checks of the instance. */
export function onChecksRemoved(change: ProblemChange, event: HealthEvent): void {
  const at = momentOf(change, event);
  for (const row of rowsOf(change.state, event.Node)) {
    const { check, service } = row.subject;
    if (event.Check === '' ? service !== event.Service : check !== event.Check) continue;
    // rollcall removes a built-in check such as `_agent_disk` when the trouble is over, so that removal is normally a recovery.
    if (isReservedCheckId(check)) end(change, row, at, endsInFailure(change, row) ? '' : 'passing');
    else pause(change, afterRemoval(change, row, at.clusterMs), 'deregistered', at);
  }
}

/**
 * Whether the removal of a built-in check must not be reported as a recovery. The check which says that the agents disagree about a
 * target is also removed when all agents see the target fail, or when no agent is left to check the target.
 */
function endsInFailure({ catalog }: ProblemChange, { subject: { node, check } }: ProblemRow): boolean {
  const isFailed = ({ id, status }: CheckRow) => !isReservedCheckId(id) && badStatuses.has(status);
  return check === builtInChecks.disagreement.id && catalog.checksOf(node).some(isFailed);
}

/**
 * Continues the problems of the checks of a node that has returned.
 *
 * Checks that the catalog dropped when the node left get a minute to be registered again; after that their problems end. Checks that are
 * still in the catalog, as those of a server are, cause no `check.added`, so their start period and their problem are resumed here.
 */
export function resumeChecks(change: ProblemChange, node: string, at: Moment): void {
  const { state, catalog } = change;
  for (const row of rowsOf(state, node)) {
    if (row.ended !== null || catalog.check(node, row.subject.check) !== undefined) continue;
    put(change, {
      ...counted(row, at.clusterMs),
      paused: row.paused || 'left',
      expiresClusterMs: state.clusterMs + registerMs,
    });
  }
  for (const { id, status, output, modifyIndex } of catalog.checksOf(node)) {
    // A check that this command has written has an event of its own, which `onCheckStatus` handles.
    if (id === serfHealth || isMaintenanceId(id) || modifyIndex === change.index) continue;
    const row = state.problems.get(node)?.get(id);
    if (row !== undefined && isFailing(row)) continue;
    if (row !== undefined) put(change, afterShutdown(row, at.clusterMs));
    setIn(state.checkStarts, node, id, at.clusterMs);
    observe(change, subjectOf(catalog, node, id), status, output, at);
  }
}

/**
 * Copies changes that cause no event from the catalog into the failing problems of a node: names, labels, the length of the start period,
 * and the output of external checks. Also forgets the start times of checks that no longer exist.
 */
export function refreshChecks(change: ProblemChange, node: string): void {
  const { state, catalog, index } = change;
  for (const id of state.checkStarts.get(node)?.keys() ?? []) {
    if (catalog.check(node, id) === undefined) deleteIn(state.checkStarts, node, id);
  }
  for (const row of rowsOf(state, node)) {
    const check = isFailing(row) ? catalog.check(node, row.subject.check) : undefined;
    if (check === undefined) continue;
    const sources = [check, catalog.service(node, check.serviceId), catalog.node(node)];
    if (!sources.some((source) => source?.modifyIndex === index)) continue;
    put(change, {
      ...row,
      subject: subjectOf(catalog, node, check.id),
      output: storedOutput(check.output),
      start: row.start && { ...row.start, periodMs: startPeriodOf(check) },
    });
  }
}
