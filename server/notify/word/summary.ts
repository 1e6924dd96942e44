/**
 * Combines a backlog of notifications into one summary, for receivers that people read (chat, mail, ntfy).
 */

import { dataSize } from '../../state/catalog/data-size.ts';
import { inFairOrder } from '../../state/fsm/fair-order.ts';
import { alertBytesMax, hostOfAlert, orderedAlerts, sharedLabels, shortOutput } from '../alert-list.ts';
import type { Alert } from '../notification.ts';
import type { QueuedNotification } from '../records/records.ts';
import { isUrgent } from '../records/records.ts';

/**
 * When queued notifications are combined into a summary, up to this many of the newest notifications about
 * critical problems are exempt and are still sent individually.
 */
const urgentMax = 5;
/**
 * Maximum number of alerts stored in a summary. This is more than a notification displays, because an
 * undelivered summary may be merged into a later one, which needs the alerts to avoid counting a check twice.
 */
const savedAlertsMax = 1_000;

export interface Summary {
  readonly replaced: readonly QueuedNotification[];
  /**
   * The summary's content, with the latest state of each node and check. Nodes and checks that still fail are
   * listed first, followed by those that were critical and have recovered.
   */
  readonly content: Pick<QueuedNotification, 'kind' | 'severity' | 'alerts' | 'total'>;
}

/**
 * Builds a summary of the queued notifications in `waiting`, which must be sorted by sequence number. Returns
 * null if there is nothing to combine.
 */
export function summarize(waiting: readonly QueuedNotification[]): Summary | null {
  const newest = new Map(waiting.map((queued) => [queued.lane, queued]));
  const urgent = waiting.filter((queued) => isUrgent(queued) && newest.get(queued.lane) === queued);
  const kept = inFairOrder(urgent.reverse(), ({ alerts }) =>
    [...new Set(alerts.map(hostOfAlert))].join(),
  ).slice(0, urgentMax);
  const replaced = waiting.filter((queued) => !kept.includes(queued));
  const states = new Map<string, Alert>();
  const critical = new Set<string>();
  let unlisted = 0;
  for (const queued of replaced) {
    if (newest.get(queued.lane) === queued) unlisted += queued.total - queued.alerts.length;
    for (const alert of queued.alerts) {
      states.set(keyOf(alert), {
        ...alert,
        output: shortOutput(alert.output, 'combined'),
        labels: sharedLabels(alert.labels),
      });
      if (queued.severity === 'critical' && queued.kind !== 'summary') critical.add(keyOf(alert));
    }
  }
  // Remove from the summary the checks whose newest critical notification (in `kept`) is sent individually.
  // The summary arrives after that notification, so it would otherwise leave the reader with an outdated
  // state of the check.
  const outdated = kept.flatMap(({ alerts }) => alerts).filter((alert) => states.delete(keyOf(alert)));
  if (replaced.length < 2 && outdated.length === 0) return null;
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
  return { replaced, content: { kind: 'summary', severity, alerts, total: states.size + unlisted } };
}

function keyOf({ node, service, check }: Alert): string {
  return JSON.stringify([node, service, check]);
}
