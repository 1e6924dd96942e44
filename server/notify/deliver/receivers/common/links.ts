/** The links that are shown below a chat message or mail. */
import type { Notification } from '../../../notification.ts';

/** Returns the "Open" and "Acknowledge" links. The list is empty if `page_url` is not set. */
export function linksOf({ url, ackUrl }: Notification): ReadonlyArray<{ label: string; url: string }> {
  return [
    { label: 'Open', url },
    { label: 'Acknowledge', url: ackUrl },
  ].filter((link) => link.url !== '');
}
