/** Shortens a notification after a receiver has refused it as too large. */
import { withoutMiddle } from '../../../../../proto/text/shorten.ts';
import type { Notification } from '../../../notification.ts';

const textCharsMax = 1_000;
const outputCharsMax = 200;
const alertsMax = 5;

export function shortened(notification: Notification): Notification {
  return {
    ...notification,
    text: withoutMiddle(notification.text, textCharsMax),
    alerts: notification.alerts
      .slice(0, alertsMax)
      .map((alert) => ({ ...alert, output: withoutMiddle(alert.output, outputCharsMax) })),
  };
}
