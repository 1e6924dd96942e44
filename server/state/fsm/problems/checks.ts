/**
 * Keeps the problems of checks up to date. The code reacts to events instead of reading the catalog, because
 * one command can contain both a failure and its recovery, and the catalog would only show the recovery.
 */

import {
  builtInChecks,
  isMaintenanceId,
  isReservedCheckId,
} from '../../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { startPeriodOf } from '../../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { deleteIn, setIn } from '../../catalog/by-node.ts';
import { type AppliedSelectors, fleetCheckOf, isRemovedFleetCheck } from '../applied-selection.ts';
import { countFailedStart, forgetFailedStarts } from './failed-starts.ts';
import { waitIfLate } from './late-failures.ts';
import { end, type Failure, fail, type Moment, momentOf, pause, put, storedOutput } from './lifecycle.ts';
import { afterShutdown, isStarting, startOf } from './start-period.ts';
import {
  counted,
  deleteRow,
  isFailing,
  newestRows,
  type ProblemChange,
  type ProblemRow,
  rowsOf,
} from './state.ts';
import { problemSubjectOf } from './subject.ts';

const badStatuses: ReadonlySet<string> = new Set(['warning', 'critical', 'stale']);
/**
 * How long an agent may take to register its checks again after its node has returned. A check that is not
 * registered again within this time is treated as removed.
 */
const registerMs = 60_000;

/** Handles the events `check.added` and `check.changed`. */
export function onCheckStatus(change: ProblemChange, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Check: check, To: status } = event;
  // Ignore a failure that is reported after the node has left, because it is normal for services to stop
  // while their host shuts down.
  if (catalog.node(node)?.state === 'left' && status !== 'passing') return;
  const at = momentOf(change, event);
  // The command that caused this event may also have removed the check from the catalog. In that case, take
  // the names and labels of the check from its stored problem.
  const known = catalog.check(node, check) === undefined ? state.problems.get(node)?.get(check) : undefined;
  const subject = {
    ...(known?.subject ?? problemSubjectOf(catalog, node, check)),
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
    const fleetCheck = fleetCheckAt(change, subject, row);
    const start = startOf(change, node, check);
    const failure: Failure = { subject, status, output, start, causes: [], fleetCheck };
    // The command may have replaced this result by a later one.
    const stored = change.catalog.check(node, check);
    const resultCause = stored?.status === status ? stored.resultCause : undefined;
    waitIfLate(
      change,
      fail(change, resultCause || row?.resultCause ? { ...failure, resultCause } : failure, at),
      at,
    );
  } else {
    if (checkStarts.get(node)?.has(check)) forgetFailedStarts(change, subject);
    deleteIn(checkStarts, node, check);
    end(change, row, at, 'passing', output);
  }
}

/**
 * Whether a check that the catalog shows as passing or a warning needs a new start period when it is registered
 * again. The check needs one if it now has no result, or if it fails within a minute after its node has returned.
 *
 * The event `check.added` begins all other start periods, but is missing here: after a power cut the check is
 * still in the catalog, so registering the check again adds nothing.
 */
export function startsAnew(
  { state, catalog, wallMs }: ProblemChange,
  node: string,
  { id, status }: { readonly id: string; readonly status: string },
): boolean {
  const before = catalog.check(node, id)?.status;
  const worked = before === 'passing' || before === 'warning';
  if (status === 'passing' || status === before || !worked) return false;
  const failure = state.problems.get(node)?.get('');
  const hasReturned = failure !== undefined && wallMs - (failure.ended?.atWallMs ?? wallMs) <= registerMs;
  return hasReturned || status === 'pending';
}

/**
 * Begins the start period of a target's check, whose agents have started at `clusterMs`. The check may have
 * become stale while they were away. That problem gets the period only if it has had none, so that an agent
 * that keeps restarting cannot hide the failure.
 */
export function startTarget(change: ProblemChange, node: string, check: string, clusterMs: number): void {
  const { checkStarts, problems } = change.state;
  setIn(checkStarts, node, check, Math.max(clusterMs, checkStarts.get(node)?.get(check) ?? -Infinity));
  const row = problems.get(node)?.get(check);
  if (row?.ended === null && row.status === 'stale' && row.start === null)
    put(change, { ...row, start: startOf(change, node, check) });
}

/**
 * Lets a newly registered check take over the problem of its predecessor, so that a crash loop is one
 * problem. Schedulers often register a restarted instance with new ids. The predecessor is therefore the
 * check with the same id, or else a removed check on the same node with the same check name and service name.
 */
function inheritProblem(change: ProblemChange, subject: ProblemSubject, at: Moment): void {
  const { state, catalog } = change;
  const { node, check } = subject;
  const row =
    state.problems.get(node)?.get(check) ??
    // If several removed checks match, take the check that failed last. Otherwise the runs of a crash loop
    // could alternate between two problems.
    (state.problemIndex.hasDeregistered(subject) ? rowsOf(state, node) : [])
      .filter(
        (other) =>
          other.subject.serviceName === subject.serviceName &&
          other.subject.checkName === subject.checkName &&
          (other.paused === 'deregistered' || (other.ended?.status === '' && isStarting(other))) &&
          catalog.check(node, other.subject.check) === undefined,
      )
      .sort((a, b) => b.countedClusterMs - a.countedClusterMs)[0];
  if (row === undefined) return;
  if (row.subject.check !== check) deleteRow(state, row);
  put(change, { ...afterShutdown(row, at.clusterMs), subject });
}

