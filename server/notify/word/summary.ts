/**
 * Combines a backlog of notifications into one summary, for receivers that people read (chat, mail, ntfy).
 */

import { durationText } from '../../../proto/time/duration.ts';
import { dataSize } from '../../state/catalog/data-size.ts';
import { inFairOrder } from '../../state/fsm/fair-order.ts';
import type { QueuedNotification } from '../../state/fsm/notify/notifications.ts';
import {
  alertBytesMax,
  hostOfAlert,
  namedAlertsMax,
  orderedAlerts,
  sharedLabels,
  shortOutput,
} from '../alert-list.ts';
import type { Alert } from '../notification.ts';
import { combinedLane, isUrgent } from '../records/records.ts';
import { affectsPrefix } from './context-text.ts';
import { downMsOf, hasEnded, isAboutNode } from './message-text.ts';

/**
 * When queued notifications are combined into a summary, up to this many of the newest notifications about
 * critical problems are still sent individually. A receiver that is flooded gets fewer.
 */
const urgentMax = { backlog: 5, rateLimited: 5, unreachable: 20, returned: 20 };
/**
 * Maximum number of alerts stored in a summary. This is more than a notification displays, because an
 * undelivered summary may be merged into a later one, which needs the alerts to avoid counting a check twice.
 */
const savedAlertsMax = 1_000;
/** A receiver that works has got even a burst of notifications within this time. */
const lateMsMin = 10_000;

export interface Summary {
  readonly replaced: readonly QueuedNotification[];
  /** New notifications about what still fails of the incidents whose own notifications are outdated. */
  readonly renewed: readonly QueuedNotification[];
  /**
   * The summary's content, with the latest state of each node and check. Nodes and checks that still fail are
   * listed first, followed by those that were critical and have recovered.
   */
  readonly content: Pick<QueuedNotification, 'kind' | 'severity' | 'alerts' | 'total' | 'context'>;
}

/** Why a queue is combined. `returned`: the receiver has just got the summary of its unreachable time. */
export type SummaryCause = keyof typeof urgentMax;

/** No summary can stand for the message about a restore. */
export function isCombinable({ kind }: QueuedNotification): boolean {
  return kind !== 'restored';
}

/**
 * Builds a summary of the queued notifications in `waiting`, which must be sorted by sequence number. Returns
 * null if there is nothing to combine.
 */
export function summarize(waiting: readonly QueuedNotification[], cause: SummaryCause): Summary | null {
  const newest = new Map(waiting.map((queued) => [queued.lane, queued]));
  const kept = inFairOrder(stillFailing(waiting, newest, cause).reverse(), ({ alerts }) =>
    [...new Set(alerts.map(hostOfAlert))].join(),
  ).slice(0, urgentMax[cause]);
  const replaced = waiting.filter((queued) => !kept.includes(queued));
  // When an uplink returns, its checks have not run again yet. So the first message is about all of them.
  const keysOf = ({ alerts }: QueuedNotification) => alerts.map(keyOf);
  const isOfAll = cause === 'unreachable' && waiting.length > 1 && new Set(waiting.flatMap(keysOf)).size > 1;
  const { states, critical } = latestStates(isOfAll ? waiting : replaced);
  const last = replaced.filter((queued) => newest.get(queued.lane) === queued);
  const unlisted = last.reduce((sum, { total, alerts }) => sum + total - alerts.length, 0);
  // A notification in `kept` has the newest state of its checks. Only their earlier failures stay in the
  // summary, which must then be sent first. Under a rate limit, that would delay the more urgent message.
  const superseded = (isOfAll ? [] : kept.flatMap(keysOf)).filter(
    (key) => (cause === 'rateLimited' || isUnbroken(states.get(key))) && states.delete(key),
  );
  if (!isOfAll && replaced.length < 2 && superseded.length === 0) return null;
  const rankOf = (alert: Alert) => {
    if (alert.resolvedWallMs === null) return alert.status === 'warning' ? 1 : 0;
    return critical.has(keyOf(alert)) ? 2 : 3;
  };
  const ranked = [...states.values()].sort((a, b) => rankOf(a) - rankOf(b));
  let bytes = 0;
  const alerts = orderedAlerts(ranked, (alert) => (alert.resolvedWallMs === null ? 0 : rankOf(alert)))
    .slice(0, savedAlertsMax)
    .filter((alert) => {
      bytes += dataSize(alert);
      return bytes <= alertBytesMax;
    });
  const severity = (['critical', 'warning'] as const)[Math.min(...alerts.map(rankOf))] ?? 'info';
  // A team that is told of a root only because of its own website must still read that website's name.
  const affected = (isOfAll ? waiting : replaced).flatMap(({ context = '' }) =>
    context.split('\n').filter((line) => line.startsWith(affectsPrefix)),
  );
  const context = [...new Set(affected)].slice(0, namedAlertsMax).join('\n');
  return {
    replaced,
    renewed: kept.filter((queued) => !waiting.includes(queued)),
    content: {
      kind: 'summary',
      severity,
      alerts,
      total: states.size + unlisted,
      ...(context && { context }),
    },
  };
}

