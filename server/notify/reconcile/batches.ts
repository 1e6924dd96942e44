/**
 * Decides which new problems are sent together in one notification, which the code calls a batch. Also decides how long
 * a batch waits for further problems. Times are cluster time in milliseconds.
 */
import type { Incident } from '../../fsm/tables/notify.ts';
import { earliest, never } from '../now.ts';
import { defaultDelayMs } from '../routing.ts';
import { outageOf } from '../suppression/outage-guard.ts';
import { type DueTime, isWorse, type News } from './due.ts';
import type { IndexedIncident } from './incident-index.ts';
import { oldestFirst } from './known-problems.ts';
import { hasReturned, joiningFinder, planForReturned, recentNodeFailures } from './mass-failure.ts';
import { groupBy } from './multi-map.ts';
import type { NewsQueue } from './news-queue.ts';
import type { Pass } from './pass.ts';
import { recordCost, type Steps } from './steps.ts';
import type { ReceiverInput } from './types.ts';

export interface Batch extends Pick<Incident, 'kind' | 'lane' | 'scope'> {
  readonly news: readonly News[];
  /** The open incident that the batch's problems are added to; undefined if the batch opens a new incident. */
  readonly incident: Incident | undefined;
}

const combinedLane = '*';
/** The lane of incidents about nodes that were back before their failure was notified. */
export const returnedLane = '*returned';
/**
 * Time window for detecting a burst of failures. When half of `outage.min` nodes (that is 3 nodes by default) fail
 * within this time, an outage may be starting. Notifications are then held back so that they can be combined into one.
 */
const burstMs = 5_000;
/**
 * Maximum time for which a notification is held back during a burst of failures. The time is short because an unrelated
 * problem that occurs during the burst is held back too, and must not be reported late.
 */
const holdMs = 9_500;
/**
 * Limits the number of notifications during a long burst of node failures. After 3 notifications about the
 * burst, the next notification may wait 500 ms for each failing node, up to a minute: 100 nodes mean 50 s.
 * The wait is this long because gossip needs about a minute to detect 200 failed nodes.
 */
const longHold = { afterNumber: 3, perNodeMs: 500, maxMs: 60_000 };
/**
 * A burst of failures is reported as one combined incident. New problems are added to that incident for this long after
 * its last notification. A later burst opens a new incident, so that people are paged again.
 */
const joinMs = 120_000;
/**
 * Maximum number of problems in one incident. The limit exists because an incident is saved as a whole and must fit
 * into one Raft command.
 */
export const membersMax = 2_000;

/**
 * Groups the receiver's new problems into batches, each of which becomes one notification. Returns the batches that
 * should be sent now. No two batches belong to the same incident.
 */
export function* batchesOf(pass: Pass, receiver: ReceiverInput, queue: NewsQueue): Steps<Batch[]> {
  const hasNews = queue.lanes.size > 0;
  const ready = yield* readyBatches(pass, receiver, queue);
  yield* pass.budget.spend(ready.reduce((cost, { news }) => cost + news.length * recordCost, 0));
  if (ready.length === 0 && (hasNews || pass.input.state.outages.size === 0)) return [];
  const combined = joinable(pass, receiver, combinedLane);
  const updates = ready.filter((batch) => batch.news.some(({ known }) => known !== undefined));
  const fresh = ready.filter((batch) => batch.news.every(({ known }) => known === undefined));
  // If the receiver's queue would overflow, combine the new problems into one incident. This is not needed for
  // receivers that people read, such as a chat, because their queue is replaced with one summary when it grows too
  // long.
  if (!receiver.isForPeople && receiver.outbox.count + fresh.length > receiver.waitingMax) {
    if (receiver.outbox.isWaiting(combinedLane)) return [];
    return merged([...updates, ...fresh.map((batch) => combine(pass, combined, batch.news, ''))]);
  }
  if (receiver.ungrouped) return ready;
  const mass = ofMassFailure(pass, combined, queue, fresh);
  const times = mass.others.length === 0 ? [] : queue.timesFrom(Math.max(0, pass.now.clusterMs - joinMs));
  pass.work += times.length;
  const bySeverity = groupBy(mass.others, (batch) => batch.news[0]!.severity);
  const released = [...bySeverity].flatMap(([severity, batches]) => {
    const recent = times.filter((each) => each.severity === severity);
    const unrelated = unrelatedOf(pass, recent);
    const parts = groupBy(batches, (batch) => batch.news.every(({ problem }) => unrelated.has(problem.id)));
    const nodeTimes = recentNodeFailures(pass, recent);
    const held = {
      batches: parts.get(false) ?? [],
      endClusterMs: Math.max(burstEndClusterMs(pass, recent), nodeBurstEndClusterMs(pass, nodeTimes)),
      hasManyNodes: nodeTimes.length >= pass.input.config.outage.min,
    };
    return [...(parts.get(true) ?? []), ...afterBurst(pass, receiver, combined, held)];
  });
  const outages = hasNews
    ? []
    : newOutages(pass, receiver).map((scope) => combine(pass, combined, [], scope));
  const due = [...updates, ...mass.due, ...released, ...outages];
  // Every update of an incident includes the failures that wait to join it. Otherwise the update would report too few
  // failures, and would restart their wait.
  const updated = new Set(due.map(({ incident }) => incident));
  return merged([...due, ...mass.waiting.filter(({ incident }) => updated.has(incident))]);
}

