/** Makes the notification that a receiver gets from a saved notice. All attempts, also those of another leader, get the same one. */
import type { NotifyConfig } from '../../../proto/schema/notify/settings.ts';
import { ackUrl } from '../ack-links.ts';
import { type Alert, alertsMax, type Notification } from '../notification.ts';
import { phaseOf } from '../receivers/common/phase.ts';
import type { Notice } from '../records.ts';
import { type Content, renderText, renderTitle } from './templates.ts';

export function notificationOf(
  notice: Notice,
  config: NotifyConfig,
  { logId, linkKey, path }: { readonly logId: string; readonly linkKey: string; readonly path?: string },
): Notification {
  const { sequence: _, lane: __, createdWallMs, open, ...said } = notice;
  const { receiver, incident, number, alerts } = notice;
  const url = config.pageUrl === '' ? '' : `${config.pageUrl}${path ?? pathOf(alerts)}`;
  const canBeTaken = phaseOf(notice.kind) === 'firing' && notice.kind !== 'summary';
  const content = {
    ...said,
    alerts: alerts.slice(0, alertsMax),
    url,
    ackUrl: canBeTaken ? ackUrl(config.pageUrl, linkKey, incident) : '',
  };
  const texts = (of: Content) => ({
    title: renderTitle(of, config.templates, createdWallMs),
    text: renderText(of, config.templates, createdWallMs),
  });
  return {
    ...content,
    // A summary has more alerts than it lists, and its title is about all of them.
    ...texts({ ...content, alerts }),
    key: `${logId}/${receiver}/${incident}/${number}`,
    ...(open && { open: { ...open, ...texts({ ...content, ...open, kind: 'firing', context: '' }) } }),
  };
}

/** The page about the only alert, or the list of events. */
function pathOf([first, ...more]: readonly Alert[]): string {
  if (first === undefined || more.length > 0) return '/ui/events';
  if (first.node === '') return `/ui/services/${encodeURIComponent(first.service)}`;
  const node = `/ui/nodes/${encodeURIComponent(first.node)}`;
  return first.check === '' ? node : `${node}/checks/${encodeURIComponent(first.check)}`;
}
