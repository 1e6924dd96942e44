/** Which new problems share a notification, and how long they wait for each other. Times are cluster time in milliseconds. */
import type { Incident } from '../../fsm/tables/notify.ts';
import { earliest, never } from '../now.ts';
import { defaultDelayMs, groupOf } from '../routing.ts';
import { outageOf } from '../suppression/outage-guard.ts';
import type { FoundNews, News } from './due.ts';
import { groupBy, type Pass } from './pass.ts';
import type { ReceiverInput } from './types.ts';

export interface Batch extends Pick<Incident, 'kind' | 'lane' | 'scope'> {
  readonly news: readonly News[];
  /** Undefined: it opens one. */
  readonly incident: Incident | undefined;
}

const combinedLane = '*';
/** A burst: half of `outage.min` nodes have failed within this time. It may be the start of an outage. */
const burstMs = 5_000;
/** A problem that has nothing to do with the burst cannot be told from the others, and must not be late. */
const holdMs = 9_500;
/** After some notifications about a burst, the next one waits while nodes fail at this rate. Gossip needs a minute for 200. */
const longHold = { afterNumber: 3, perNodeMs: 500, maxMs: 60_000 };
/** A later burst is another incident, so that it pages again. */
const joinMs = 120_000;
/** The record of an incident has to fit into one Raft command. */
export const membersMax = 2_000;

/** What to notify now. No two batches have the same incident. */
export function batchesOf(
  pass: Pass,
  receiver: ReceiverInput,
  incidents: readonly Incident[],
  { news, times }: FoundNews,
): Batch[] {
  const open = incidents.filter(({ hasEnded }) => !hasEnded);
  const byLane = groupBy(
    open.filter((each) => canJoin(receiver, each)),
    ({ lane }) => lane,
  );
  const combined = byLane.get(combinedLane) ?? [];
  const routed = merged(news.map((each) => batchByRoute(receiver, byLane, each)));
  const ready = routed.filter((batch) => pass.hasReached(groupReadyClusterMs(batch)));
  const updates = ready.filter((batch) => batch.news.some(({ known }) => known !== undefined));
  const fresh = ready.filter((batch) => batch.news.every(({ known }) => known === undefined));
  // The outbox itself combines the notifications for people.
  if (!receiver.isForPeople && receiver.outbox.count + fresh.length > receiver.waitingMax) {
    if (receiver.outbox.isWaiting(combinedLane)) return [];
    return merged([...updates, ...fresh.map((batch) => combine(pass, combined, batch.news, ''))]);
  }
  if (receiver.ungrouped) return ready;
  const bySeverity = groupBy(fresh, (batch) => batch.news[0]!.severity);
  const released = [...bySeverity].flatMap(([severity, batches]) => {
    const recent = times.filter((each) => each.severity === severity && isRecent(pass, each.atClusterMs));
    const unrelated = unrelatedOf(pass, recent);
    const parts = groupBy(batches, (batch) => batch.news.every(({ problem }) => unrelated.has(problem.id)));
    const held = { batches: parts.get(false) ?? [], endClusterMs: burstEndClusterMs(pass, recent) };
    return [...(parts.get(true) ?? []), ...afterBurst(pass, receiver, combined, held)];
  });
  const outages =
    news.length > 0 ? [] : newOutages(pass, open).map((scope) => combine(pass, combined, [], scope));
  return merged([...updates, ...released, ...outages]);
}

function canJoin({ staysAcknowledged }: ReceiverInput, { kind, members }: Incident): boolean {
  if (kind === 'single' || members.length >= membersMax) return false;
  return !(staysAcknowledged && members.some(({ isAcknowledged }) => isAcknowledged));
}

function batchByRoute(receiver: ReceiverInput, byLane: ReadonlyMap<string, Incident[]>, news: News): Batch {
  const { problem, severity, recipient, known } = news;
  if (known !== undefined) {
    const { kind, lane, scope } = known.incident;
    return { kind, lane, scope, news: [news], incident: known.incident };
  }
  const group = receiver.ungrouped ? null : recipient.route.group;
  const lane = group === null ? problem.key : groupOf(group, problem, severity);
  return {
    kind: group === null ? 'single' : 'group',
    lane,
    scope: '',
    news: [news],
    incident: byLane.get(lane)?.[0],
  };
}

