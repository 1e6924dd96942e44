/**
 * Corrects the uptime history by the results that an agent could not deliver before it stopped. They arrive
 * after the return of its host, when the history has moved on, and a shutdown has removed the instances.
 */
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { Change } from '../change.ts';
import { momentOf, put } from '../problems/lifecycle.ts';
import { problemOf } from '../problems/service-instances.ts';
import { isFailing, type ProblemsState } from '../problems/state.ts';
import type { Health } from './health.ts';
import { correctSpan, type RecordChange, realChanges, recordedOf, timeOf } from './record.ts';
import type { Part } from './state.ts';
import { wallOf } from './time.ts';
import { statusOf } from './track.ts';

/** Call it for each event, after the problems have taken that event in. */
export function recordLateResult(change: RecordChange, event: HealthEvent): void {
  const { Kind, Node: node, Service, Check, To, ObservedAt } = event;
  if ((Kind !== 'check.changed' && Kind !== 'check.added') || To === 'pending' || ObservedAt === '') return;
  const known = change.state.countedNodes.get(node);
  const absence = known?.lastAbsence;
  if (known === undefined || absence === undefined) return;
  const observedRecordedMs = recordedOf(change, momentOf(change, event).wallMs);
  if (observedRecordedMs >= absence.fromRecordedMs || !counts(change, node, Check)) return;
  const isFailure = To === 'critical' || To === 'stale';
  if (isFailure ? isMarkedAsMaintenance(event) : isExitUndated(change, node)) return;
  const failing = failingIds(change, node);
  const correct = (part: Part): Part => {
    // A host is up whatever its checks say.
    if (part.id === '' || (Service !== '' && part.id !== Service)) return part;
    const isDown = failing.has('') || failing.has(part.id);
    // A good result adds no down time, and changes nothing while another check fails.
    if (isDown !== isFailure) return part;
    const replace = ({ changes }: Part, span: [number, number], wrong: Health[], right: Health): Part => ({
      ...part,
      changes: correctSpan(change, node, { ...part, changes }, span, (was) =>
        wrong.includes(was) ? right : null,
      ),
    });
    const { fromRecordedMs, untilRecordedMs, isRestart } = absence;
    let result = replace(
      part,
      [observedRecordedMs, fromRecordedMs],
      [isDown ? 'up' : 'down'],
      isDown ? 'down' : 'up',
    );
    // A restart of the agent is down time only for an instance that was down before.
    const restart: [number, number] = [fromRecordedMs, untilRecordedMs];
    if (isRestart && isDown) result = replace(result, restart, ['up', 'unknown'], 'failed');
    else if (isRestart) result = replace(result, restart, ['down', 'failed'], 'unknown');
    return { ...part, changes: realChanges(result.changes) };
  };
  change.state.countedNodes.set(node, {
    ...known,
    parts: known.parts.map(correct),
    lastAbsence: { ...absence, removed: absence.removed.map(correct) },
  });
}

/** The history has no maintenance mode that the agent reports only now, but the event has its mark. */
function isMarkedAsMaintenance({ Suppressed = '' }: HealthEvent): boolean {
  return Suppressed.startsWith('maintenance:');
}

/**
 * Whether the host has last gone down unseen, and could not say when. A recovery from before that would turn
 * the time in which the host was off into up time.
 */
function isExitUndated({ state }: RecordChange, node: string): boolean {
  const { estimate, reported } = state.nodeExits.get(node)?.past[0] ?? {};
  return estimate !== undefined && reported === undefined;
}

/**
 * Lets the new problem of a service begin with its down time, if its only instance had failed before its host
 * was shut down. The problem itself is opened only when the agent registers the instance again. Call it after
 * the changes of a command were recorded.
 */
export function redateProblem(change: RecordChange & Change<ProblemsState>, name: string): void {
  const { state, catalog } = change;
  const row = state.problems.get('')?.get(name);
  if (row === undefined || !isFailing(row) || row.failingMs > 0 || row.instances !== 1) return;
  const [instance] = catalog.discovery.of(name)?.down ?? [];
  const absence = instance && state.countedNodes.get(instance.row.node)?.lastAbsence;
  if (instance === undefined || absence === undefined) return;
  const exitOffset = state.nodeExits.get(instance.row.node)?.offset ?? Infinity;
  const failuresWallMs = instance.blockers.flatMap((check) => {
    const cause = problemOf(change, check);
    if (cause === undefined || cause.severityOffset <= exitOffset) return [];
    return cause.reopenedWallMs ?? cause.criticalSinceWallMs ?? [];
  });
  // Another instance may have kept the service up for longer, and have been deregistered since. A failure in
  // maintenance counts only from the end of that.
  const { recent = [] } = state.tracks.service.present.get(name) ?? {};
  const lastUp = recent.findLastIndex((each) => ['up', 'degraded', 'maintenance'].includes(statusOf(each)));
  const time = timeOf(change);
  const downWallMs = wallOf(time, recent[lastUp + 1]?.[0] ?? time.nowRecordedMs);
  const sinceWallMs = Math.max(Math.min(...failuresWallMs), downWallMs);
  if (sinceWallMs < Math.min(row.sinceWallMs, wallOf(time, absence.fromRecordedMs)))
    put(change, { ...row, sinceWallMs, criticalSinceWallMs: sinceWallMs, isLate: true });
}

/**
 * Returns the ids of the instances with a failing check, and '' for one of the host. Unlike the catalog, the
 * problems outlast a shutdown, and do not have the later results of the same command yet.
 */
function failingIds(change: RecordChange, node: string): Set<string> {
  const rows = [...(change.state.problems.get(node)?.values() ?? [])].filter(
    ({ subject: { check }, status, ended, paused }) =>
      check !== '' &&
      ended === null &&
      paused !== 'deregistered' &&
      status !== 'warning' &&
      counts(change, node, check),
  );
  return new Set(rows.map(({ subject }) => subject.service));
}

/** Whether a failure of the check is down time. A shutdown may have removed the check from the catalog. */
function counts({ state, catalog }: RecordChange, node: string, id: string): boolean {
  const row = catalog.check(node, id);
  if (row === undefined && state.nodeExits.get(node)?.notifyOnlyChecks?.includes(id)) return false;
  return affectsDiscovery(row ?? { id });
}
