/** The links below a message for people. */
import type { Notification } from '../../notification.ts';

/** None without `page_url`. */
export function linksOf({ url, ackUrl }: Notification): ReadonlyArray<{ label: string; url: string }> {
  return [
    { label: 'Open', url },
    { label: 'Acknowledge', url: ackUrl },
  ].filter((link) => link.url !== '');
}
