import { expect, test } from 'vitest';
import { Calendar } from '../../../proto/time/period.ts';

const nowWallMs = Date.parse('2027-01-01T00:30:00Z');
const iso = (wallMs: number | null) =>
  wallMs === null ? null : new Date(wallMs).toISOString().replace(':00.000', '');

test.each([
  ['Europe/Berlin', '2026-10', ['2026-09-30T22:00Z', '2026-10-31T23:00Z']],
  ['Asia/Kathmandu', '2026-12', ['2026-11-30T18:15Z', '2026-12-31T18:15Z']],
  ['Australia/Lord_Howe', '2026-10', ['2026-09-30T13:30Z', '2026-10-31T13:00Z']],
  ['UTC', 'last', ['2026-12-01T00:00Z', '2027-01-01T00:00Z']],
  ['America/New_York', 'last', ['2026-11-01T04:00Z', '2026-12-01T05:00Z']],
])('in %s, the month %s is %j', (zone, month, borders) => {
  expect(new Calendar(zone).month(month, nowWallMs)!.map(iso)).toEqual(borders);
});

test.each([
  ['Europe/Berlin', '2026-03-28', [24, 23, 24]],
  // The clocks skip midnight, and show it twice.
  ['America/Havana', '2024-03-09', [24, 23, 24]],
  ['America/Havana', '2024-11-02', [24, 25, 24]],
  ['America/Santiago', '2024-04-05', [24, 25, 24]],
])('in %s, the days from %s have %j hours', (zone, first, hours) => {
  const calendar = new Calendar(zone);
  const sinceWallMs = calendar.parse(first, nowWallMs)!;
  const starts = calendar.dayStarts(sinceWallMs, sinceWallMs + 80 * 3_600_000);
  expect(starts.slice(1).map((startMs, at) => (startMs - starts[at]!) / 3_600_000)).toEqual(hours);
});

test.each([
  ['30d', '2026-12-02T00:30Z'],
  ['1d12h', '2026-12-30T12:30Z'],
  ['2026-11-22 03:00', '2026-11-22T02:00Z'],
  ['2026-11-22T03:00:00+05:45', '2026-11-21T21:15Z'],
  ['2026-11-31', null],
  ['2026-13-01', null],
  ['2026-11', null],
  ['0d', null],
  ['30', null],
])('in Berlin, %s is %s', (text, time) => {
  expect(iso(new Calendar('Europe/Berlin').parse(text, nowWallMs))).toBe(time);
});
