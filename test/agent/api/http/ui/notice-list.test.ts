import { expect, test } from 'vitest';
import { atomFeed } from '../../../../../agent/api/http/ui/atom-feed.ts';
import { feedEntries } from '../../../../../agent/api/http/ui/feed-entries.ts';
import { NoticeList } from '../../../../../agent/api/http/ui/notice-list.ts';
import { statusPageOf, withPageZone } from '../../../../../agent/config/status-page-config.ts';

type Entries = NonNullable<Parameters<typeof statusPageOf>[0]['incidents']>;
const pageOf = (incidents: Entries) => withPageZone(statusPageOf({ incidents }), 'Europe/Berlin');
const at = (time: string) => Date.parse(`2027-01-01T${time}Z`);

test('ongoing entries come first, then the next planned work, then the past', () => {
  const page = pageOf([
    { title: 'older', start: '2026-07-01 10:00', end: '2026-07-01 11:00' },
    { title: 'past', start: '2027-01-01 10:00', end: '2027-01-01 11:00' },
    { title: 'later', start: '2027-01-09 22:00' },
    { title: 'soon', start: '2027-01-02T22:00:00Z' },
    { title: 'ongoing', start: '2027-01-01 14:15' },
  ]);
  const entries = new NoticeList().build(page, [], false, at('13:20'));
  expect(entries.map(({ Title, Start }) => `${Title} ${Start}`)).toEqual([
    'ongoing 2027-01-01T13:15:00.000Z',
    'soon 2027-01-02T22:00:00Z',
    'later 2027-01-09T21:00:00.000Z',
    'past 2027-01-01T09:00:00.000Z',
    'older 2026-07-01T08:00:00.000Z',
  ]);
});

test('an entry of a file keeps its id, and is updated only when it changes or ends', () => {
  const list = new NoticeList();
  const entry = { title: 'Down', start: '2027-01-01T10:00:00Z', end: '2027-01-01T12:00:00Z' };
  // No server has answered yet, so the applied entry is missing.
  list.build(pageOf([]), [], true, at('10:05'));
  const versions = [
    ['10:10', 'a'],
    ['10:20', 'a'],
    ['10:30', 'b'],
    ['10:40', 'b'],
    ['12:10', 'b'],
  ].map(([time, text]) => list.build(pageOf([{ ...entry, text }]), [], false, at(time!))[0]!);
  expect(versions.map(({ Updated }) => Updated.slice(11, 16))).toEqual([
    '10:00',
    '10:00',
    '10:30',
    '10:30',
    '12:00',
  ]);
  expect(new Set(versions.map(({ ID }) => ID)).size).toBe(1);
});

test('the feed has no markup of a notice, no character that XML forbids, and relative links', () => {
  const text = '<b>&amp;]]>]]>\u0001\ud800\n😀';
  const page = pageOf([{ title: text, text, start: '2027-01-01 10:00' }]);
  const feed = atomFeed(
    page,
    feedEntries([], new NoticeList().build(page, [], false, at('12:00')), true, at('12:00')),
  );
  const escaped = '&lt;b&gt;&amp;amp;]]&gt;]]&gt;\uFFFD\uFFFD';
  expect(feed).toContain(`<title type="html"><![CDATA[Ongoing: ${escaped}\n😀]]></title>`);
  expect(feed).toContain(`From 2027-01-01 10:00 (Europe/Berlin)<br><br>${escaped}<br>😀]]></content>`);
  expect(feed.match(/(?<=href=")[^"?]*/g)).toEqual(['status', 'feed.atom', 'status']);
});
