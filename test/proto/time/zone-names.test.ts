import { expect, test } from 'vitest';
import { parseAppliedDefinition } from '../../../proto/schema/definitions/applied.ts';
import { TimeZone } from '../../../proto/time/time-zone.ts';
import { abbreviationsIn, wellKnownZones, zoneError } from '../../../proto/time/zone-names.ts';

test.each([
  ['BST', 'write Europe/London or Asia/Dhaka'],
  ['bst', 'Europe/London'],
  ['EST', 'America/New_York'],
  ['IST', 'Asia/Kolkata or Europe/Dublin or Asia/Jerusalem'],
  ['GMT', 'Europe/London or UTC'],
  ['CET', 'Europe/Berlin'],
  ['CEST', 'Europe/Berlin'],
  ['Mars/Olympus', 'must be a time zone'],
])('%s is refused', (name, advice) => expect(zoneError(name)).toContain(advice));

test.each(['UTC', 'utc', 'Etc/UTC', 'Europe/London', 'US/Eastern', 'Japan', 'Cuba', 'EST5EDT', '+01:00'])(
  '%s is accepted',
  (name) => expect(zoneError(name)).toBeNull(),
);

test('each name that a refusal proposes is accepted', () => {
  expect(wellKnownZones.filter((name) => zoneError(name) !== null)).toEqual([]);
});

test('of the names with three letters that Node.js knows, only UTC and those of countries are accepted', () => {
  const letters = [...'ABCDEFGHIJKLMNOPQRSTUVWXYZ'];
  const names = letters.flatMap((a) => letters.flatMap((b) => [`${a}${b}C`, `${a}${b}T`]));
  const accepted = names.filter((name) => TimeZone.named(name) !== null && zoneError(name) === null);
  expect(accepted).toEqual(['PRC', 'ROC', 'UCT', 'UTC']);
});

test('a definition with an abbreviation can run, but is marked as refused', () => {
  const time = { cron: '0 3 * * *', timezone: 'BST' };
  const check = { id: 'nightly', tcp: 'example.com:80', ...time };
  const parsed = [
    parseAppliedDefinition('cron_jobs', { name: 'backup', ...time }),
    parseAppliedDefinition('fleet_checks', check),
    parseAppliedDefinition('targets', { name: 'blog', checks: [check] }),
  ];
  for (const each of parsed)
    expect(each).toMatchObject({ ok: true, definition: { refusal: expect.stringContaining('London') } });
});

test('abbreviations are found in the blocks of a file', () => {
  const notify = { timezone: 'PST', routes: [{ timezone: 'UTC' }, null, { timezone: 'EST' }] };
  const found = abbreviationsIn({ notify, status_page: { timezone: 'CET' } });
  expect(found.map(({ path }) => path.join('.'))).toEqual([
    'notify.timezone',
    'notify.routes.2.timezone',
    'status_page.timezone',
  ]);
});
