/** Combines the deliveries of one message to several receivers into one line. */
import type { ApiNotification } from '../../../proto/schema/api/notify.ts';

export interface NotificationLine {
  readonly first: ApiNotification;
  readonly receivers: string[];
}

/** A line shows only one time, so a later delivery, such as an escalation, gets its own line. */
const spreadMsMax = 60_000;

/**
 * Keeps the order of `deliveries`. A failed delivery shares a line only with those that failed for the same
 * reason.
 */
export function notificationLines(deliveries: readonly ApiNotification[]): NotificationLine[] {
  const lines: NotificationLine[] = [];
  for (const delivery of deliveries) {
    const line = lines.findLast(
      ({ first, receivers }) => isSameMessage(first, delivery) && !receivers.includes(delivery.Receiver),
    );
    if (line === undefined) lines.push({ first: delivery, receivers: [delivery.Receiver] });
    else line.receivers.push(delivery.Receiver);
  }
  return lines;
}

function isSameMessage(a: ApiNotification, b: ApiNotification): boolean {
  return (
    a.Title === b.Title &&
    a.Result === b.Result &&
    (a.Result === 'delivered' || a.Detail === b.Detail) &&
    Math.abs(Date.parse(a.Time) - Date.parse(b.Time)) <= spreadMsMax
  );
}

/** Returns the status whose icon shows what a notification has reported. Only a recovery is green. */
export function statusOf({ Kind }: ApiNotification): string {
  if (['resolved', 'steady', 'quorum_back'].includes(Kind)) return 'passing';
  return ['acknowledged', 'summary', 'partly_resolved', 'restored', 'test'].includes(Kind) ? '' : 'failed';
}
