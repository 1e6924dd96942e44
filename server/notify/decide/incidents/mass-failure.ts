/**
 * Keeps the number of notifications small when many hosts fail and the servers learn of them one by one. For
 * each receiver, the rule counts the hosts that have had a failure of the same kind (see `kindOf`) in the
 * last two minutes, or whose failure is older and still unsent, as after a time without a leader or with an
 * overloaded one:
 *
 * - The failures of the first two hosts are sent at once.
 * - From the third host on (half of `outage.min`), failures wait up to 10 s for further failures.
 * - From the fifth host on (`outage.min`), or in an outage, the failures that have waited join one combined
 *   incident.
 *
 * Times are cluster time in milliseconds.
 */

import type { Incident } from '../../../state/fsm/notify/incidents.ts';
import { hostOfProblem } from '../../alert-list.ts';
import { earliest, never } from '../../now.ts';
import { combinedLane } from '../../records/records.ts';
import type { PendingAlert } from '../alerts/pending.ts';
import type { IndexedIncident } from '../reconcile/incident-index.ts';
import type { Pass } from '../reconcile/pass.ts';
import { type AlertGroup, countedHostOf, kindOf, type PendingQueue } from '../reconcile/pending-queue.ts';
import { defaultDelayMs } from '../routing/routing.ts';
import { outageOf } from './outage-guard.ts';

/**
 * How long a failure is counted, and how long after its last new failure a combined incident accepts more. A
 * later mass failure opens a new incident, so that people are paged again.
 */
export const recentMs = 120_000;
/** How long a failure waits for further failures, including up to 3 s of its route's `delay`. */
const holdMs = 9_500;
/** Time between the updates of a large incident. Gossip needs about this long to detect 200 failed nodes. */
export const updateMs = 60_000;
/** An incident about checks that are no outage counts as large after this many notifications. */
const promptUpdatesMax = 10;
/** Failures that are at most this far apart count as simultaneous. */
export const simultaneousMs = 5_000;

/**
 * Applies the rule to `groups`, which have only failures that are new to the receiver. Returns the groups
 * to send now as `due`, and those that wait to join a combined incident as `waiting`. `combined` are the
 * receiver's combined incidents that accept more failures.
 */
export function limitMassFailures(
  pass: Pass,
  queue: PendingQueue,
  combined: readonly IndexedIncident[],
  groups: readonly AlertGroup[],
): { due: AlertGroup[]; waiting: AlertGroup[] } {
  const due: AlertGroup[] = [];
  const waiting: AlertGroup[] = [];
  const { min } = pass.input.config.outage;
  for (const { kind, alike, hosts } of byKind(pass, queue, groups)) {
    const isHeld = hosts >= Math.max(2, min / 2);
    const heldClusterMs = isHeld ? holdEndClusterMs(alike.flatMap(({ pending }) => pending)) : -never;
    const large = hosts < min ? [] : combined.filter(({ incident }) => isWidespreadIn(pass, incident, kind));
    for (const group of alike) {
      const { problem, severity } = mainAlertOf(group);
      const scope = (isHeld && severity === 'critical' && outageOf(pass.input.state, problem)?.scope) || '';
      // A route's `group` has already made a few messages of these checks.
      const isGrouped = group.kind === 'group' && problem.kind !== 'node' && alike.length < min;
      if (scope === '' && (!isHeld || hosts < min || isGrouped)) {
        if (pass.hasReached(heldClusterMs)) due.push(group);
        continue;
      }
      const joined = combine(combined, group.pending, scope);
      const indexed = large.find(({ incident }) => incident === joined.incident);
      const isUpdate = indexed !== undefined && group.pending.every((each) => kindOf(each) === kind);
      const atClusterMs = isUpdate ? updateClusterMs(indexed, scope) : heldClusterMs;
      (pass.hasReached(atClusterMs) ? due : waiting).push(joined);
    }
  }
  return { due, waiting };
}

/** Returns the alert by which a group of several is counted. */
function mainAlertOf({ pending }: AlertGroup): PendingAlert {
  return pending.find(({ severity }) => severity === 'critical') ?? pending[0]!;
}

/**
 * Returns until when these alerts wait for further failures. Checks stop waiting when none has failed for
 * 5 s. Nodes do not, because the more hosts are dead, the fewer are left to probe them, so gossip finds them
 * many seconds apart.
 */
