/** What changes with time alone: a node becomes missing, the problem of a removed check ends, ended problems are deleted. */
import type { ApplyResult } from '../outcome.ts';
import { end, momentOf, type ProblemChange } from './lifecycle.ts';
import { reportMissing } from './nodes.ts';
import { isWaitingForChecks, updateService } from './services.ts';
import {
  type AbsentNode,
  allRows,
  deleteIn,
  newestRows,
  type ProblemRow,
  type ProblemsState,
  placeOf,
} from './state.ts';

/** Deleting can wait this long, so that one command deletes many rows. */
const deleteSlackMs = 60_000;

/** The command that the leader has to propose at this time of the cluster, or null. */
export function dueCommand(state: ProblemsState, { clusterMs }: { readonly clusterMs: number }) {
  const isDue =
    missingNodes(state, clusterMs).length > 0 ||
    removedRows(state, clusterMs).length > 0 ||
    oldRows(state, clusterMs - deleteSlackMs).length > 0 ||
    [...state.retiringNodes.values()].some((untilMs) => untilMs <= clusterMs);
  return isDue ? ({ kind: 'problems.expire', v: 1 } as const) : null;
}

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

function missingNodes({ absentNodes }: ProblemsState, clusterMs: number): AbsentNode[] {
  return [...absentNodes.values()].filter(
    ({ missingClusterMs }) => (missingClusterMs ?? Infinity) <= clusterMs,
  );
}

/** A service that lost its instances in a shutdown keeps its problem as long as they keep theirs. */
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

function oldRows(state: ProblemsState, clusterMs: number): ProblemRow[] {
  return allRows(state).filter((row) => row.ended !== null && isExpired(row, clusterMs));
}

function isExpired({ expiresClusterMs }: ProblemRow, clusterMs: number): boolean {
  return expiresClusterMs !== null && expiresClusterMs <= clusterMs;
}
