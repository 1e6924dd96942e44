/** Problems of checks. They follow the events, because one command can contain a failure and its recovery. */

import { builtInChecks, isMaintenanceId, isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { startPeriodOf } from '../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import {
  counted,
  end,
  fail,
  isFailing,
  isStarting,
  type Moment,
  momentOf,
  outputLengthMax,
  type ProblemChange,
  pause,
  put,
  restarted,
  restartsMax,
} from './lifecycle.ts';
import { deleteIn, newestRows, type ProblemRow, rowsOf, setIn } from './state.ts';
import { subjectOf } from './subject.ts';

const badStatuses: ReadonlySet<string> = new Set(['warning', 'critical', 'stale']);
/** How long an agent that has returned may take to register its checks again. */
const registerMs = 60_000;

/** For `check.added` and `check.changed`. */
export function onCheckStatus(change: ProblemChange, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Check: check, To: status } = event;
  // Checks fail while their host shuts down.
  if (catalog.node(node)?.state === 'left' && status !== 'passing') return;
  const at = momentOf(change, event);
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

/** Whether an agent registers a check without its earlier result. After a power cut its row still exists, so there is no `check.added`. */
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

/** Null if the check has passed. */
export function startOf({ state, catalog }: ProblemChange, node: string, id: string): ProblemRow['start'] {
  const clusterMs = state.checkStarts.get(node)?.get(id);
  if (clusterMs === undefined) return null;
  return { clusterMs, periodMs: startPeriodOf(catalog.check(node, id) ?? { id, definition: {} }) };
}

/** Schedulers register a restarted instance with new ids. Its check takes over the problem of a removed check with the same names. */
function inheritProblem(change: ProblemChange, subject: ProblemSubject, at: Moment): void {
  const { state, catalog } = change;
  const { node, check } = subject;
  const row =
    state.problems.get(node)?.get(check) ??
    // The newest, or a crash loop would take turns between two problems.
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
  put(change, { ...afterReturn(row, at), subject });
}

/** A start period that a shutdown has interrupted begins again. */
function afterReturn(row: ProblemRow, { clusterMs }: Moment): ProblemRow {
  return row.paused === 'left' && isStarting(row) ? restarted(row, clusterMs) : row;
}

/** For `check.removed` and `service.deregistered`. */
export function onChecksRemoved(change: ProblemChange, event: HealthEvent): void {
  const at = momentOf(change, event);
  for (const row of rowsOf(change.state, event.Node)) {
    const { check, service } = row.subject;
    if (event.Check === '' ? service !== event.Service : check !== event.Check) continue;
    // Built-in checks are removed when their cause has ended.
    if (isReservedCheckId(check)) end(change, row, at, endsInFailure(change, row) ? '' : 'passing');
    else pause(change, afterRemoval(change, row, at), 'deregistered', at);
  }
}

/** It is no recovery if the agents of a target agree again because all of them see the failure, or none is left. */
function endsInFailure({ catalog }: ProblemChange, { subject: { node, check } }: ProblemRow): boolean {
  const isFailed = ({ id, status }: CheckRow) => !isReservedCheckId(id) && badStatuses.has(status);
  return check === builtInChecks.disagreement.id && catalog.checksOf(node).some(isFailed);
}

/**
 * Ends the start period if the same check was removed without passing on other nodes, one after the other. That is decided at the
 * removal, so that the instance which ends such a crash loop has its whole period. A problem of the service already reports the loop.
 */
function afterRemoval({ state }: ProblemChange, row: ProblemRow, at: Moment): ProblemRow {
  if (row.subject.service === '' || !isFailing(row) || !isStarting(counted(row, at.clusterMs))) return row;
  const { node, serviceName, checkName } = row.subject;
  if (state.problems.get('')?.get(serviceName)?.ended === null) return row;
  const failedStarts = newestRows(state).filter(
    ({ subject, start, paused, ended }) =>
      start !== null &&
      (paused === 'deregistered' || ended?.status === '') &&
      subject.node !== node &&
      subject.serviceName === serviceName &&
      subject.checkName === checkName,
  );
  // One problem stands for the whole loop, as long as its row is kept.
  if (!failedStarts.every(isStarting)) return row;
  let startMs = row.start!.clusterMs;
  for (let restarts = 0; restarts <= restartsMax; restarts++) {
    const before = failedStarts.filter(
      (other) => other.countedClusterMs <= startMs && other.start!.clusterMs < startMs,
    );
    if (before.length === 0) return row;
    startMs = before.reduce((newestMs, { start }) => Math.max(newestMs, start!.clusterMs), -Infinity);
  }
  return { ...row, start: { clusterMs: row.start!.clusterMs, periodMs: 0 } };
}

/** A server still has its checks when it returns. Other agents register theirs again, unless they were removed meanwhile. */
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
    // Checks that this command has written have their own events.
    if (id === serfHealth || isMaintenanceId(id) || modifyIndex === change.index) continue;
    const row = state.problems.get(node)?.get(id);
    if (row !== undefined && isFailing(row)) continue;
    if (row !== undefined) put(change, afterReturn(row, at));
    setIn(state.checkStarts, node, id, at.clusterMs);
    observe(change, subjectOf(catalog, node, id), status, output, at);
  }
}

/** Takes over what changes without an event: names, labels, start periods, and the output of external checks. */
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
      output: check.output.slice(0, outputLengthMax),
      start: row.start && { ...row.start, periodMs: startPeriodOf(check) },
    });
  }
}
