/**
 * Handles the changes to problems that happen when a deadline passes: a stopped node becomes missing, the
 * problem of a removed check ends, and old problems are deleted. The state machine reads no clock, so the
 * leader calls `dueCommand` regularly and proposes `problems.expire` when a deadline has passed.
 */
import type { ApplyResult } from '../outcome.ts';
import { overdueServices, reportOverdue } from './awaited-services.ts';
import { end, momentOf } from './lifecycle.ts';
import { reportMissing } from './nodes.ts';
import { byBeginning } from './problem-index.ts';
import { isWaitingForChecks, updateService } from './services.ts';
import {
  type AbsentNode,
  deleteRow,
  type ProblemChange,
  type ProblemRow,
  type ProblemsState,
  rowWithKey,
} from './state.ts';

/**
 * Maximum number of nodes or problems for which one `problems.expire` handles each kind of deadline that
 * writes events. If 5,000 nodes become missing in the same second, the leader proposes 25 commands, and other
 * work can run between them.
 */
export const deadlinesPerCommandMax = 200;

/**
 * How long the leader may postpone deleting an expired problem. Waiting lets one Raft command delete many
 * problems.
 */
const deleteSlackMs = 60_000;

/** Returns the command `problems.expire` if any deadline has passed at the given time, and otherwise null. */
export function dueCommand(state: ProblemChange['state'], { clusterMs }: { readonly clusterMs: number }) {
  const isDue =
    missingNodes(state, clusterMs).length > 0 ||
    overdueServices(state, clusterMs).length > 0 ||
    removedRows(state, clusterMs).length > 0 ||
    oldRows(state, clusterMs - deleteSlackMs).length > 0 ||
    [...state.retiringNodes.values()].some((untilMs) => untilMs <= clusterMs);
  return isDue ? ({ kind: 'problems.expire' } as const) : null;
}

/**
 * Applies the command `problems.expire`: handles the deadlines that have passed, up to
 * `deadlinesPerCommandMax`.
 */
export function applyExpire(change: ProblemChange, _body: object): ApplyResult {
  const { state } = change;
  const { clusterMs } = state;
  for (const absent of missingNodes(state, clusterMs).slice(0, deadlinesPerCommandMax))
    reportMissing(change, absent);
  for (const row of overdueServices(state, clusterMs).slice(0, deadlinesPerCommandMax))
    reportOverdue(change, row);
  for (const row of removedRows(state, clusterMs).sort(byBeginning).slice(0, deadlinesPerCommandMax)) {
    if (isWaitingForChecks(row)) updateService(change, row.subject.serviceName);
    else end(change, row, momentOf(change), '');
  }
  for (const row of oldRows(state, clusterMs)) deleteRow(state, row);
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
  const isExpectedBack = (key: string) => {
    const cause = rowWithKey(state, key);
    return cause?.ended === null && (cause.paused === 'left' || state.absentNodes.has(cause.subject.node));
  };
  return state.problemIndex.paused
    .dueAt(clusterMs)
    .filter((row) => isWaitingForChecks(row) || !row.causes.some(isExpectedBack));
}

/**
 * Returns the ended problems that are old enough to be deleted. The problems of failed instances that were
 * deregistered are kept, because they explain why their service is still down.
 */
function oldRows(state: ProblemsState, clusterMs: number): ProblemRow[] {
  const expired = state.problemIndex.ended.dueAt(clusterMs);
  if (expired.length === 0) return [];
  const needed = new Set([...state.removedInstances.values()].flatMap(({ causes }) => causes));
  return expired.filter(({ id, key }) => !needed.has(key) || state.earlierProblems.has(id));
}
