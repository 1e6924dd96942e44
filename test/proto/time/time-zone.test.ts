import { expect, test } from 'vitest';
import { TimeZone } from '../../../proto/time/time-zone.ts';

const hourMs = 3_600_000;

test('the offset changes at the very millisecond, in whichever order it is asked for', () => {
  const zone = new TimeZone('Europe/Berlin');
  const change = zone.nextChange(Date.parse('2027-01-01T00:00Z'));
  expect(change).toBe(Date.parse('2027-03-28T01:00Z'));
  const offsets = [change, change - 1, change, change - 0.5].map((wallMs) => zone.offsetMs(wallMs) / hourMs);
  expect(offsets).toEqual([2, 1, 2, 1]);
});

test.each([
  ['PST', -8],
  ['IST', 5.5],
  ['europe/berlin', 1],
  ['+03:00', 3],
])('%s is a time zone', (name, hours) => {
  expect(TimeZone.named(name)?.offsetMs(Date.parse('2027-01-01T00:00Z'))).toBe(hours * hourMs);
});

test.each(['', 'Mars/Olympus', '2027-01-01T00:00Z'])('"%s" is no time zone', (name) => {
  expect(TimeZone.named(name)).toBeNull();
});

test.each([
  ['SystemV/EST5', -5, -5],
  ['SystemV/HST10', -10, -10],
  ['SystemV/EST5EDT', -5, -4],
  ['SystemV/PST8PDT', -8, -7],
  ['SystemV/AST4ADT', -4, -3],
  ['SystemV/YST9YDT', -9, -8],
])('the stored name %s keeps its offsets in winter and summer', (name, winter, summer) => {
  const hours = [0, 6].map((month) => new TimeZone(name).offsetMs(Date.UTC(2027, month, 15)) / 3_600_000);
  expect(hours).toEqual([winter, summer]);
});