/**
 * Returns a true notification for each queued critical incident that is still open, oldest first. If a part of
 * an incident has recovered, that is a new notification about the rest.
 */
function stillFailing(
  waiting: readonly QueuedNotification[],
  newest: ReadonlyMap<string, QueuedNotification>,
  cause: SummaryCause,
): QueuedNotification[] {
  const outdated = outdatedIn(waiting);
  const urgent = new Map(waiting.filter(isUrgent).map((queued) => [queued.incident, queued]));
  const isFlooded = cause === 'backlog' || cause === 'rateLimited';
  const found = waiting.flatMap((last): QueuedNotification[] => {
    if (newest.get(last.lane) !== last || outdated.has(last)) return [];
    if (isUrgent(last)) return [last];
    const { open, incident, number } = last;
    const { context, note: _, ...first } = urgent.get(incident) ?? last;
    // A summary does not say who has acknowledged a problem. Only the first message says what it affects.
    if (last.kind === 'acknowledged' && !isFlooded)
      return [
        context === undefined || context === last.context
          ? last
          : { ...last, context: `${last.context ?? ''}\n${context}`.trim() },
      ];
    return urgent.has(incident) && open?.severity === 'critical'
      ? [{ ...first, ...open, kind: 'firing', number }]
      : [];
  });
  // The first failures of an outage have their own incidents too.
  const alone = new Set(
    found.flatMap(({ lane, alerts }) => (lane === combinedLane ? [] : alerts.map(keyOf))),
  );
  return found.filter(
    ({ lane, alerts }) => lane !== combinedLane || alerts.some((each) => !alone.has(keyOf(each))),
  );
}

/** Whether the alert tells of no failure that is over, such as a critical one that has become a warning. */
function isUnbroken(alert: Alert | undefined): boolean {
  return alert?.resolvedWallMs === null && alert.criticalMs === undefined;
}

/** Returns the latest state of each node and check, and the keys of those that were critical. */
function latestStates(waiting: readonly QueuedNotification[]) {
  const states = new Map<string, Alert>();
  const ends = new Map<string, Alert>();
  const critical = new Set<string>();
  const resolved = new Set(waiting.flatMap(({ kind, incident }) => (kind === 'resolved' ? incident : [])));
  // An earlier summary is older than the notifications that it has left in the queue.
  const isSummary = ({ kind }: QueuedNotification) => Number(kind === 'summary');
  for (const queued of waiting.toSorted((a, b) => isSummary(b) - isSummary(a))) {
    // The end of a very large incident may not list the alerts that its start has listed.
    if (isUrgent(queued) && queued.total > queued.alerts.length && resolved.has(queued.incident)) continue;
    for (let alert of queued.alerts) {
      const key = keyOf(alert);
      const known = states.get(key);
      if (hasEnded(alert)) {
        alert = withEarlierFailure(
          known?.resolvedWallMs === null ? withCause(alert, known) : alert,
          ends.get(key),
        );
        ends.set(key, alert);
      }
      states.set(key, {
        ...alert,
        output: shortOutput(alert.output, 'combined'),
        labels: sharedLabels(alert.labels),
      });
      if (queued.severity === 'critical' && queued.kind !== 'summary') critical.add(key);
    }
  }
  return { states, critical };
}

