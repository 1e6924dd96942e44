/** Problems of nodes. A node that has failed or was shut down is expected back until it is retired. */

import type { AbsenceEvidence } from '../../../proto/schema/absence.ts';
import { isMaintenanceId, isReservedServiceId } from '../../../proto/schema/built-in-checks.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { missingAfterDefaultMs } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { FailureEvidence } from '../../../proto/schema/failure.ts';
import { formatDuration } from '../../../proto/text/duration.ts';
import { resumeChecks } from './checks.ts';
import { end, fail, momentOf, outputLengthMax, type ProblemChange, pause, put } from './lifecycle.ts';
import { serviceSubject } from './services.ts';
import { type AbsentNode, type ProblemRow, rowsOf } from './state.ts';
import { subjectOf } from './subject.ts';

/** With more, the oldest is retired. */
const absentMax = 10_000;

/** Call it before a node that leaves, or a failed one that is reaped, loses its checks. */
export function expectBack(
  change: ProblemChange,
  { name, settings, journalId, state: nodeState }: NodeRow,
): void {
  const { state, catalog } = change;
  const { missingAfterMs = missingAfterDefaultMs } = settings ?? {};
  if (missingAfterMs === null || state.retiringNodes.has(name)) return;
  const maintenance = catalog.checksOf(name).filter(({ id }) => isMaintenanceId(id));
  state.absentNodes.set(name, {
    subject: subjectOf(catalog, name),
    missingClusterMs: nodeState === 'failed' ? null : state.clusterMs + missingAfterMs,
    missingAfterMs,
    hadJournal: journalId !== '',
    services: catalog.servicesOf(name).map((service) => service.name),
    instances: catalog
      .servicesOf(name)
      .filter(
        ({ id }) =>
          !isReservedServiceId(id) &&
          !maintenance.some(({ serviceId }) => serviceId === '' || serviceId === id),
      )
      .map((row) => ({
        node: name,
        subject: serviceSubject(change, row),
        minPassing: row.minPassing ?? null,
      })),
    maintenance: Object.fromEntries(maintenance.map(({ id, notes }) => [id, notes])),
  });
  change.markChanged('problems');
  const [oldest] = state.absentNodes.keys();
  if (state.absentNodes.size > absentMax) retireAbsent(change, oldest!, 'overflow');
}

/** Returns false if the node was not expected back. */
export function retireAbsent(change: ProblemChange, node: string, cause: HealthEvent['Cause']): boolean {
  if (!change.state.absentNodes.has(node)) return false;
  change.emit({ Kind: 'node.retired', Node: node, Cause: cause, Life: change.catalog.node(node)?.life ?? 0 });
  return true;
}

export function reportMissing(change: ProblemChange, absent: AbsentNode): void {
  const { node } = absent.subject;
  change.state.absentNodes.set(node, { ...absent, missingClusterMs: null });
  change.emit({
    Kind: 'node.missing',
    Node: node,
    Output: `${node} was shut down and has not returned within ${formatDuration(absent.missingAfterMs)}. To retire it, run \`rollcall force-leave ${node}\`. Hosts that stop with \`rollcall leave\`, or have \`missing_after: never\`, are retired at once.`,
    Cause: 'leave',
    Life: change.catalog.node(node)?.life ?? 0,
  });
}

export function onNodeEvent(change: ProblemChange, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Output: output } = event;
  const at = momentOf(change, event);
  const own = state.problems.get(node)?.get('');
  const absent = state.absentNodes.get(node);
  switch (event.Kind) {
    case 'node.failed':
    case 'node.missing': {
      const subject = absent?.subject ?? subjectOf(catalog, node);
      fail(change, { subject, status: event.To || 'missing', output, start: null, causes: [] }, at);
      return;
    }
    case 'node.evidence':
      // Evidence that says nothing must not replace the sentence of the failure.
      if (own?.status === 'failed' && (event.Evidence as FailureEvidence).Reason !== 'unknown')
        put(change, { ...own, output: output.slice(0, outputLengthMax) });
      return;
    case 'node.joined':
    case 'node.recovered':
      state.absentNodes.delete(node);
      state.retiringNodes.delete(node);
      // The output says why the host was gone, and becomes the text of the recovery notification.
      end(change, own && withRealStart(own, event, at.wallMs), at, 'alive', output);
      resumeChecks(change, node, at);
      return;
    case 'node.left':
      // An absence that is written late has ended already.
      if (catalog.node(node)?.state === 'alive') return;
      if (absent === undefined) closeProblems(change, event, 'left');
      else pauseChecks(change, event);
      return;
    case 'node.reaped':
      if (absent === undefined || event.Cause !== 'reap') closeProblems(change, event, '');
      else pauseChecks(change, event);
      return;
    case 'node.retired':
      closeProblems(change, event, 'left');
      return;
  }
}

/**
 * Moves the start of a node's problem back to when the host really went away, which only the returning agent knows. After a power cut
 * of an hour, a host that boots late is logged as failed only a minute after the election.
 */
function withRealStart(problem: ProblemRow, { Evidence }: HealthEvent, returnedWallMs: number): ProblemRow {
  const { AbsentMs = 0 } = (Evidence ?? {}) as AbsenceEvidence;
  return { ...problem, sinceWallMs: Math.min(problem.sinceWallMs, returnedWallMs - AbsentMs) };
}

function pauseChecks(change: ProblemChange, event: HealthEvent): void {
  for (const row of rowsOf(change.state, event.Node)) {
    if (row.subject.check !== '' && row.paused !== 'deregistered')
      pause(change, row, 'left', momentOf(change, event));
  }
}

function closeProblems(change: ProblemChange, event: HealthEvent, status: string): void {
  change.state.absentNodes.delete(event.Node);
  change.state.retiringNodes.delete(event.Node);
  for (const row of rowsOf(change.state, event.Node)) end(change, row, momentOf(change, event), status);
}
