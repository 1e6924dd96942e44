/**
 * The JSON form of a notification that webhooks and `exec` programs receive. Its keys are capitalized like
 * the keys of events.
 */

import { isoTime } from '../../../../../proto/time/iso-time.ts';
import type { Notification, ShownAlert } from '../../../notification.ts';

export function toJson(notification: Notification) {
  return {
    Schema: 1,
    Key: notification.key,
    Receiver: notification.receiver,
    Incident: notification.incident,
    Number: notification.number,
    Kind: notification.kind,
    Severity: notification.severity,
    Title: notification.title,
    Text: notification.text,
    Total: notification.total,
    URL: notification.url,
    AckURL: notification.ackUrl,
    Alerts: notification.alerts.map(alertToJson),
  };
}

function alertToJson(alert: ShownAlert) {
  return {
    Node: alert.node,
    ...(alert.nodeTitle && { NodeTitle: alert.nodeTitle }),
    Service: alert.service,
    ServiceName: alert.serviceName ?? '',
    Check: alert.check,
    Name: alert.name,
    Status: alert.status,
    Output: alert.output,
    Since: isoTime(alert.sinceWallMs),
    ...(alert.isSinceEstimated && { SinceEstimated: true }),
    Resolved: isoTime(alert.resolvedWallMs),
    Labels: alert.labels,
    Offset: alert.offset,
  };
}
