/**
 * Decides which new problems are sent together in one notification, which the code calls a batch. Also
 * decides how long a batch waits for further problems. Times are cluster time in milliseconds.
 */

import { groupBy } from '../../../../proto/runtime/group-by.ts';
import { severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Incident } from '../../../state/fsm/tables/notify.ts';
import { alertBytesMax } from '../../alert-list.ts';
import { earliest, never } from '../../now.ts';
import { combinedLane } from '../../records/records.ts';
import { outageOf } from '../suppression/outage-guard.ts';
import { isNew, isWorse, type News } from './due.ts';
import type { IndexedIncident } from './incident-index.ts';
import { oldestFirst } from './known-problems.ts';
import { collectKubernetesNodes, isAboutKubernetesNode } from './kubernetes-nodes.ts';
import { combine, limitMassFailures, recentMs, simultaneousMs, updateMs } from './mass-failure.ts';
import type { Batch, NewsQueue } from './news-queue.ts';
import type { Pass } from './pass.ts';
import { collectReturned, hasReturned } from './returned-nodes.ts';
import { recordCost, type Steps } from './steps.ts';
import type { ReceiverInput } from './types.ts';

/**
 * Maximum number of problems in one incident. The limit exists because an incident is saved as a whole and
 * must fit into one Raft command.
 */
export const membersMax = 2_000;

/**
 * Groups the receiver's new problems into batches, each of which becomes one notification. Returns the
 * batches that should be sent now. No two batches belong to the same incident.
 */
export function* batchesOf(pass: Pass, receiver: ReceiverInput, queue: NewsQueue): Steps<Batch[]> {
  const hasNews = queue.lanes.size > 0;
  const ready = yield* readyBatches(pass, receiver, queue);
  yield* pass.budget.spend(ready.reduce((cost, { news }) => cost + news.length * recordCost, 0));
  if (ready.length === 0 && (hasNews || pass.input.state.outages.size === 0)) return [];
  const combined = joinable(pass, receiver, combinedLane).filter(
    ({ summary }) => pass.now.clusterMs - summary.addedClusterMs < recentMs,
  );
  const isFresh = ({ news }: Batch) => news.every(isNew);
  const updates = ready.filter((batch) => !isFresh(batch));
  const fresh = ready.filter(isFresh);
  // If the receiver's queue would overflow, combine the new problems into one incident. This is not needed
  // for receivers that people read, such as a chat, because their queue is replaced with one summary when it
  // grows too long.
  if (!receiver.isForPeople && receiver.outbox.count + fresh.length > receiver.waitingMax) {
    if (receiver.outbox.isWaiting(combinedLane)) return [];
    return merged([...updates, ...fresh.map((batch) => combine(combined, batch.news, ''))]);
  }
  if (receiver.ungrouped) return ready;
  const byReturn = groupBy(fresh, (batch) => hasReturned(pass, batch));
  const returned = collectReturned(pass, byReturn.get(true) ?? []);
  const byKubernetes = groupBy(byReturn.get(false) ?? [], (batch) => isAboutKubernetesNode(pass, batch));
  const nodes = collectKubernetesNodes(pass, combined, byKubernetes.get(true) ?? []);
  const mass = limitMassFailures(pass, queue, combined, byKubernetes.get(false) ?? []);
  const outages = hasNews ? [] : newOutages(pass, receiver).map((scope) => combine(combined, [], scope));
  const due = [...updates, ...mass.due, ...nodes, ...returned, ...outages];
  // Every update of an incident includes the failures that wait to join it. Otherwise the update would report
  // too few failures, and would restart their wait.
  const updated = new Set(due.map(incidentKeyOf));
  return merged([...due, ...mass.waiting.filter((batch) => updated.has(incidentKeyOf(batch)))]);
}

/**
 * Groups the waiting failures as their routes say, and returns the batches whose `group_wait` or
 * `group_interval` is over. A lane that is not ready costs only its new failures.
 */
