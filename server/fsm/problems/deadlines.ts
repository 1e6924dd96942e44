/**
 * Handles the changes to problems that happen when a deadline passes: a stopped node becomes missing, the
 * problem of a removed check ends, and old problems are deleted. The state machine reads no clock, so the
 * leader calls `dueCommand` regularly and proposes `problems.expire` when a deadline has passed.
 */
import type { ApplyResult } from '../outcome.ts';
import { end, momentOf } from './lifecycle.ts';
import { reportMissing } from './nodes.ts';
import { isWaitingForChecks, updateService } from './services.ts';
import {
  type AbsentNode,
  allRows,
  deleteIn,
  newestRows,
  type ProblemChange,
  type ProblemRow,
  type ProblemsState,
  placeOf,
} from './state.ts';

/**
 * How long the leader may postpone deleting an expired problem. Waiting lets one Raft command delete many
 * problems.
 */
const deleteSlackMs = 60_000;

/** Returns the command `problems.expire` if any deadline has passed at the given time, and otherwise null. */
export function dueCommand(state: ProblemsState, { clusterMs }: { readonly clusterMs: number }) {
  const isDue =
    missingNodes(state, clusterMs).length > 0 ||
    removedRows(state, clusterMs).length > 0 ||
    oldRows(state, clusterMs - deleteSlackMs).length > 0 ||
    [...state.retiringNodes.values()].some((untilMs) => untilMs <= clusterMs);
  return isDue ? ({ kind: 'problems.expire', v: 1 } as const) : null;
}

/** Applies the command `problems.expire`: handles every deadline that has passed. */
export function applyExpire(change: ProblemChange, _body: object): ApplyResult {
  const { state } = change;
  const { clusterMs } = state;
  for (const absent of missingNodes(state, clusterMs)) reportMissing(change, absent);
  for (const row of removedRows(state, clusterMs)) {
    if (isWaitingForChecks(row)) updateService(change, row.subject.serviceName);
    else end(change, row, momentOf(change), '');
  }
  for (const row of oldRows(state, clusterMs)) {
    if (!state.earlierProblems.delete(row.id)) deleteIn(state.problems, ...placeOf(row.subject));
  }
  for (const [node, untilMs] of state.retiringNodes)
    if (untilMs <= clusterMs) state.retiringNodes.delete(node);
  return {};
}

/** The stopped nodes that have not returned within their `missing_after` and have not been reported yet. */
function missingNodes({ absentNodes }: ProblemsState, clusterMs: number): AbsentNode[] {
  return [...absentNodes.values()].filter(
    ({ missingClusterMs }) => (missingClusterMs ?? Infinity) <= clusterMs,
  );
}

/**
 * Returns the paused problems whose deadline has passed. The problem of a service is left out while one of
 * the checks or nodes that caused it is on a host that is expected back, because shutting down the host of a
 * failing instance does not repair the service.
 */
function removedRows(state: ProblemsState, clusterMs: number): ProblemRow[] {
  const open = newestRows(state).filter(({ ended }) => ended === null);
  const expired = open.filter((row) => isExpired(row, clusterMs));
  if (expired.length === 0) return [];
  const staying = new Set(
    open
      .filter((row) => row.paused === 'left' || state.absentNodes.has(row.subject.node))
      .map(({ key }) => key),
  );
  return expired.filter((row) => isWaitingForChecks(row) || !row.causes.some((key) => staying.has(key)));
}

/**
 * Returns the ended problems that are old enough to be deleted. The problems of failed instances that were
 * deregistered are kept, because they explain why their service is still down.
 */
function oldRows(state: ProblemsState, clusterMs: number): ProblemRow[] {
  const needed = new Set([...state.removedInstances.values()].flatMap(({ causes }) => causes));
  const isNeeded = ({ id, key }: ProblemRow) => needed.has(key) && !state.earlierProblems.has(id);
  return allRows(state).filter((row) => row.ended !== null && isExpired(row, clusterMs) && !isNeeded(row));
}

function isExpired({ expiresClusterMs }: ProblemRow, clusterMs: number): boolean {
  return expiresClusterMs !== null && expiresClusterMs <= clusterMs;
}
