/** What is wrong: a function of the replicated state and the time. Its cost follows the number of problems, not of checks. */
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { State } from '../state.ts';
import { openWarnings } from '../tables/server-warnings.ts';
import { counted, isFailing, isStarting } from './lifecycle.ts';
import { serverProblem } from './servers.ts';
import { allRows, type ProblemRow, rowsOf } from './state.ts';

/** Most rows have ended, and those do not change with time. */
const unchanging = new WeakMap<ProblemRow, Problem>();

type Now = { readonly clusterMs: number };

/** The open problems, and those that ended in the last 10 minutes. `clusterMs` is the time of the cluster. */
export function listProblems(state: Readonly<State>, now: Now): Problem[] {
  return problemsOf(state, allRows(state), now);
}

/**
 * As `listProblems`, with only those ended problems that can explain an open one: its causes, and checks that were removed. Nearly all
 * problems of a large cluster have ended.
 */
export function listOpenProblems(state: Readonly<State>, now: Now): Problem[] {
  const causes = new Set(rowsOf(state, '').flatMap((row) => (row.ended === null ? row.causes : [])));
  const isNeeded = ({ ended, key }: ProblemRow) =>
    ended === null || (causes.size > 0 && (ended.status === '' || causes.has(key)));
  return problemsOf(state, allRows(state).filter(isNeeded), now);
}

function problemsOf(state: Readonly<State>, rows: readonly ProblemRow[], { clusterMs }: Now): Problem[] {
  const toWallMs = state.events.wallMs - state.clusterMs;
  const problems = rows.map((row) => {
    if (isFailing(row)) return problemOf(counted(row, clusterMs), toWallMs);
    const known = unchanging.get(row);
    if (known !== undefined) return known;
    const problem = problemOf(row, toWallMs);
    unchanging.set(row, problem);
    return problem;
  });
  return [
    ...problems,
    ...openWarnings(state).map((warning) => serverProblem(state, warning, clusterMs + toWallMs)),
  ];
}

function problemOf(row: ProblemRow, toWallMs: number): Problem {
  const { subject, start } = row;
  const kindOnNode = subject.check === '' ? 'node' : 'check';
  // Written out key by key, which is many times faster than merging the two objects.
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
    offset: row.offset,
    severityOffset: row.severityOffset,
    sinceWallMs: row.sinceWallMs,
    criticalSinceWallMs: row.criticalSinceWallMs,
    failingMs: row.failingMs,
    criticalMs: row.criticalMs,
    earlierMs: row.earlierMs,
    paused: row.paused,
    isMarked: row.isMarked,
    causes: row.causes,
    ended: row.ended,
    kind: subject.node === '' ? 'service' : kindOnNode,
    severity: row.status === 'warning' ? 'warning' : 'critical',
    isStarting: isStarting(row),
    startPeriodUntilWallMs: start && start.clusterMs + start.periodMs + toWallMs,
  };
}