function holdEndClusterMs(pending: readonly PendingAlert[]): number {
  const quietClusterMs = simultaneousMs - earliest(pending, ({ atClusterMs }) => -atClusterMs);
  return Math.min(
    earliest(
      pending,
      ({ atClusterMs, recipient }) => atClusterMs + holdMs - Math.min(recipient.delayMs, defaultDelayMs),
    ),
    pending[0]!.problem.kind === 'node' ? never : quietClusterMs,
  );
}

/**
 * Sorts the groups by kind, and counts the hosts with a recent failure of each kind. Checks that fail on
 * fewer than `outage.min` hosts each are counted together if they fail simultaneously, because one database
 * can break 50 services whose checks all have different names. Their `kind` is only their severity.
 */
function byKind(
  pass: Pass,
  queue: PendingQueue,
  groups: readonly AlertGroup[],
): Array<{ kind: string; alike: AlertGroup[]; hosts: number }> {
  if (groups.length === 0) return [];
  const { min } = pass.input.config.outage;
  const fromClusterMs = Math.max(0, pass.now.clusterMs - recentMs);
  // The update of an open group is left out, because it is old only by the `group_interval` of its route.
  const unsent = groups
    .filter(({ incident }) => incident === undefined)
    .map(mainAlertOf)
    .filter(({ atClusterMs }) => atClusterMs < fromClusterMs);
  const times = [...queue.recent(fromClusterMs, min), ...unsent];
  pass.work += times.length;
  const hostsByKind = new Map(
    [...Map.groupBy(times, kindOf)].map(([kind, alike]) => [
      kind,
      Math.min(min, new Set(alike.map(countedHostOf)).size),
    ]),
  );
  const countedAs = (failure: Pick<PendingAlert, 'problem' | 'severity'>) => {
    const kind = kindOf(failure);
    return failure.problem.kind === 'node' || hostsByKind.get(kind) === min ? kind : failure.severity;
  };
  return [...Map.groupBy(groups, (group) => countedAs(mainAlertOf(group)))].map(([kind, alike]) => {
    if (hostsByKind.has(kind)) return { kind, alike, hosts: hostsByKind.get(kind)! };
    const firstClusterMs = earliest(alike, (group) => mainAlertOf(group).atClusterMs);
    const simultaneous = times.filter(
      (time) => Math.abs(time.atClusterMs - firstClusterMs) < simultaneousMs && countedAs(time) === kind,
    );
    const nodes = new Set(simultaneous.map(({ problem }) => problem.node));
    // All whole services count as one more host, unless their hosts are counted already. One host must not
    // count twice.
    if (simultaneous.every(({ problem }) => nodes.has(hostOfProblem(problem)))) nodes.delete('');
    return { kind, alike, hosts: nodes.size };
  });
}

/**
 * Whether the receiver knows from `incident` that failures of this kind are widespread, so that more of them
 * can wait for the next update. A full disk therefore never waits for an update about dead hosts.
 */
function isWidespreadIn(pass: Pass, { alerts, scope, number }: Incident, kind: string): boolean {
  const told = alerts.find(({ current, problem }) => {
    pass.work += 1;
    return current !== null && kindOf({ problem: pass.problem(problem)!, severity: current }) === kind;
  });
  return told !== undefined && (told.alert.check === '' || scope !== '' || number >= promptUpdatesMax);
}

/**
 * Returns when an incident is updated with further failures. That they are now an outage (`scope`) is told at
 * once.
 */
function updateClusterMs({ head, summary }: IndexedIncident, scope: string): number {
  return head.scope === scope ? summary.addedClusterMs + updateMs : -never;
}

/**
 * Returns the group that adds `pending` to one of the `combined` incidents, or that opens a new one. `scope`
 * names the outage, or is ''. Critical failures do not join an incident of warnings, for which PagerDuty
 * would not page again.
 */
export function combine(
  combined: readonly IndexedIncident[],
  pending: readonly PendingAlert[],
  scope: string,
): AlertGroup {
  const isCritical = scope !== '' || pending.some(({ severity }) => severity === 'critical');
  const open = combined
    .filter(({ summary }) => summary.hasCritical || !isCritical)
    .map(({ incident }) => incident);
  const incident = open.find((each) => each.scope === scope) ?? open.find((each) => each.scope === '');
  return { kind: 'combined', lane: combinedLane, scope, pending, incident };
}
