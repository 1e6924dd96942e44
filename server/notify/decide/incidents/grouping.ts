/**
 * Decides which pending alerts share a notification, and how long such a group waits for further alerts.
 * Times are cluster time in milliseconds.
 */

import { severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Incident } from '../../../state/fsm/notify/incidents.ts';
import { alertBytesMax } from '../../alert-list.ts';
import { earliest, never } from '../../now.ts';
import { combinedLane } from '../../records/records.ts';
import { isNew, isWorse, type PendingAlert } from '../alerts/pending.ts';
import type { IndexedIncident } from '../reconcile/incident-index.ts';
import { oldestFirst } from '../reconcile/known-problems.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { AlertGroup, PendingQueue } from '../reconcile/pending-queue.ts';
import { recordCost, type Steps } from '../reconcile/steps.ts';
import type { ReceiverInput } from '../reconcile/types.ts';
import {
  collectKubernetesNodes,
  isAboutKubernetesNode,
  kubernetesReadyClusterMs,
} from './kubernetes-nodes.ts';
import { combine, limitMassFailures, recentMs, simultaneousMs, updateMs } from './mass-failure.ts';
import { outageOf } from './outage-guard.ts';
import { collectReturned, hasReturned } from './returned-nodes.ts';

/**
 * Maximum number of problems in one incident. The limit exists because an incident is saved as a whole and
 * must fit into one Raft command.
 */
export const incidentAlertsMax = 2_000;

/**
 * Returns the groups of the receiver's pending alerts that are sent now. Each becomes one notification, and
 * no two belong to the same incident.
 */
export function* groupsToSend(pass: Pass, receiver: ReceiverInput, queue: PendingQueue): Steps<AlertGroup[]> {
  const hasPending = queue.lanes.size > 0;
  const ready = yield* readyGroups(pass, receiver, queue);
  yield* pass.budget.spend(ready.reduce((cost, { pending }) => cost + pending.length * recordCost, 0));
  const seeksOutages =
    !hasPending && pass.input.state.outages.size > 0 && pass.hasReached(queue.outagesClusterMs);
  if (ready.length === 0 && !seeksOutages) return [];
  const combined = joinable(pass, receiver, combinedLane).filter(
    ({ summary }) => pass.now.clusterMs - summary.addedClusterMs < recentMs,
  );
  const isFresh = ({ pending }: AlertGroup) => pending.every(isNew);
  const updates = ready.filter((group) => !isFresh(group));
  const fresh = ready.filter(isFresh);
  // If the receiver's queue would overflow, combine the new problems into one incident. This is not needed
  // for receivers that people read, such as a chat, because their queue is replaced with one summary when it
  // grows too long.
  if (!receiver.isForPeople && receiver.outbox.count + fresh.length > receiver.waitingMax) {
    if (receiver.outbox.isWaiting(combinedLane)) return [];
    return merged([...updates, ...fresh.map((group) => combine(combined, group.pending, ''))]);
  }
  if (receiver.ungrouped) return ready;
  const byReturn = Map.groupBy(fresh, (group) => hasReturned(pass, group));
  const returned = collectReturned(pass, byReturn.get(true) ?? []);
  const byKubernetes = Map.groupBy(byReturn.get(false) ?? [], (group) => isAboutKubernetesNode(pass, group));
  const nodes = collectKubernetesNodes(pass, combined, byKubernetes.get(true) ?? []);
  const mass = limitMassFailures(pass, queue, combined, byKubernetes.get(false) ?? []);
  const outages = seeksOutages
    ? newOutages(pass, receiver, queue).map((scope) => combine(combined, [], scope))
    : [];
  const due = [...updates, ...mass.due, ...nodes, ...returned, ...outages];
  // Every update of an incident includes the failures that wait to join it. Otherwise the update would report
  // too few failures, and would restart their wait.
  const updated = new Set(due.map(incidentKeyOf));
  return merged([...due, ...mass.waiting.filter((group) => updated.has(incidentKeyOf(group)))]);
}

/**
 * Groups the pending alerts as their routes say, and returns the groups whose `group_wait` or
 * `group_interval` is over. A lane that is not ready costs only its new alerts.
 */
function* readyGroups(pass: Pass, receiver: ReceiverInput, queue: PendingQueue): Steps<AlertGroup[]> {
  const ready: AlertGroup[] = [];
  for (const [name, lane] of queue.lanes) {
    if (lane.added.size === 0 && !pass.hasReached(lane.readyClusterMs)) continue;
    yield* pass.budget.spend(lane.added.size * recordCost);
    const incident = joinable(pass, receiver, name)[0]?.incident;
    const groupOf = (pending: PendingAlert) => groupByRoute(receiver, incident, pending);
    const addedClusterMs = earliest(lane.added, (pending) => groupReadyClusterMs(pass, groupOf(pending)));
    lane.readyClusterMs = Math.min(lane.readyClusterMs, addedClusterMs);
    lane.added.clear();
    if (!pass.hasReached(lane.readyClusterMs)) continue;
    yield* pass.budget.spend(lane.pending.size * recordCost);
    pass.work += lane.pending.size;
    lane.readyClusterMs = never;
    for (const group of merged(
      [...lane.pending].sort((a, b) => oldestFirst(a.problem, b.problem)).map(groupOf),
    )) {
      const readyClusterMs = groupReadyClusterMs(pass, group);
      lane.readyClusterMs = Math.min(lane.readyClusterMs, readyClusterMs);
      if (pass.hasReached(readyClusterMs)) ready.push(group);
    }
  }
  return ready.sort((a, b) => oldestFirst(a.pending[0]!.problem, b.pending[0]!.problem));
}

