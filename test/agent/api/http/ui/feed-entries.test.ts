import { expect, test } from 'vitest';
import { type FeedEntry, feedEntries } from '../../../../../agent/api/http/ui/feed-entries.ts';
import type { Notice } from '../../../../../proto/schema/status-page.ts';

const hourMs = 3_600_000;
const at = (hour: number) => new Date(Date.UTC(2027, 0, 1) + hour * hourMs).toISOString();
const incident: Notice = { ID: 'a', Title: 'Down', Text: 'Sorry', Start: at(0), End: '', Updated: at(0) };
const work: Notice = { ...incident, ID: 'maintenance-b', Kind: 'maintenance', Start: at(5), End: at(7) };

/** A reader that shows each id once. `read` returns the labels of the new entries. */
function subscriber() {
  const seen = new Set<string>();
  const feed = { entries: [] as FeedEntry[] };
  const read = (hour: number, notices: Notice[], isComplete = true) => {
    feed.entries = feedEntries(feed.entries, notices, isComplete, Date.parse(at(hour)));
    const added = feed.entries.filter(({ id }) => !seen.has(id));
    for (const { id } of added) seen.add(id);
    return added.map(({ label }) => label).join();
  };
  return { feed, read };
}

test('each step of an incident is a new entry, but a save without a change is none', () => {
  const { read } = subscriber();
  expect([
    read(0, [incident]),
    read(1, [{ ...incident, Updated: at(1) }]),
    read(2, [{ ...incident, Text: 'Found it', Updated: at(2) }]),
    read(3, [{ ...incident, End: at(3), Updated: at(3) }]),
    read(4, [{ ...incident, Updated: at(4) }]),
    read(5, []),
    read(6, []),
  ]).toEqual(['Ongoing', '', 'Ongoing (updated)', 'Resolved', 'Ongoing', 'Withdrawn', '']);
});

test.each([
  [
    'runs as planned',
    [
      [0, work],
      [6, work],
      [8, work],
    ],
    ['Planned', 'Ongoing', 'Completed'],
  ],
  [
    'is moved',
    [
      [0, work],
      [1, { ...work, Start: at(6) }],
    ],
    ['Planned', 'Planned (updated)'],
  ],
  ['is cancelled', [[0, work], [1]], ['Planned', 'Cancelled']],
  ['is ended early', [[5, work], [6]], ['Ongoing', 'Completed']],
] as [string, [number, ...Notice[]][], string[]][])(
  'subscribers hear of work that %s',
  (_, steps, labels) => {
    const { read } = subscriber();
    expect(steps.map(([hour, ...notices]) => read(hour, notices))).toEqual(labels);
  },
);

test('work is not cancelled when the first of its nodes leaves the plan', () => {
  const { read } = subscriber();
  read(0, [work]);
  expect(read(1, [{ ...work, ID: 'maintenance-c' }])).toBe('');
  expect(read(2, [{ ...work, ID: 'maintenance-d', Title: 'Less' }])).toBe('Planned (updated)');
  expect(read(6, [])).toBe('Ended');
});

test('a weekly plan that is moved is updated, and not cancelled', () => {
  const { read } = subscriber();
  const weekly = (hour: number) => ({
    ...work,
    ID: `${work.ID}-${Date.parse(at(hour))}`,
    Start: at(hour),
    End: at(hour + 1),
  });
  read(0, [weekly(5)]);
  expect(read(1, [weekly(29)])).toBe('Planned (updated)');
  expect(read(2, [])).toBe('Cancelled');
});

test('work that goes on without its announcement is not said to be completed', () => {
  const before = feedEntries([], [work], true, Date.parse(at(6)));
  expect(feedEntries(before, [], true, Date.parse(at(6)), ['b'])).toMatchObject([{ label: 'Withdrawn' }]);
});

test('nothing is withdrawn while no server answers', () => {
  const { feed, read } = subscriber();
  read(0, [incident, work]);
  expect([read(1, [], false), feed.entries.length, read(2, [incident, work])]).toEqual(['', 2, '']);
});

test('the last entry stays for a week, and loses its text when the notice is deleted', () => {
  const { feed, read } = subscriber();
  const resolved = { ...incident, End: at(1), Updated: at(1) };
  read(1, [resolved]);
  expect(read(7 * 24, [])).toBe('');
  expect(feed.entries).toMatchObject([{ label: 'Resolved', notice: { Text: '' } }]);
  expect([read(7 * 24 + 2, [resolved]), read(7 * 24 + 3, [resolved]), feed.entries]).toEqual(['', '', []]);
});

test('entries are sorted by their times, which differ', () => {
  const { feed, read } = subscriber();
  read(2, [{ ...incident, Updated: at(2) }]);
  read(3, [
    { ...incident, Updated: at(2) },
    { ...incident, ID: 'b' },
    { ...incident, ID: 'c' },
  ]);
  const times = feed.entries.map(({ notice, wallMs }) => [notice.ID, wallMs - Date.parse(at(2))]);
  expect(times).toEqual([
    ['c', 2_000],
    ['b', 1_000],
    ['a', 0],
  ]);
});
