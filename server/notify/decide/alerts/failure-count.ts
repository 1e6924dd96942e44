/**
 * Counts the failures of each check, node and service, which decides when it begins to flap. See `phaseOf`.
 *
 * A failure counts once an alert about it is due, also if that is only the alert of the event log. So
 * failures in maintenance or behind a failed parent do not make the next real failure look like flapping.
 *
 * If the third failure has already lasted a minute, or has outlasted a start period, when it counts, it is
 * told as an ordinary failure, and flapping begins only with the fourth.
 */
import type { Severity } from '../../../../proto/schema/notify/config.ts';
import { severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { lastRemovalClusterMs } from '../../../state/fsm/availability/state.ts';
import {
  type Failures,
  type FlapSubject,
  flapName,
  isFailing,
  lastingMs,
  type Period,
  periodOf,
  windowMs,
} from '../../../state/fsm/notify/flaps.ts';
import { never } from '../../now.ts';
import { inputOf } from '../reconcile/inputs.ts';
import type { Pass } from '../reconcile/pass.ts';

const failuresMin = 3;

/**
 * Notes the end of a failure that has counted, and each change of what is flapping. Call it before the alerts
 * of the key are updated.
 */
export function noteChanges(pass: Pass, key: string): void {
  for (const severity of ['critical', 'warning'] as const) {
    const subject = { key, severity };
    const flap = pass.failures(subject);
    if (flap === undefined) continue;
    const problem = pass.newest(key);
    const wasFlapping = pass.flapPhase(subject) !== 'no';
    const flapping = wasFlapping && problem !== undefined && !isGone(pass, problem);
    const failures = withChange(pass, flap, severity, problem, flapping);
    if (
      failures !== flap.periods ||
      flapping !== wasFlapping ||
      (flapping && !pass.before.flap.get(flapName(key, severity))?.periods)
    )
      store(pass, subject, flapping, failures);
  }
}

/** Returns `flap.periods` itself if `problem` has not changed. */
function withChange(
  pass: Pass,
  flap: Failures,
  severity: Severity,
  problem: Problem | undefined,
  isFlapping: boolean,
): readonly Period[] {
  const { clusterMs } = pass.now;
  const failures = flap.periods;
  const fails = problem?.ended === null && (severity === 'warning' || problem.severity === 'critical');
  if (isFailing(flap)) {
    const { fromClusterMs } = failures.at(-1)!;
    return fails ? failures : failures.with(-1, periodOf(pass.now, fromClusterMs, clusterMs - fromClusterMs));
  }
  if (!isFlapping || problem === undefined || problem.isStarting) return failures;
  if (fails) return [...failures, periodOf(pass.now, clusterMs - pass.unchangedMs(problem.id), never)];
  // A failure can begin and end between two passes, for example while there is no leader.
  const wasMissed = problem.severity === severity && problem.severityOffset > pass.seenOffset;
  return wasMissed ? [...failures, periodOf(pass.now, clusterMs, 0)] : failures;
}

/** Counts the failure of `problem` if its first alert has just become due. Call it after `findPending`. */
export function countFailure(pass: Pass, problem: Problem): void {
  const before = pass.before.records.get(problem.id)?.due ?? [];
  for (const { severity, severityOffset, isNotified } of pass.record(problem.id)!.due) {
    if (
      isNotified ||
      before.some((due) => due.severity === severity && due.severityOffset === severityOffset)
    )
      continue;
    const subject = { key: problem.key, severity };
    const flap = pass.failures(subject);
    const isOver = problem.ended !== null || problem.severity !== severity;
    const hasJustEnded = isOver && pass.changedFlaps.has(flapName(problem.key, severity));
    if (isFailing(flap) || hasJustEnded || pass.flapPhase(subject) !== 'no') continue;
    const { clusterMs } = pass.now;
    const lastedMs = pass.unchangedMs(problem.id);
    const isLasting = lastedMs >= lastingMs;
    const removedClusterMs = lastRemovalClusterMs(pass.input.state, problem.node);
    const earlier = recentOf(pass, flap).filter(({ fromClusterMs }) => fromClusterMs > removedClusterMs);
    const count = 1 + earlier.filter(({ fromClusterMs }) => clusterMs - fromClusterMs <= windowMs).length;
    // A failure that has lasted through a silence or a start period is no sign of flapping by itself.
    const wasStarting = severitySinceWallMs(problem, severity) < (problem.startPeriodUntilWallMs ?? -never);
    const flapping = count - Number(isLasting || wasStarting) >= failuresMin && !isGone(pass, problem);
    const failure = periodOf(pass.now, clusterMs - (isLasting ? lastedMs : 0), isOver ? 0 : never);
    store(pass, subject, flapping, [...earlier, failure]);
  }
}

/**
 * What was removed or retired cannot flap any more, and a missing host has been off for long. Five minutes
 * after an instance was deregistered, its end would seem to be about the instance that has replaced it.
 */
function isGone({ input, inputs }: Pass, { node, service, status, ended }: Problem): boolean {
  if (status === 'missing' || ended?.status === '' || ended?.status === 'left') return true;
  if (ended === null || node === '') return false;
  inputs.add(inputOf('nodeSettings', node));
  const { catalog, absentNodes } = input.state;
  if (catalog.node(node) === undefined) return !absentNodes.has(node);
  return (
    service !== '' && catalog.node(node)!.state === 'alive' && catalog.service(node, service) === undefined
  );
}

/** Whether a failure that counted has ended in `problem`, before that problem was last reopened. */
export function hasEarlierFailure(pass: Pass, problem: Problem, severity: Severity): boolean {
  const { key, sinceWallMs, reopenedWallMs = sinceWallMs } = problem;
  const toClusterMs = pass.now.clusterMs - pass.now.wallMs;
  return recentOf(pass, pass.failures({ key, severity })).some(
    ({ fromClusterMs, lengthMs }) =>
      fromClusterMs < reopenedWallMs + toClusterMs && fromClusterMs + lengthMs >= sinceWallMs + toClusterMs,
  );
}

function store(
  pass: Pass,
  { key, severity }: FlapSubject,
  flapping: boolean,
  periods: readonly Period[],
): void {
  const record = {
    atClusterMs: pass.now.clusterMs,
    samples: 0,
    flapping,
    periods: periods.slice(-failuresMin),
  };
  pass.changedFlaps.set(flapName(key, severity), record);
}

function recentOf({ now }: Pass, failures: Failures | undefined): Period[] {
  return failures?.periods.filter(({ expiresClusterMs }) => now.clusterMs < expiresClusterMs) ?? [];
}
