import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { notifySchema } from '../../../../../proto/schema/notify/settings.ts';
import { isActive } from '../../../../../server/notify/decide/routing/route-hours.ts';

function hoursOf(keys: object) {
  return notifyConfigOf(notifySchema.parse({ routes: [{ receiver: 'ops', ...keys }] })).routes[0]!.hours;
}

const timezone = 'Europe/Berlin';
const office = hoursOf({ hours: '09:00-17:10', weekdays: 'mon-fri', timezone });
const sunday = hoursOf({ hours: '02:10-02:40', weekdays: 'Sunday', timezone });

test.each([
  ['the last second of Friday', office, '2026-03-27T16:09:59Z', true, '2026-03-27T16:10Z'],
  ['a weekend on which the clocks change', office, '2026-03-27T16:10Z', false, '2026-03-30T07:00Z'],
  ['an earlier time after a later one', office, '2026-03-27T08:00Z', true, '2026-03-27T16:10Z'],
  ['an hour that is skipped', sunday, '2026-03-22T12:00Z', false, '2026-04-05T00:10Z'],
  ['an hour that comes twice', sunday, '2026-10-25T00:40Z', false, '2026-10-25T01:10Z'],
  ['a night', hoursOf({ hours: '22:00-06:00' }), '2026-03-27T23:00Z', true, '2026-03-28T06:00Z'],
  [
    'whole days',
    hoursOf({ weekdays: 'sat-sun', timezone: 'Asia/Kathmandu' }),
    '2026-03-28T00:00Z',
    true,
    '2026-03-29T18:15Z',
  ],
])('the hours of a route and their next change are right for %s', (_, hours, now, active, next) => {
  expect(isActive(hours, Date.parse(now))).toBe(active);
  expect(isActive(hours, Date.parse(next) - 1)).toBe(active);
  expect(isActive(hours, Date.parse(next))).toBe(!active);
});

test.each([{}, { weekdays: 'mon-sun' }])('a route with %j always applies', (keys) => {
  for (let day = 0; day < 7; day++) expect(isActive(hoursOf(keys), day * 86_400_000)).toBe(true);
});

test.each([
  { hours: '9-17' },
  { hours: '09:00-09:00' },
  { hours: ['09:00-24:01'] },
  { weekdays: 'mo' },
  { timezone: 'Berlin' },
])('%j is an error', (keys) => {
  expect(() => hoursOf(keys)).toThrow(/must be .* such as/);
});
