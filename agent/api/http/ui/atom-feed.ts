/** The Atom feed of the status page. Import this file lazily, because it loads a library. */
import { Feed } from 'feed';
import type { Incident } from '../../../../proto/schema/status-page.ts';
import { stateOf } from '../../../../proto/text/incident-state.ts';
import { Calendar } from '../../../../proto/text/period.ts';
import type { StatusPageConfig } from '../../../config/status-page-config.ts';

/**
 * The agent does not know its public address, so the links must be relative, which Atom allows. The library
 * takes only absolute links, so this origin is removed from its result.
 */
const origin = 'https://relative.invalid/';

/** XML forbids these characters even if they are escaped. */
const notInXml = /[^\t\n\r -\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu;

export function atomFeed(
  { title, timezone }: Pick<StatusPageConfig, 'title' | 'timezone'>,
  incidents: readonly Incident[],
  nowWallMs: number,
): string {
  const calendar = new Calendar(timezone);
  const local = (time: string) => calendar.text(Date.parse(time)).slice(0, 16);
  const feed = new Feed({
    id: 'urn:rollcall:status-page',
    title,
    author: { name: title },
    link: `${origin}status`,
    feed: `${origin}feed.atom`,
    updated: new Date(Math.max(0, ...incidents.map(({ Updated }) => Date.parse(Updated)))),
    generator: false,
  });
  for (const entry of incidents) {
    const { ID, Title, Text, Start, End, Updated } = entry;
    const period = `From ${local(Start)}${End && ` to ${local(End)}`} (${timezone})`;
    feed.addItem({
      id: `urn:rollcall:notice:${encodeURIComponent(ID)}`,
      link: `${origin}status#${ID}`,
      title: asHtml(`${stateOf(entry, nowWallMs)}: ${Title}`),
      content: asHtml(`${period}\n\n${Text}`.trim()).replace(/\r?\n/g, '<br>'),
      date: new Date(Updated),
    });
  }
  return feed.atom1().replaceAll(`href="${origin}`, 'href="').replace(notInXml, '\uFFFD');
}

/** The library declares each title and content as HTML, and escapes neither markup nor a second `]]>`. */
function asHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
