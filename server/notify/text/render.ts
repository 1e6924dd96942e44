/** Makes the notification that a receiver gets from a saved notice. All attempts, also those of another leader, get the same one. */
import type { NotifyConfig } from '../../../proto/schema/notify/settings.ts';
import { ackUrl } from '../ack-links.ts';
import type { Alert, Notification } from '../notification.ts';
import { phaseOf } from '../receivers/common/phase.ts';
import type { Notice } from '../records.ts';
import { renderText, renderTitle } from './templates.ts';

export function notificationOf(
  notice: Notice,
  config: NotifyConfig,
  { logId, linkKey, path }: { readonly logId: string; readonly linkKey: string; readonly path?: string },
): Notification {
  const { sequence: _, lane: __, createdMs, ...said } = notice;
  const { receiver, incident, number, alerts } = notice;
  const url = config.pageUrl === '' ? '' : `${config.pageUrl}${path ?? pathOf(alerts)}`;
  const canBeTaken = phaseOf(notice.kind) === 'firing';
  const content = { ...said, url, ackUrl: canBeTaken ? ackUrl(config.pageUrl, linkKey, incident) : '' };
  return {
    ...content,
    key: `${logId}/${receiver}/${incident}/${number}`,
    title: renderTitle(content, config.templates, createdMs),
    text: renderText(content, config.templates, createdMs),
  };
}

/** The page about the only alert, or the list of events. */
function pathOf([first, ...more]: readonly Alert[]): string {
  if (first === undefined || more.length > 0) return '/ui/events';
  const node = `/ui/nodes/${encodeURIComponent(first.node)}`;
  return first.check === '' ? node : `${node}/checks/${encodeURIComponent(first.check)}`;
}