/**
 * Takes out the batches that continue a mass failure, and those about nodes that are back already. Returns those of them
 * that must be sent now as `due`, those that wait for the next update of their incident as `waiting`, and all remaining
 * batches as `others`.
 */
function ofMassFailure(
  pass: Pass,
  combined: readonly Incident[],
  queue: NewsQueue,
  batches: readonly Batch[],
): { due: Batch[]; waiting: Batch[]; others: Batch[] } {
  const due: Batch[] = [];
  const waiting: Batch[] = [];
  const others: Batch[] = [];
  const returned: Batch[] = [];
  if (batches.length === 0) return { due, waiting, others };
  const joiningOf = joiningFinder(pass, combined, queue, joinMs);
  for (const batch of batches) {
    const { news } = batch;
    const joining = news.every(joiningOf) ? joiningOf(news[0]!) : undefined;
    if (batch.incident === undefined && news.every(({ problem }) => hasReturned(pass, problem)))
      returned.push(batch);
    else if (joining === undefined) others.push(batch);
    else
      (pass.hasReached(joining.dueClusterMs) ? due : waiting).push({
        kind: 'combined',
        lane: combinedLane,
        scope: joining.scope,
        news,
        incident: joining.incident,
      });
  }
  const news = returned.flatMap((batch) => batch.news);
  const plan = planForReturned(pass, news);
  if (plan === 'separate') due.push(...returned);
  if (plan === 'together')
    due.push({ kind: 'combined', lane: returnedLane, scope: '', news, incident: undefined });
  return { due, waiting, others };
}

/**
 * Groups the waiting failures as their routes say, and returns the batches whose `group_wait` or `group_interval` is
 * over. A lane that is not ready costs only its new failures.
 */
