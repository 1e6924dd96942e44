/** Combines the notifications that wait for a receiver that people read. */
import type { Alert } from './notification.ts';
import { isUrgent } from './outbox.ts';
import { shortOutput } from './reconcile/content.ts';
import type { Notice } from './records.ts';

/** The newest critical problems keep their own notifications. */
const urgentMax = 5;
/** More than a notification lists, so that a later summary can count each check once. */
const savedAlertsMax = 1_000;

export interface Summary {
  readonly replaced: readonly Notice[];
  /** The last state of each node and check: those that still fail first, then those that were critical. */
  readonly content: Pick<Notice, 'kind' | 'severity' | 'alerts' | 'total'>;
}

/** `waiting` is in the order of sequence. Null if there is nothing to combine. */
export function summarize(waiting: readonly Notice[]): Summary | null {
  const newest = new Map(waiting.map((notice) => [notice.lane, notice]));
  const kept = waiting
    .filter((notice) => isUrgent(notice) && newest.get(notice.lane) === notice)
    .slice(-urgentMax);
  const replaced = waiting.filter((notice) => !kept.includes(notice));
  const states = new Map<string, Alert>();
  const critical = new Set<string>();
  let unlisted = 0;
  for (const notice of replaced) {
    if (newest.get(notice.lane) === notice) unlisted += notice.total - notice.alerts.length;
    for (const alert of notice.alerts) {
      states.set(keyOf(alert), { ...alert, output: shortOutput(alert.output, 'combined') });
      if (notice.severity === 'critical' && notice.kind !== 'summary') critical.add(keyOf(alert));
    }
  }
  // The summary arrives after them, and must not end with an older state.
  const outdated = kept.flatMap(({ alerts }) => alerts).filter((alert) => states.delete(keyOf(alert)));
  if (replaced.length < 2 && outdated.length === 0) return null;
  const rankOf = (alert: Alert) => {
    if (alert.resolvedWallMs === null) return alert.status === 'warning' ? 1 : 0;
    return critical.has(keyOf(alert)) ? 2 : 3;
  };
  const alerts = [...states.values()].sort((a, b) => rankOf(a) - rankOf(b)).slice(0, savedAlertsMax);
  const severity = (['critical', 'warning'] as const)[Math.min(...alerts.map(rankOf))] ?? 'info';
  return { replaced, content: { kind: 'summary', severity, alerts, total: states.size + unlisted } };
}

function keyOf({ node, service, check }: Alert): string {
  return JSON.stringify([node, service, check]);
}