function* readyBatches(pass: Pass, receiver: ReceiverInput, queue: NewsQueue): Steps<Batch[]> {
  const ready: Batch[] = [];
  for (const [name, lane] of queue.lanes) {
    if (lane.added.size === 0 && !pass.hasReached(lane.readyClusterMs)) continue;
    yield* pass.budget.spend(lane.added.size * recordCost);
    const incident = joinable(pass, receiver, name)[0]?.incident;
    const batchOf = (news: News) => batchByRoute(receiver, incident, news);
    const addedClusterMs = earliest(lane.added, (news) => groupReadyClusterMs(pass, batchOf(news)));
    lane.readyClusterMs = Math.min(lane.readyClusterMs, addedClusterMs);
    lane.added.clear();
    if (!pass.hasReached(lane.readyClusterMs)) continue;
    yield* pass.budget.spend(lane.news.size * recordCost);
    pass.work += lane.news.size;
    lane.readyClusterMs = never;
    for (const batch of merged(
      [...lane.news].sort((a, b) => oldestFirst(a.problem, b.problem)).map(batchOf),
    )) {
      const readyClusterMs = groupReadyClusterMs(pass, batch);
      lane.readyClusterMs = Math.min(lane.readyClusterMs, readyClusterMs);
      if (pass.hasReached(readyClusterMs)) ready.push(batch);
    }
  }
  return ready.sort((a, b) => oldestFirst(a.news[0]!.problem, b.news[0]!.problem));
}

/** Returns the receiver's open incidents in a lane to which problems can be added. */
function joinable(pass: Pass, { name, staysAcknowledged }: ReceiverInput, lane: string): IndexedIncident[] {
  const canJoin = ({ head, memberships, summary }: IndexedIncident) =>
    !head.hasEnded &&
    head.kind !== 'single' &&
    memberships.length < membersMax &&
    summary.bytes < alertBytesMax &&
    !(staysAcknowledged && summary.hasAcknowledged);
  return pass.before.incidents.inLane(name, lane).filter(canJoin);
}

/**
 * Returns the batch of one failure. `joinable` is the incident to which new failures of the lane are added.
 */
function batchByRoute(receiver: ReceiverInput, joinable: Incident | undefined, news: News): Batch {
  const { recipient, known, lane } = news;
  if (known?.incident.lane === lane) {
    const { incident } = known.holder;
    return { kind: incident.kind, lane, scope: incident.scope, news: [news], incident };
  }
  const kind = receiver.ungrouped || recipient.route.group === null ? 'single' : 'group';
  if (kind === 'single' && known !== undefined && takesOverGroup(receiver, known.holder.incident))
    return { kind, lane, scope: '', news: [news], incident: { ...known.holder.incident, kind, lane } };
  return { kind, lane, scope: '', news: [news], incident: joinable };
}

/**
 * Whether an outage continues the incident of its warning, which is alone in its group. A webhook would otherwise
 * get a `resolved` for that incident right after the outage, and its reader a second message. PagerDuty needs a
 * new incident to page, and people are not sent that `resolved`.
 */
function takesOverGroup(
  { isForPeople, staysAcknowledged, outbox }: ReceiverInput,
  incident: Incident,
): boolean {
  const isAlone = incident.kind === 'group' && incident.members.length === 1;
  return isAlone && !isForPeople && !staysAcknowledged && !outbox.isWaiting(incident.lane);
}

/** Whether the failure is one of those because of which an outage was declared. */
function hasStartedOutage({ input }: Pass, { problem }: News): boolean {
  return severitySinceWallMs(problem) <= (outageOf(input.state, problem)?.startWallMs ?? -never);
}

/** Returns the same value for all batches that update or open the same incident. */
function incidentKeyOf({ incident, lane, scope }: Batch): Incident | string {
  return incident ?? `${lane} ${scope}`;
}

function merged(batches: readonly Batch[]): Batch[] {
  if (batches.length <= 1) return [...batches];
  const groups = groupBy(batches, incidentKeyOf);
  return [...groups.values()].map((same) => {
    const first = same.find(({ scope }) => scope !== '') ?? same[0]!;
    return same.length === 1 ? first : { ...first, news: same.flatMap(({ news }) => news) };
  });
}

function groupReadyClusterMs(pass: Pass, { kind, incident, news }: Batch): number {
  const summary = incident && pass.before.incidents.get(incident)!.summary;
  return earliest(news, (each) => {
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
function newOutages(pass: Pass, receiver: ReceiverInput): string[] {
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
  return isGrowing ? [] : unknown.map(({ scope }) => scope);
}
