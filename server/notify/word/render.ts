/**
 * Builds the notification that is sent to a receiver from its stored form (`QueuedNotification`), by applying
 * the templates. Every attempt produces the same notification, even on another leader, unless the definitions
 * have changed in between.
 */

import { generalReceivers } from '../../../proto/schema/notify/audience.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import type { Catalog } from '../../state/catalog/catalog.ts';
import { type EstimatesState, estimateOf } from '../../state/fsm/estimates.ts';
import type { QueuedNotification } from '../../state/fsm/notify/notifications.ts';
import { type Alert, alertsMax, type Notification, phaseOf } from '../notification.ts';
import { ackUrl } from './ack-links.ts';
import { nodeFactsOf } from './node-facts.ts';
import { type Content, renderText, renderTitle } from './templates.ts';

interface Sender {
  readonly logId: string;
  readonly linkKey: string;
  /** Whether the link of a receiver that may not read names is limited to that receiver. */
  readonly limitsLinks?: boolean;
  readonly path?: string;
  /** Without a catalog, every node is worded as a host. */
  readonly catalog?: Catalog;
  /** Without them, no time is worded as an estimate. */
  readonly estimates?: EstimatesState;
}

export function notificationOf(
  queued: QueuedNotification,
  config: NotifyConfig,
  { logId, linkKey, limitsLinks, path, catalog, estimates }: Sender,
): Notification {
  const { sequence: _, lane: __, createdWallMs, epoch, open, hasNoAckLink, covers: ___, ...said } = queued;
  const { receiver, incident, number } = queued;
  const withFacts = (alert: Alert) => ({
    ...alert,
    ...(catalog && nodeFactsOf(catalog, alert)),
    ...(estimates && estimateOf(estimates, alert, alert.sinceWallMs) && { isSinceEstimated: true }),
  });
  const alerts = queued.alerts.map(withFacts);
  const url = config.pageUrl === '' ? '' : `${config.pageUrl}${path ?? pathOf(alerts)}`;
  const canBeTaken = phaseOf(queued.kind) === 'firing' && queued.kind !== 'summary' && !hasNoAckLink;
  const isLimited = limitsLinks === true && url !== '' && !generalReceivers(config).has(receiver);
  const content = {
    ...said,
    alerts: alerts.slice(0, alertsMax),
    ...(config.timezone && { timezone: config.timezone }),
    url,
    ackUrl: canBeTaken ? ackUrl(config.pageUrl, linkKey, incident, receiver, isLimited) : '',
  };
  const texts = (of: Content) => ({
    title: renderTitle(of, config.templates, createdWallMs),
    text: renderText(of, config.templates, createdWallMs),
  });
  return {
    ...content,
    // Render the texts from the full list of alerts, because a summary stores more alerts than it lists and
    // its title must describe all of them.
    ...texts({ ...content, alerts }),
    key: `${logId}/${receiver}/${incident}/${number}${epoch ? `-${epoch}` : ''}`,
    ...(open && {
      open: {
        ...open,
        ...texts({ ...content, ...open, alerts: open.alerts.map(withFacts), kind: 'firing', context: '' }),
      },
    }),
  };
}

/**
 * Returns the title without `notify.templates`, which may hold what a subscriber must not see, such as a
 * link.
 */
export function plainTitle(
  catalog: Catalog | undefined,
  queued: Pick<QueuedNotification, 'kind' | 'severity' | 'alerts' | 'total'>,
): string {
  const alerts = queued.alerts.map((alert) => ({ ...alert, ...(catalog && nodeFactsOf(catalog, alert)) }));
  return renderTitle(
    { ...queued, alerts, receiver: '', incident: '', number: 0, url: '', ackUrl: '' },
    {},
    0,
  );
}

/**
 * Returns the path of the web page to link to: the page of the node, service or check if there is exactly one
 * alert. Several alerts link to the overview, where they can be acknowledged, or to the list of events if all
 * have ended.
 */
export function pathOf(alerts: readonly Alert[]): string {
  const [first] = alerts;
  if (first === undefined || alerts.length > 1)
    return alerts.some(({ resolvedWallMs }) => resolvedWallMs === null) ? '/ui' : '/ui/events';
  if (first.node === '') return `/ui/services/${encodeURIComponent(first.service)}`;
  const node = `/ui/nodes/${encodeURIComponent(first.node)}`;
  return first.check === '' ? node : `${node}/checks/${encodeURIComponent(first.check)}`;
}