/**
 * Handles the events `check.removed` and `service.deregistered` by pausing or ending the problems of the
 * removed checks. `service.deregistered` means that all checks of that service instance were removed.
 */
export function onChecksRemoved(change: ProblemChange, event: HealthEvent): void {
  const at = momentOf(change, event);
  const rows =
    event.Check === ''
      ? rowsOf(change.state, event.Node).filter(({ subject }) => subject.service === event.Service)
      : [change.state.problems.get(event.Node)?.get(event.Check) ?? []].flat();
  for (const row of rows) {
    const { check } = row.subject;
    // rollcall removes a built-in check such as `_agent_disk` when the trouble is over, so that removal is
    // normally a recovery.
    if (isReservedCheckId(check)) end(change, row, at, endsInFailure(change, row) ? '' : 'passing');
    else pause(change, countFailedStart(change, row, at.clusterMs), 'deregistered', at);
  }
}

/** Ends the problems of the fleet checks that no longer apply to their hosts, also on hosts that are off. */
export function endRemovedFleetChecks(change: ProblemChange, definitions: AppliedSelectors): void {
  for (const row of newestRows(change.state)) {
    // In the problem of a service's check, the metadata of the service hides that of the host.
    const { node: name, meta } = (change.state.absentNodes.get(row.subject.node) ?? row).subject;
    const host = change.catalog.node(name) ?? { name, meta };
    if (isRemovedFleetCheck(definitions, fleetCheckAt(change, row.subject, row), host))
      end(change, row, momentOf(change), '');
  }
}

function fleetCheckAt(
  { catalog }: ProblemChange,
  { node, check }: ProblemSubject,
  problem?: ProblemRow,
): string {
  const row = catalog.check(node, check);
  return row === undefined ? (problem?.fleetCheck ?? '') : fleetCheckOf(row);
}

/**
 * Whether a built-in check was removed because things got worse, so that its removal must not be reported as
 * a recovery. This applies only to the check that warns when agents disagree about a target (a host or URL
 * without an agent). That check is also removed when all agents see the target fail, or when no agent is left
 * to check the target.
 */
function endsInFailure({ catalog }: ProblemChange, { subject: { node, check } }: ProblemRow): boolean {
  const isFailed = ({ id, status }: CheckRow) => !isReservedCheckId(id) && badStatuses.has(status);
  return check === builtInChecks.disagreement.id && catalog.checksOf(node).some(isFailed);
}

/**
 * Resumes the problems of a node's checks when the node returns after a failure or shutdown.
 *
 * If the catalog dropped a check when the node left, the agent has one minute to register the check again;
 * otherwise the problem ends. Checks that stayed in the catalog, such as the checks of a server, cause no
 * `check.added` event, so this function resumes their start periods and problems itself.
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
    // Skip the checks that this command has written. Each such check has its own event, which `onCheckStatus`
    // handles.
    if (id === serfHealth || isMaintenanceId(id) || modifyIndex === change.index) continue;
    const row = state.problems.get(node)?.get(id);
    if (row !== undefined && isFailing(row)) continue;
    if (row !== undefined) put(change, afterShutdown(row, at.clusterMs));
    setIn(state.checkStarts, node, id, at.clusterMs);
    observe(change, problemSubjectOf(catalog, node, id), status, output, at);
  }
}

/**
 * Keeps the details of a node's failing checks up to date in their problems. Names, labels, the length of the
 * start period and the output of external checks can change without an event, so this function copies them
 * from the catalog. Also forgets the start times of checks that no longer exist.
 */
export function refreshChecks(change: ProblemChange, node: string): void {
  const { state, catalog, index } = change;
  for (const id of state.checkStarts.get(node)?.keys() ?? []) {
    if (catalog.check(node, id) === undefined) deleteIn(state.checkStarts, node, id);
  }
  const isNodeWritten = catalog.node(node)?.modifyIndex === index;
  for (const row of state.problems.get(node)?.values() ?? []) {
    const check = isFailing(row) ? catalog.check(node, row.subject.check) : undefined;
    if (check === undefined) continue;
    const isWritten =
      isNodeWritten ||
      check.modifyIndex === index ||
      (check.serviceId !== '' && catalog.service(node, check.serviceId)?.modifyIndex === index);
    if (!isWritten) continue;
    put(change, {
      ...row,
      subject: problemSubjectOf(catalog, node, check.id),
      output: storedOutput(check.output),
      ...((check.resultCause || row.resultCause) && { resultCause: check.resultCause }),
      fleetCheck: fleetCheckOf(check),
      start:
        row.start && !row.start.isLateReport ? { ...row.start, periodMs: startPeriodOf(check) } : row.start,
    });
  }
}
