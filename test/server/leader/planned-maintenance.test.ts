import { expect, test } from 'vitest';
import type { Silence } from '../../../proto/schema/rpc/silences.ts';
import { activeUntil, upcomingOccurrence } from '../../../server/state/fsm/silences/match.ts';

const nights: Silence = {
  ...{ id: 'night', by: 'ann', reason: 'closed', startWallMs: 0, durationMs: 12 * 3_600_000 },
  isMaintenance: true,
  match: { node: '', service: '', check: '', tag: '', labels: { site: 'berlin' } },
  recurring: { cron: '0 20 * * *', timezone: 'Europe/Berlin', endWallMs: null },
};

test.each([
  ['2027-03-27T20:00+01:00', '2027-03-28T08:00+02:00'],
  ['2027-10-30T20:00+02:00', '2027-10-31T08:00+01:00'],
  ['2027-10-31T20:00+01:00', '2027-11-01T08:00+01:00'],
])('closing hours of 12 h last from %s until %s', (from, until) => {
  const [fromMs, untilMs] = [Date.parse(from), Date.parse(until)];
  const ends = [fromMs - 1, fromMs, untilMs - 1, untilMs].map((atMs) => activeUntil(nights, atMs));
  expect(ends).toEqual([null, untilMs, untilMs, null]);
  for (const atMs of [fromMs - 1, untilMs - 1])
    expect(upcomingOccurrence(nights, atMs)).toEqual({ fromWallMs: fromMs, untilWallMs: untilMs });
});

test.each([
  ['0 1 * * 0', 1, '2027-03-28T01:00+01:00', '2027-03-28T03:00+02:00'],
  ['30 1 * * 0', 1, '2027-03-28T01:30+01:00', '2027-03-28T03:30+02:00'],
  ['0 1 * * 0', 2, '2027-03-28T01:00+01:00', '2027-03-28T03:00+02:00'],
  ['0 1 * * 0', 2, '2027-10-31T01:00+02:00', '2027-10-31T03:00+01:00'],
])('maintenance at "%s" for %i h lasts from %s until %s', (cron, hours, from, until) => {
  const weekly = { ...nights, durationMs: hours * 3_600_000, recurring: { ...nights.recurring!, cron } };
  const [fromWallMs, untilWallMs] = [Date.parse(from), Date.parse(until)];
  for (const atMs of [fromWallMs - 1, untilWallMs - 1])
    expect(upcomingOccurrence(weekly, atMs)).toEqual({ fromWallMs, untilWallMs });
});
