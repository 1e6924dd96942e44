/**
 * Turns the stored problems into the list that notifications, `rollcall problems`, the web page and metrics
 * use. The cost depends on the number of problems, and not on the number of checks.
 */

import { mapSliced, sortSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runAtOnce, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { openWarnings } from '../cluster/server-warnings.ts';
import { flappingAt } from '../notify/flaps.ts';
import type { State } from '../state.ts';
import { byBeginning } from './problem-index.ts';
import { serverProblem } from './servers.ts';
import { isStarting } from './start-period.ts';
import { allRows, counted, durationsOf, isFailing, type ProblemRow, rowsOf, rowWithKey } from './state.ts';

/**
 * Caches the list entries of problems that are paused or have ended. Most problems are in these states, and
 * their entries no longer change.
 */
const unchanging = new WeakMap<ProblemRow, Problem>();

type Now = { readonly clusterMs: number };

/** All open problems with their durations up to `now`, and the problems that ended in the last 10 minutes. */
export function listProblems(state: Readonly<State>, now: Now): Problem[] {
  return problemsOf(state, allRows(state), now);
}

/**
 * Lists the open problems. Faster than `listProblems` in a large cluster, where nearly all stored problems
 * have ended. An ended problem is included only if it may explain why a service is down: the service lists
 * that problem as a cause, or the problem ended because its check or node was removed.
 */
export function listOpenProblems(state: Readonly<State>, now: Now): Problem[] {
  return runAtOnce(listOpenProblemsInSteps(state, now));
}

/**
 * Like `listOpenProblems`, with pauses. The result has the problems as they were when this function was
 * called. With `keepsFlapping`, it has those of `flappingRows` too.
 */
export function listOpenProblemsInSteps(
  state: Readonly<State>,
  now: Now,
  keepsFlapping = false,
): Work<Problem[]> {
  const flapping = keepsFlapping ? flappingRows(state, now) : new Set<ProblemRow>();
  const { open, removed } = state.problemIndex;
  const causes = rowsOf(state, '').flatMap((row) => (row.ended === null ? row.causes : []));
  const explaining =
    causes.length === 0 ? [] : [...removed, ...causes.flatMap((key) => rowWithKey(state, key) ?? [])];
  const rows = [...new Set([...open, ...explaining, ...flapping])];
  const ofServers = problemsOf(state, [], now);
  function* steps(): Work<Problem[]> {
    const sorted = yield* sortSliced(rows, byBeginning);
    return (yield* mapSliced(sorted, (row) => entryOf(state, row, now, flapping))).concat(ofServers);
  }
  return steps();
}

/**
 * Lists the open problems for which `isWanted` is true, and all warnings about the servers. With `keepsFlapping`,
 * those of `flappingRows` count as open.
 */
export function findOpenProblems(
  state: Readonly<State>,
  now: Now,
  isWanted: (row: ProblemRow) => boolean,
  keepsFlapping = false,
): Problem[] {
  const flapping = keepsFlapping ? flappingRows(state, now) : new Set<ProblemRow>();
  const rows = new Set([...state.problemIndex.open, ...flapping].filter(isWanted));
  return [
    ...[...rows].sort(byBeginning).map((row) => entryOf(state, row, now, flapping)),
    ...problemsOf(state, [], now),
  ];
}

/** Returns the problems that flap. For people they stay open until they are steady, also while the check passes. */
function flappingRows(state: Readonly<State>, { clusterMs }: Now): Set<ProblemRow> {
  const rows = flappingAt(state.notify.flaps, clusterMs).flatMap(({ key, severity }) => {
    const row = rowWithKey(state, key);
    // The check of a host that is gone neither flaps nor passes: it has no results.
    if (row?.subject.check && state.catalog.node(row.subject.node)?.state !== 'alive') return [];
    // A warning that flaps must not hide that its check is critical now.
    return !row || (severity === 'warning' && row.ended === null && row.status !== 'warning') ? [] : row;
  });
  return new Set(rows);
}

function entryOf(
  state: Readonly<State>,
  row: ProblemRow,
  now: Now,
  flapping: ReadonlySet<ProblemRow>,
): Problem {
  const problem = listedProblem(state, row, now);
  if (!flapping.has(row)) return problem;
  const isPassing = row.ended?.status === 'passing' || row.ended?.status === 'alive';
  return { ...problem, ended: null, isFlapping: true, ...(isPassing && { isPassing }) };
}

function problemsOf(state: Readonly<State>, rows: readonly ProblemRow[], now: Now): Problem[] {
  const nowWallMs = now.clusterMs + toWallMsOf(state);
  return [
    ...rows.map((row) => listedProblem(state, row, now)),
    ...openWarnings(state).map((warning) => serverProblem(state, warning, nowWallMs)),
  ];
}

/** Returns the list entry of a stored problem, with its durations up to `now`. */
export function listedProblem(state: Readonly<State>, row: ProblemRow, { clusterMs }: Now): Problem {
  if (isFailing(row)) return problemOf(row, clusterMs, toWallMsOf(state));
  const known = unchanging.get(row);
  if (known !== undefined) return known;
  const problem = problemOf(row, clusterMs, toWallMsOf(state));
  unchanging.set(row, problem);
  return problem;
}

/** Adding this difference to a cluster time gives the wall clock time. */
function toWallMsOf(state: Readonly<State>): number {
  return state.events.wallMs - state.clusterMs;
}

/**
 * Converts a stored problem to a list entry. Adding `toWallMs` to a cluster time gives the wall clock time.
 */
function problemOf(row: ProblemRow, clusterMs: number, toWallMs: number): Problem {
  const durations = durationsOf(row, clusterMs);
  const { subject, start } = row;
  const kindOnNode = subject.check === '' ? 'node' : 'check';
  // Listing every field is many times faster than spreading `subject` and `row` into one object.
  return {
    node: subject.node,
    service: subject.service,
    serviceName: subject.serviceName,
    check: subject.check,
    checkName: subject.checkName,
    tags: subject.tags,
    datacenter: subject.datacenter,
    labels: subject.labels,
    meta: subject.meta,
    nodes: subject.nodes,
    key: row.key,
    id: row.id,
    status: row.status,
    output: row.output,
    ...(row.resultCause && { resultCause: row.resultCause }),
    offset: row.offset,
    severityOffset: row.severityOffset,
    sinceWallMs: row.sinceWallMs,
    criticalSinceWallMs: row.criticalSinceWallMs,
    failingMs: durations.failingMs,
    criticalMs: durations.criticalMs,
    earlierMs: row.earlierMs,
    healthyMs: row.healthyMs,
    reopenedWallMs: row.reopenedWallMs,
    ...(row.improved && { improvedOffset: row.improved.offset }),
    ...(row.downOffset && { downOffset: row.downOffset }),
    paused: row.paused,
    isMarked: row.isMarked,
    causes: row.causes,
    ended: row.ended,
    kind: subject.node === '' ? 'service' : kindOnNode,
    severity: row.status === 'warning' ? 'warning' : 'critical',
    isStarting: start !== null && isStarting(counted(row, clusterMs)),
    startPeriodUntilWallMs: start && start.clusterMs + start.periodMs + toWallMs,
  };
}
