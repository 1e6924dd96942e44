/**
 * Sends notifications to PagerDuty's Events API v2. Each rollcall incident becomes one PagerDuty alert, which
 * keeps the same `dedup_key` from start to end.
 */

import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import type { Notification } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { type Message, post } from './common/http-post.ts';
import { toJson } from './common/notification-json.ts';
import { truncated } from './common/one-line.ts';
import type { MakeReceiver } from './host.ts';

export const defaultUrl = 'https://events.pagerduty.com/v2/enqueue';
/** Length limits of PagerDuty's API. */
const summaryCharsMax = 1_024;
const keyCharsMax = 255;

const actions = { firing: 'trigger', acknowledged: 'acknowledge', resolved: 'resolve' } as const;

export const pagerduty: MakeReceiver<'pagerduty'> = (config, ports) => ({
  async send(notification, signal) {
    // A `partly_resolved` notification is sent as a PagerDuty trigger event, whose text describes the alert
    // that stays open. So send the problems that are still failing (`open`), not those that have recovered.
    const { kind, open } = notification;
    if (kind === 'partly_resolved' && open === undefined)
      return { kind: 'delivered', detail: 'nothing to send: the alert stays open' };
    return await post({ ...notification, ...open }, { config, ports, signal }, (content) =>
      compose(config, content),
    );
  },
});

function compose(config: ReceiverOf<'pagerduty'>, notification: Notification): Message {
  const { alerts, incident, kind, severity, title, text, total, url } = notification;
  const phase = phaseOf(kind);
  const event = {
    routing_key: config.routing_key,
    event_action: actions[phase],
    dedup_key: truncated(incident, keyCharsMax),
  };
  const target = config.url ?? defaultUrl;
  if (phase !== 'firing') return { url: target, body: event };
  // The message about a restore lists problems, but is about none of them.
  const [first] = kind === 'restored' ? [] : alerts;
  return {
    url: target,
    body: {
      ...event,
      client: 'rollcall',
      ...(url === '' ? {} : { client_url: url, links: [{ href: url, text: 'Open in rollcall' }] }),
      payload: {
        summary: truncated(title, summaryCharsMax) || 'rollcall',
        source: first?.node || 'rollcall',
        severity,
        ...(first === undefined ? {} : { timestamp: new Date(first.sinceWallMs).toISOString() }),
        component: first?.serviceName || first?.service || undefined,
        class: first?.check || undefined,
        custom_details: { text, total, alerts: toJson(notification).Alerts },
      },
    },
  };
}