/** Returns when the notification about a pending alert is created, if no other problem begins meanwhile. */
export function readyAloneClusterMs(pass: Pass, receiver: ReceiverInput, pending: PendingAlert): number {
  const group = groupByRoute(receiver, joinable(pass, receiver, pending.lane)[0]?.incident, pending);
  return !receiver.ungrouped && isNew(pending) && isAboutKubernetesNode(pass, group)
    ? kubernetesReadyClusterMs(pending)
    : groupReadyClusterMs(pass, group);
}

/** Returns the receiver's open incidents in a lane to which problems can be added. */
function joinable(pass: Pass, { name, staysAcknowledged }: ReceiverInput, lane: string): IndexedIncident[] {
  const canJoin = ({ head, entries, summary }: IndexedIncident) =>
    !head.hasEnded &&
    head.kind !== 'single' &&
    entries.length < incidentAlertsMax &&
    summary.bytes < alertBytesMax &&
    !(staysAcknowledged && summary.hasAcknowledged);
  return pass.before.incidents.inLane(name, lane).filter(canJoin);
}

/**
 * Returns a group with this one alert. `joinable` is the incident to which new alerts of the lane are added.
 */
function groupByRoute(
  receiver: ReceiverInput,
  joinable: Incident | undefined,
  pending: PendingAlert,
): AlertGroup {
  const { recipient, known, lane } = pending;
  if (known?.incident.lane === lane) {
    const { incident } = known.indexed;
    return { kind: incident.kind, lane, scope: incident.scope, pending: [pending], incident };
  }
  const kind = receiver.ungrouped || recipient.route.group === null ? 'single' : 'group';
  if (kind === 'single' && known !== undefined && takesOverGroup(receiver, known.indexed.incident))
    return { kind, lane, scope: '', pending: [pending], incident: { ...known.indexed.incident, kind, lane } };
  return { kind, lane, scope: '', pending: [pending], incident: joinable };
}

/**
 * Whether a warning that is alone in its group keeps its incident when it becomes critical. A webhook would
 * otherwise get `firing` for a new incident, and right after it `resolved` for the old one. This does not
 * concern PagerDuty, which needs a new incident to page, or people, who are not sent that `resolved`.
 */
function takesOverGroup(
  { isForPeople, staysAcknowledged, outbox }: ReceiverInput,
  incident: Incident,
): boolean {
  const isAlone = incident.kind === 'group' && incident.alerts.length === 1;
  return isAlone && !isForPeople && !staysAcknowledged && !outbox.isWaiting(incident.lane);
}

/** Whether the failure is one of those because of which an outage was declared. */
function hasStartedOutage({ input }: Pass, { problem }: PendingAlert): boolean {
  return severitySinceWallMs(problem) <= (outageOf(input.state, problem)?.startWallMs ?? -never);
}

/** Returns the same value for all groups that update or open the same incident. */
function incidentKeyOf({ incident, lane, scope }: AlertGroup): Incident | string {
  return incident ?? `${lane} ${scope}`;
}

function merged(groups: readonly AlertGroup[]): AlertGroup[] {
  if (groups.length <= 1) return [...groups];
  return [...Map.groupBy(groups, incidentKeyOf).values()].map((same) => {
    const first = same.find(({ scope }) => scope !== '') ?? same[0]!;
    return same.length === 1 ? first : { ...first, pending: same.flatMap(({ pending }) => pending) };
  });
}

function groupReadyClusterMs(pass: Pass, { kind, incident, pending }: AlertGroup): number {
  const summary = incident && pass.before.incidents.get(incident)!.summary;
  return earliest(pending, (each) => {
    const { atClusterMs, severity } = each;
    const { route } = each.recipient;
    if (kind === 'single') return atClusterMs;
    if (incident === undefined) return atClusterMs + route.groupWaitMs;
    if (kind !== 'group') return Math.max(atClusterMs, incident.notifiedClusterMs + simultaneousMs);
    // Do not let a receiver believe for a whole `group_interval` that a critical problem, or its group, is
    // only a warning, or that there is no outage.
    const isUrgent = severity === 'critical' && (!summary!.hasCritical || hasStartedOutage(pass, each));
    if (isWorse(each) || isUrgent) return atClusterMs + Math.min(route.groupWaitMs, route.groupIntervalMs);
    // Add the problem to the open incident of its group once `group_interval` has passed. Count from the
    // incident's last notification, or from the time when the problem became due if that is earlier.
    // Otherwise each reminder or acknowledgement sent in the meantime would restart the wait.
    return Math.max(atClusterMs, Math.min(atClusterMs, incident.notifiedClusterMs) + route.groupIntervalMs);
  });
}

/**
 * Finds the outages that began in the last minute and that the receiver has not been told about. Returns
 * their scopes, such as `datacenter dc1`.
 */
function newOutages(pass: Pass, receiver: ReceiverInput, queue: PendingQueue): string[] {
  const { state, now } = pass.input;
  const incidents = pass.before.incidents.inLane(receiver.name, combinedLane);
  const unknown = [...state.outages.values()].filter(
    ({ startWallMs, scope }) =>
      now.wallMs - startWallMs < updateMs &&
      !incidents.some(({ head }) => !head.hasEnded && head.scope === scope),
  );
  if (unknown.length === 0) return [];
  // The outage message is not urgent, because the receiver was already told about the individual problems.
  // Wait until no more problems appear, so that the message reports the final count.
  const isGrowing = !pass.hasReached(now.clusterMs + pass.lastStartWallMs() + simultaneousMs - now.wallMs);
  if (!isGrowing) queue.outagesClusterMs = never;
  return isGrowing ? [] : unknown.map(({ scope }) => scope);
}