function* readyBatches(pass: Pass, receiver: ReceiverInput, queue: NewsQueue): Steps<Batch[]> {
  const ready: Batch[] = [];
  for (const [name, lane] of queue.lanes) {
    if (lane.added.size === 0 && !pass.hasReached(lane.readyClusterMs)) continue;
    yield* pass.budget.spend(lane.added.size * recordCost);
    const [incident] = joinable(pass, receiver, name);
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
function joinable(pass: Pass, { name, staysAcknowledged }: ReceiverInput, lane: string): Incident[] {
  const canJoin = ({ head, memberships, summary }: IndexedIncident) =>
    !head.hasEnded &&
    head.kind !== 'single' &&
    memberships.length < membersMax &&
    !(staysAcknowledged && summary.hasAcknowledged);
  return pass.before.incidents
    .inLane(name, lane)
    .filter(canJoin)
    .map(({ incident }) => incident);
}

/** Returns the batch of one failure. `joinable` is the incident to which new failures of the lane are added. */
function batchByRoute(receiver: ReceiverInput, joinable: Incident | undefined, news: News): Batch {
  const { recipient, known, lane } = news;
  if (known?.incident.lane === lane) {
    const { incident } = known.holder;
    return { kind: incident.kind, lane, scope: incident.scope, news: [news], incident };
  }
  const kind = receiver.ungrouped || recipient.route.group === null ? 'single' : 'group';
  return { kind, lane, scope: '', news: [news], incident: joinable };
}

/** Whether the failure is one of those because of which an outage was declared. */
function hasStartedOutage({ input }: Pass, { problem }: News): boolean {
  return problem.sinceWallMs <= (outageOf(input.state, problem)?.startWallMs ?? -never);
}

function merged(batches: readonly Batch[]): Batch[] {
  if (batches.length <= 1) return [...batches];
  const groups = groupBy(batches, ({ incident, lane, scope }) => incident ?? `${lane} ${scope}`);
  return [...groups.values()].map((same) => {
    const first = same.find(({ scope }) => scope !== '') ?? same[0]!;
    return same.length === 1 ? first : { ...first, news: same.flatMap(({ news }) => news) };
  });
}

function groupReadyClusterMs(pass: Pass, { kind, incident, news }: Batch): number {
  const hasCritical = incident && pass.before.incidents.get(incident)!.summary.hasCritical;
  return earliest(news, (each) => {
    const { atClusterMs, severity } = each;
    const { route } = each.recipient;
    if (kind === 'single') return atClusterMs;
    if (incident === undefined) return atClusterMs + route.groupWaitMs;
    if (kind !== 'group') return Math.max(atClusterMs, incident.notifiedClusterMs + burstMs);
    // Do not let a receiver believe for a whole `group_interval` that a critical problem, or its group, is only a warning,
    // or that there is no outage.
    if (isWorse(each) || (severity === 'critical' && (!hasCritical || hasStartedOutage(pass, each))))
      return atClusterMs + Math.min(route.groupWaitMs, route.groupIntervalMs);
    // Add the problem to the open incident of its group once `group_interval` has passed. Count from the
    // incident's last notification, or from the time when the problem became due if that is earlier.
    // Otherwise each reminder or acknowledgement sent in the meantime would restart the wait.
    return Math.max(atClusterMs, Math.min(atClusterMs, incident.notifiedClusterMs) + route.groupIntervalMs);
  });
}

/**
 * Returns the ids of problems that are unrelated to an ongoing mass failure, so that they are notified
 * without waiting for the mass failure to end. An example is one disk check that fails while 200 nodes are
 * failing. A mass failure means that many nodes, or the same check on many nodes, have failed. Other checks
 * count as unrelated only if they are fewer than `outage.min`. Failed hosts always count as unrelated while they are too
 * few to be a burst themselves (one or two by default), so that a dead host is not just a line among failing checks.
 */
function unrelatedOf(pass: Pass, times: readonly DueTime[]): Set<string> {
  const { min } = pass.input.config.outage;
  const byName = groupBy(times, ({ problem }) => problem.checkName);
  const [most = [], ...others] = [...byName.values()].sort((a, b) => b.length - a.length);
  const ids = others.flat().map(({ problem }) => problem.id);
  // Treat the other problems as unrelated only once the mass failure has lasted for `holdMs`. In its first seconds,
  // checks that fail because of it are still few and would look unrelated.
  const hasLasted =
    most.length >= 2 * min && pass.hasReached(earliest(most, ({ atClusterMs }) => atClusterMs) + holdMs);
  const hosts = times.filter(({ problem }) => problem.kind === 'node').map(({ problem }) => problem.id);
  return new Set([
    ...(hasLasted && ids.length < min ? ids : []),
    ...(hosts.length < Math.max(2, min / 2) ? hosts : []),
  ]);
}

/**
 * Returns the time at which the latest burst of failures will be over, assuming that no more nodes fail. Returns
 * `-never` (minus infinity) if there was no burst.
 */
function burstEndClusterMs({ input }: Pass, times: readonly DueTime[]): number {
  const byNode = new Map(times.map(({ problem, atClusterMs }) => [problem.node, atClusterMs]));
  const sorted = [...byNode.values()].sort((a, b) => a - b);
  const others = Math.max(1, Math.ceil(input.config.outage.min / 2) - 1);
  return (
    (sorted.findLast((atClusterMs, n) => (sorted[n + others] ?? never) - atClusterMs < burstMs) ?? -never) +
    burstMs
  );
}

/**
 * Like `burstEndClusterMs`, for failed nodes. The more hosts are dead, the fewer are left to probe them, so gossip finds
 * them many seconds apart. Three nodes (half of `outage.min`) within a minute (`outage.within`) are therefore a burst too.
 */
function nodeBurstEndClusterMs({ input }: Pass, nodeTimes: readonly number[]): number {
  if (nodeTimes.length < Math.max(2, input.config.outage.min / 2)) return -never;
  return holdMs - earliest(nodeTimes, (atClusterMs) => -atClusterMs);
}

interface Held {
  readonly batches: readonly Batch[];
  /** When the burst will be over if nothing more fails. */
  readonly endClusterMs: number;
  /** Whether `outage.min` nodes have failed recently, including nodes that are notified already. */
  readonly hasManyNodes: boolean;
}

/**
 * Holds new notifications (`batches`) back during a burst of failures, by returning an empty list. When the wait is
 * over, returns the batches, combined into one incident if there are many or if they belong to an outage.
 */
function afterBurst(
  pass: Pass,
  receiver: ReceiverInput,
  combined: readonly Incident[],
  { batches, endClusterMs, hasManyNodes }: Held,
): readonly Batch[] {
  const { state, config } = pass.input;
  const news = batches.flatMap((batch) => batch.news);
  const firstClusterMs = earliest(news, ({ atClusterMs }) => atClusterMs);
  if (endClusterMs <= firstClusterMs) return batches;
  const count = Math.min(batches.length, new Set(news.map(({ problem }) => problem.node)).size);
  const continued = combined.filter(({ notifiedClusterMs }) => firstClusterMs - notifiedClusterMs < burstMs);
  const isReported = continued.some(({ number }) => number >= longHold.afterNumber);
  const limitClusterMs = Math.max(
    earliest(
      news,
      ({ atClusterMs, recipient }) => atClusterMs + holdMs - Math.min(recipient.delayMs, defaultDelayMs),
    ),
    isReported ? firstClusterMs + Math.min(count * longHold.perNodeMs, longHold.maxMs) : 0,
  );
  if (!pass.hasReached(Math.min(endClusterMs, limitClusterMs))) return [];
  // Decide whether to combine the problems into one message. Receivers that people read, such as a chat, get
  // one message as soon as `outage.min` nodes are affected. Programs such as PagerDuty get each problem
  // separately, unless the number of failures is large and still growing, or a combined message has just been
  // sent. Failed nodes are combined for all receivers from `outage.min` nodes on.
  const isGrowing = endClusterMs > pass.now.clusterMs && count >= 2 * config.outage.min;
  const isMany = isGrowing || continued.length > 0 || (receiver.isForPeople && count >= config.outage.min);
  return batches.map((batch) => {
    const { problem, severity } = batch.news[0]!;
    const scope = severity === 'critical' ? (outageOf(state, problem)?.scope ?? '') : '';
    const isOneOfMany = isMany || (hasManyNodes && problem.kind === 'node');
    return isOneOfMany || scope !== '' ? combine(pass, combined, batch.news, scope) : batch;
  });
}

function combine({ now }: Pass, combined: readonly Incident[], news: readonly News[], scope: string): Batch {
  const recent = combined.filter(({ notifiedClusterMs }) => now.clusterMs - notifiedClusterMs < joinMs);
  const incident = recent.find((each) => each.scope === scope) ?? recent.find((each) => each.scope === '');
  return { kind: 'combined', lane: combinedLane, scope, news, incident };
}

/**
 * Finds the outages that began in the last minute and that the receiver has not been told about. Returns their scopes,
 * such as `datacenter dc1`.
 */
function newOutages(pass: Pass, receiver: ReceiverInput): string[] {
  const { state, now } = pass.input;
  const incidents = pass.before.incidents.inLane(receiver.name, combinedLane);
  const unknown = [...state.outages.values()].filter(
    ({ startWallMs, scope }) =>
      now.wallMs - startWallMs < longHold.maxMs &&
      !incidents.some(({ head }) => !head.hasEnded && head.scope === scope),
  );
  if (unknown.length === 0) return [];
  // The outage message is not urgent, because the receiver was already told about the individual problems. Wait until
  // no more problems appear, so that the message reports the final count.
  const isGrowing = !pass.hasReached(now.clusterMs + pass.lastStartWallMs() + burstMs - now.wallMs);
  return isGrowing ? [] : unknown.map(({ scope }) => scope);
}
