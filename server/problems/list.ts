/** What is wrong: a function of the replicated state and the time. Its cost follows the number of problems, not of checks. */
import type { Problem } from '../../proto/schema/rpc/problems.ts';
import type { State } from '../fsm/state.ts';
import { openWarnings, type ServerWarning } from '../fsm/tables/server-warnings.ts';
import { counted, isFailing, isStarting } from './lifecycle.ts';
import { newestRows, type ProblemRow } from './state.ts';
import { subjectOf } from './subject.ts';

/** Most rows have ended, and those do not change with time. */
const unchanging = new WeakMap<ProblemRow, Problem>();

/** The open problems, and those that ended in the last 10 minutes. `elapsedMs` is the time of the cluster. */
export function listProblems(
  state: Readonly<State>,
  { elapsedMs }: { readonly elapsedMs: number },
): Problem[] {
  const toWallMs = state.events.timeMs - state.elapsedMs;
  const problems = [...state.earlierProblems.values(), ...newestRows(state)].map((row) => {
    if (isFailing(row)) return problemOf(counted(row, elapsedMs), toWallMs);
    if (!unchanging.has(row)) unchanging.set(row, problemOf(row, toWallMs));
    return unchanging.get(row)!;
  });
  return [
    ...problems,
    ...openWarnings(state).map((warning) => serverProblem(state, warning, elapsedMs + toWallMs)),
  ];
}

function problemOf(row: ProblemRow, toWallMs: number): Problem {
  const { subject, start, countedElapsedMs: _counted, expiresElapsedMs: _expires, ...fields } = row;
  const kindOnNode = subject.check === '' ? 'node' : 'check';
  return {
    ...subject,
    ...fields,
    kind: subject.node === '' ? 'service' : kindOnNode,
    severity: row.status === 'warning' ? 'warning' : 'critical',
    isStarting: isStarting(row),
    startPeriodUntilMs: start && start.elapsedMs + start.periodMs + toWallMs,
  };
}

function serverProblem({ catalog }: Readonly<State>, warning: ServerWarning, wallMs: number): Problem {
  const { node, output, offset, sinceMs } = warning;
  return {
    ...subjectOf(catalog, node),
    kind: 'server',
    key: `server ${warning.kind} ${warning.subject}`,
    id: `${offset}`,
    severity: 'warning',
    status: 'warning',
    output,
    offset,
    severityOffset: offset,
    sinceMs,
    criticalSinceMs: null,
    failingMs: Math.max(0, wallMs - sinceMs),
    criticalMs: 0,
    paused: '',
    isStarting: false,
    startPeriodUntilMs: null,
    isMarked: false,
    causes: [],
    ended: null,
  };
}