function merged(batches: readonly Batch[]): Batch[] {
  const groups = groupBy(batches, ({ incident, lane, scope }) => incident ?? `${lane} ${scope}`);
  return [...groups.values()].map((same) => ({
    ...(same.find(({ scope }) => scope !== '') ?? same[0]!),
    news: same.flatMap(({ news }) => news),
  }));
}

function groupReadyClusterMs({ kind, incident, news }: Batch): number {
  return earliest(news, ({ atClusterMs, recipient: { route } }) => {
    if (kind === 'single') return atClusterMs;
    if (incident === undefined) return atClusterMs + route.groupWaitMs;
    if (kind !== 'group') return Math.max(atClusterMs, incident.notifiedClusterMs + burstMs);
    // Reminders and acknowledgements that are sent meanwhile must not make it wait longer.
    return Math.max(atClusterMs, Math.min(atClusterMs, incident.notifiedClusterMs) + route.groupIntervalMs);
  });
}

function isRecent({ now }: Pass, atClusterMs: number): boolean {
  return atClusterMs >= Math.max(0, now.clusterMs - joinMs) && atClusterMs <= now.clusterMs + defaultDelayMs;
}

/** If many nodes or one check on many nodes have failed: the ids of the few other problems. They do not wait. */
function unrelatedOf(pass: Pass, times: FoundNews['times']): Set<string> {
  const { min } = pass.input.config.outage;
  const byName = groupBy(times, ({ problem }) => problem.checkName);
  const [most = [], ...others] = [...byName.values()].sort((a, b) => b.length - a.length);
  const ids = others.flat().map(({ problem }) => problem.id);
  // In the first seconds, the other checks of the same outage are few too.
  const hasLasted =
    most.length >= 2 * min && pass.hasReached(earliest(most, ({ atClusterMs }) => atClusterMs) + holdMs);
  return new Set(hasLasted && ids.length < min ? ids : []);
}

/** When the newest burst ends unless more nodes fail; `-never` if there was none. */
function burstEndClusterMs({ input }: Pass, times: FoundNews['times']): number {
  const byNode = new Map(times.map(({ problem, atClusterMs }) => [problem.node, atClusterMs]));
  const sorted = [...byNode.values()].sort((a, b) => a - b);
  const others = Math.max(1, Math.ceil(input.config.outage.min / 2) - 1);
  return (
    (sorted.findLast((atClusterMs, n) => (sorted[n + others] ?? never) - atClusterMs < burstMs) ?? -never) +
    burstMs
  );
}

/** Nothing while the batches wait for the end of a burst; then they are combined if they are many. */
function afterBurst(
  pass: Pass,
  receiver: ReceiverInput,
  combined: readonly Incident[],
  { batches, endClusterMs }: { readonly batches: readonly Batch[]; readonly endClusterMs: number },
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
  // A program gets each problem by itself, unless this looks like an outage that is not detected yet.
  const isGrowing = endClusterMs > pass.now.clusterMs && count >= 2 * config.outage.min;
  const isMany = isGrowing || continued.length > 0 || (receiver.isForPeople && count >= config.outage.min);
  return batches.map((batch) => {
    const { problem, severity } = batch.news[0]!;
    const scope = severity === 'critical' ? (outageOf(state, problem)?.scope ?? '') : '';
    return isMany || scope !== '' ? combine(pass, combined, batch.news, scope) : batch;
  });
}

function combine({ now }: Pass, combined: readonly Incident[], news: readonly News[], scope: string): Batch {
  const recent = combined.filter(({ notifiedClusterMs }) => now.clusterMs - notifiedClusterMs < joinMs);
  const incident = recent.find((each) => each.scope === scope) ?? recent.find((each) => each.scope === '');
  return { kind: 'combined', lane: combinedLane, scope, news, incident };
}

/** Scopes of the outages that were detected in the last minute, and are not notified as such. */
function newOutages(pass: Pass, open: readonly Incident[]): string[] {
  const { state, now } = pass.input;
  const unknown = [...state.outages.values()].filter(
    ({ startWallMs, scope }) =>
      now.wallMs - startWallMs < longHold.maxMs && !open.some((each) => each.scope === scope),
  );
  if (unknown.length === 0) return [];
  // Nothing is urgent about it, so it waits for the final number.
  const isGrowing = pass.input.problems.some(
    ({ kind, sinceWallMs }) =>
      kind !== 'server' && !pass.hasReached(now.clusterMs + sinceWallMs + burstMs - now.wallMs),
  );
  return isGrowing ? [] : unknown.map(({ scope }) => scope);
}
