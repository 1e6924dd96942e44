/**
 * Keeps the problems of nodes up to date. Consul forgets a node that has left, so a host that never returns
 * from a reboot goes unnoticed. rollcall instead expects a failed or stopped node back until the node is
 * retired, for example with `rollcall force-leave`.
 */

import {
  isAboutSecondAgent,
  isMaintenanceId,
  isReservedServiceId,
} from '../../../../proto/schema/built-in-checks.ts';
import { isSite, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { missingAfterDefaultMs } from '../../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../../proto/schema/event-fields.ts';
import type { FailureEvidence } from '../../../../proto/schema/failure.ts';
import { isCordoned } from '../../../../proto/schema/kubernetes-nodes.ts';
import { durationText } from '../../../../proto/time/duration.ts';
import type { Change } from '../change.ts';
import type { Estimate, ReportedStart } from '../estimates.ts';
import { ruleOf } from '../former-rules.ts';
import { siteMaintenanceReason } from '../silences/maintenance.ts';
import { resumeChecks } from './checks.ts';
import { end, fail, momentOf, pause, put, storedOutput } from './lifecycle.ts';
import { type AbsentNode, type ProblemChange, type ProblemRow, type ProblemsState, rowsOf } from './state.ts';
import { problemSubjectOf, serviceSubject } from './subject.ts';

/**
 * Maximum number of nodes that are expected back. Beyond this number, the node that stopped first is retired.
 */
const absentMax = 10_000;

/**
 * Remembers a node that is leaving, or a failed node that is being reaped, together with its services and
 * maintenance. Call this function before the catalog removes the services and checks of the node. Does
 * nothing after `rollcall leave` or with `missing_after: never`. If the leave `isUnconfirmed`, `never` counts
 * as the default time, because a forged leave would otherwise hide a failure for ever. The same holds while
 * the site of the host is in maintenance, so that a shop that does not open again is notified.
 */
export function expectBack(
  change: ProblemChange,
  { name, settings, journalId, remote, state: nodeState }: NodeRow,
  isUnconfirmed = false,
): void {
  const { state, catalog } = change;
  const isClosed = remote?.sleeps === false && siteMaintenanceReason(state, remote.site) !== undefined;
  if ((settings?.missingAfterMs === null && !isUnconfirmed && !isClosed) || state.retiringNodes.has(name))
    return;
  const missingAfterMs = settings?.missingAfterMs ?? missingAfterDefaultMs;
  const maintenance = catalog.checksOf(name).filter(({ id }) => isMaintenanceId(id));
  state.absentNodes.set(name, {
    subject: problemSubjectOf(catalog, name),
    missingClusterMs: nodeState === 'failed' ? null : state.clusterMs + missingAfterMs,
    missingAfterMs,
    ...(isUnconfirmed && { isUnconfirmed }),
    hadJournal: journalId !== '',
    services: catalog.servicesOf(name).map((service) => service.name),
    instances: catalog
      .servicesOf(name)
      .filter(({ id }) => !isReservedServiceId(id))
      .map((row) => ({
        id: row.id,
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

/**
 * Retires a node that was expected back after a shutdown or failure: emits `node.retired`, which ends the
 * problems of the node. Returns false if the node was not expected back.
 */
export function retireAbsent(change: ProblemChange, node: string, cause: HealthEvent['Cause']): boolean {
  if (!change.state.absentNodes.has(node)) return false;
  change.emit({ Kind: 'node.retired', Node: node, Cause: cause, Life: change.catalog.node(node)?.life ?? 0 });
  return true;
}

export function unconfirmedLeaveText(node: string, host: Parameters<typeof isCordoned>[0]): string {
  if (isCordoned(host)) return `${node} stopped answering while it was cordoned in Kubernetes.`;
  return `${node} was reported as shut down, but no server could confirm that it has not crashed.`;
}

/**
 * Emits `node.missing` for a node that has not returned from a shutdown in time. That event begins the
 * problem of the node.
 */
export function reportMissing(change: ProblemChange, absent: AbsentNode): void {
  const { node } = absent.subject;
  change.state.absentNodes.set(node, { ...absent, missingClusterMs: null });
  const { missingAfterMs: ms } = absent;
  const limit = ruleOf(change.state, durationText)(ms, 'exact');
  const notBack = `has not returned within ${limit}. To retire it, run \`rollcall force-leave ${node}\`.`;
  change.emit({
    Kind: 'node.missing',
    Node: node,
    Output: absent.isUnconfirmed
      ? `${unconfirmedLeaveText(node, absent.subject)} The host ${notBack}`
      : `${node} was shut down and ${notBack} Hosts that stop with \`rollcall leave\`, or have \`missing_after: never\`, are retired at once.`,
    Cause: 'leave',
    Life: change.catalog.node(node)?.life ?? 0,
  });
}

export function goneSince({ nodeExits }: GoneNodes, node: string): number {
  return nodeExits.get(node)?.current?.goneWallMs ?? Infinity;
}

type Absence = { readonly goneWallMs: number };
type PastAbsence = Absence & {
  readonly returnedWallMs: number;
  readonly estimate?: Estimate | undefined;
  readonly reported?: ReportedStart | undefined;
};

/** The part of `NodeExitsState` that says since when each node is gone. */
export interface GoneNodes {
  readonly nodeExits: ReadonlyMap<
    string,
    {
      readonly offset: number;
      readonly clusterMs: number;
      readonly current: Absence | null;
      readonly past: readonly PastAbsence[];
      readonly notifyOnlyChecks?: readonly string[] | undefined;
    }
  >;
}

/**
 * Handles the events whose kind begins with `node.`. They affect the problem of the node itself and the
 * problems of its checks.
 */
export function onNodeEvent(change: Change<ProblemsState & GoneNodes>, event: HealthEvent): void {
  const { state, catalog } = change;
  const { Node: node, Output: output } = event;
  const at = momentOf(change, event);
  const own = state.problems.get(node)?.get('');
  const absent = state.absentNodes.get(node);
  switch (event.Kind) {
    case 'node.failed':
    case 'node.missing': {
      const subject = absent?.subject ?? problemSubjectOf(catalog, node);
      const row = fail(
        change,
        { subject, status: event.To || 'missing', output, start: null, causes: [] },
        at,
      );
      // A missing host has been gone since its shutdown. The delays of routes still count from now.
      const goneWallMs = ruleOf(state, goneSince)(state, node);
      if (event.Kind === 'node.missing' && goneWallMs < row.sinceWallMs)
        put(change, { ...row, sinceWallMs: goneWallMs });
      return;
    }
    case 'node.evidence':
      // Show the new explanation of why the node failed. If the reason is unknown, keep the original message.
      if (own?.status === 'failed' && (event.Evidence as FailureEvidence).Reason !== 'unknown')
        put(change, { ...own, output: storedOutput(output) });
      return;
    case 'node.joined':
    case 'node.recovered': {
      state.absentNodes.delete(node);
      state.retiringNodes.delete(node);
      if (isSite(catalog.node(node))) {
        // `server/state/fsm/sites/recovery.ts` decides when the problem of a site ends.
        pause(change, own && withRealStart(own, event, at.wallMs), 'pending', at);
        return;
      }
      // End the problem of the node. The output of the event says why the host was gone, and becomes the text
      // of the recovery notification.
      // The cluster time leaves out a stop of all servers. So for a host that has returned during that stop, only
      // the stated time moves back, and the delays and start periods count until the command.
      const logged =
        event.Cause === 'late' ? at : { ...at, wallMs: change.wallMs, clusterMs: state.clusterMs };
      end(
        change,
        own && withRealStart(own, event, at.wallMs),
        { ...logged, wallMs: at.wallMs },
        'alive',
        output,
      );
      resumeChecks(change, node, logged);
      return;
    }
    case 'node.left':
      // The event can describe a past shutdown that is only logged now. The node is back already, so its
      // problems must stay as they are.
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
 * Corrects the start time of a node's problem when the node returns, because only its agent knows how long
 * the host was really away. For example, after a power cut of an hour for the whole cluster, the servers
 * notice a host that boots late only a minute after they have elected a leader. Its problem should begin an
 * hour earlier.
 */
function withRealStart(problem: ProblemRow, { Evidence }: HealthEvent, returnedWallMs: number): ProblemRow {
  const { AbsentMs = 0 } = (Evidence ?? {}) as AbsenceEvidence;
  const goneWallMs = Math.max(0, returnedWallMs - AbsentMs);
  const sinceWallMs = Math.min(problem.sinceWallMs, goneWallMs);
  const { healthyMs, reopenedWallMs } = problem;
  if (healthyMs === undefined || reopenedWallMs === undefined) return { ...problem, sinceWallMs };
  // The node has failed more than once. It was not healthy in the time that the servers needed to notice its
  // last absence.
  const unnoticedMs = Math.min(healthyMs, Math.max(0, reopenedWallMs - goneWallMs));
  return {
    ...problem,
    sinceWallMs,
    healthyMs: healthyMs - unnoticedMs,
    reopenedWallMs: reopenedWallMs - unnoticedMs,
  };
}

/**
 * Keeps the problems of a node's checks open while the node is away, because a reboot is no proof that they
 * are repaired.
 */
function pauseChecks(change: ProblemChange, event: HealthEvent): void {
  for (const row of rowsOf(change.state, event.Node)) {
    // A copy of the host is still not monitored when the original stops, so that problem must still be
    // notified.
    if (isAboutSecondAgent(row.subject.check, row.subject.labels)) continue;
    if (row.subject.check !== '' && row.paused !== 'deregistered')
      pause(change, row, 'left', momentOf(change, event));
  }
}

/** Ends all problems of a node that will not return. `status` becomes `ended.status` of each problem. */
function closeProblems(change: ProblemChange, event: HealthEvent, status: string): void {
  change.state.absentNodes.delete(event.Node);
  change.state.retiringNodes.delete(event.Node);
  const at = momentOf(change, event);
  for (const row of rowsOf(change.state, event.Node)) end(change, row, at, status);
}