/** Returns those of the queued notifications that tell of a failure whose end is queued behind them. */
export function outdatedIn(waiting: readonly QueuedNotification[]): Set<QueuedNotification> {
  const endsWallMs = new Map<string, number>();
  const isOver = (alert: Alert) =>
    !hasEnded(alert) && alert.sinceWallMs < (endsWallMs.get(keyOf(alert)) ?? 0);
  const outdated = new Set<QueuedNotification>();
  for (const queued of waiting.toReversed()) {
    if ([...queued.alerts, ...(queued.open?.alerts ?? [])].some(isOver)) outdated.add(queued);
    for (const alert of queued.alerts) {
      // A critical failure also ends with a warning.
      const endWallMs = alert.resolvedWallMs ?? (alert.criticalMs === undefined ? 0 : queued.createdWallMs);
      endsWallMs.set(keyOf(alert), Math.max(endWallMs, endsWallMs.get(keyOf(alert)) ?? 0));
    }
  }
  return outdated;
}

/** Whether a notification is about a check or node of these alerts. */
export function isAboutAny(queued: QueuedNotification, alerts: readonly Alert[] = []): boolean {
  if (alerts.length === 0) return false;
  const keys = new Set(queued.alerts.map(keyOf));
  return alerts.some((alert) => keys.has(keyOf(alert)));
}

/** Returns a summary without the checks and nodes of these alerts. */
export function summaryWithout(summary: QueuedNotification, others: readonly Alert[]): QueuedNotification {
  const keys = new Set(others.map(keyOf));
  const alerts = summary.alerts.filter((alert) => !keys.has(keyOf(alert)));
  const total = summary.total - summary.alerts.length + alerts.length;
  return { ...summary, alerts, total, severity: alerts.every(hasEnded) ? 'info' : summary.severity };
}

/** Gives the end of a failure the output of its start, for a reader who has not seen that start. */
export function withCause(end: Alert, start: Alert): Alert {
  return start.output === '' || isAboutNode(end) ? end : { ...end, output: `Before: ${start.output}` };
}

/** Joins two failures of one check: 10 minutes and, an hour later, 1 minute count as 11 minutes. */
function withEarlierFailure(alert: Alert, earlier: Alert | undefined): Alert {
  if (earlier === undefined || earlier.resolvedWallMs! > alert.sinceWallMs) return alert;
  const healthyMs = alert.resolvedWallMs! - earlier.sinceWallMs - downMsOf(earlier, 0) - downMsOf(alert, 0);
  return { ...alert, sinceWallMs: earlier.sinceWallMs, healthyMs };
}

/**
 * Returns a notification for people as it is sent at `wallMs`. If it is late, it says for how long the receiver
 * could not be reached. Times are Unix milliseconds.
 */
export function sentAt(
  queued: QueuedNotification,
  wallMs: number,
  { sinceWallMs, untilWallMs }: { readonly sinceWallMs: number; readonly untilWallMs: number },
): QueuedNotification {
  if (wallMs - queued.createdWallMs < lateMsMin) return queued;
  if (untilWallMs - queued.createdWallMs < lateMsMin) return { ...queued, createdWallMs: wallMs };
  const late = `This message is late, because rollcall could not reach ${queued.receiver} for about ${durationText(untilWallMs - sinceWallMs)}`;
  return { ...queued, context: `${late}\n${queued.context ?? ''}`.trim(), createdWallMs: wallMs };
}

export function keyOf({ node, service, check }: Alert): string {
  return JSON.stringify([node, service, check]);
}
