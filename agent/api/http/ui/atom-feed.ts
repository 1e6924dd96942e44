/** The Atom feed of the status page. Import this file lazily, because it loads a library. */
import escapeHtml from 'escape-html';
import { Feed } from 'feed';
import { Calendar } from '../../../../proto/time/period.ts';
import type { ZonedPage } from '../../../config/status-page-config.ts';
import type { FeedEntry } from './feed-entries.ts';

/**
 * The agent does not know its public address, so the links must be relative, which Atom allows. The library
 * takes only absolute links, so this origin is removed from its result.
 */
const origin = 'https://relative.invalid/';

/** XML forbids these characters even if they are escaped. */
const notInXml = /[^\t\n\r -\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu;

export function atomFeed(
  { title, timezone }: Pick<ZonedPage, 'title' | 'timezone'>,
  entries: readonly FeedEntry[],
): string {
  const calendar = new Calendar(timezone);
  const local = (time: string) => calendar.text(Date.parse(time)).slice(0, 16);
  const feed = new Feed({
    id: 'urn:rollcall:status-page',
    title,
    author: { name: title },
    link: `${origin}status`,
    feed: `${origin}feed.atom`,
    updated: new Date(entries[0]?.wallMs ?? 0),
    generator: false,
  });
  for (const { id, label, wallMs, notice } of entries) {
    const { ID, Title, Text, Start, End } = notice;
    const period = `From ${local(Start)}${End && ` to ${local(End)}`} (${timezone})`;
    feed.addItem({
      id: `urn:rollcall:notice:${id}`,
      // feed2imap takes an entry with a known link for an old one.
      link: `${origin}status?entry=${id}#${ID}`,
      // The library declares each title and content as HTML, and escapes neither markup nor a second `]]>`.
      title: escapeHtml(`${label}: ${Title}`),
      content: escapeHtml(`${period}\n\n${Text}`.trim()).replace(/\r?\n/g, '<br>'),
      date: new Date(wallMs),
    });
  }
  return feed.atom1().replaceAll(`href="${origin}`, 'href="').replace(notInXml, '\uFFFD');
}
