import { expect, test } from 'vitest';
import {
  type StoredTimes,
  type TimeTexts,
  timesOf,
  timeTextsOf,
} from '../../../agent/ui/maintenance/times.ts';

/** A Friday, at 10:29 in New York. */
const now = '2027-01-08T15:29:00.000Z';
const ended: StoredTimes = {
  ...{ For: '1h0m0s', Cron: '59 8 * * 5', Timezone: 'America/New_York', End: '', ActiveUntil: '' },
  ...{ Start: '2027-01-01T13:59:00.000Z', Next: '2027-01-15T13:59:00.000Z' },
};
const running = { ...ended, For: '2h0m0s', ActiveUntil: '2027-01-08T15:59:00.000Z' };
const until = (time: string) => ({ untilWallMs: Date.parse(`2027-01-08T${time}Z`) });

test.each<[string, StoredTimes | undefined, Partial<TimeTexts>, object]>([
  ['a longer plan begins next week', ended, { Length: '4 h' }, { fields: { Start: now, For: '4h' } }],
  [
    'so it does if the time has ended while the form was open',
    { ...ended, ActiveUntil: '2027-01-08T14:59:00.000Z' },
    { Length: '4 h' },
    { fields: { Start: now } },
  ],
  [
    'a running time gets longer',
    running,
    { Length: '4 h' },
    { fields: { Start: ended.Start }, ...until('17:59') },
  ],
  ['a single time stays at its moment', ended, { When: 'later' }, { fields: { Start: ended.Next } }],
  [
    'a single time is in the zone that the form shows',
    ended,
    { When: 'later', 'Time zone': 'Europe/Berlin' },
    { fields: { Start: '2027-01-15T07:59:00.000Z' } },
  ],
  ['the ended time is refused', ended, { Start: '2027-01-08T08:59', Length: '4 h' }, { label: 'Start' }],
  ['another time today is shown', ended, { Start: '2027-01-08T10:00' }, until('16:00')],
  ['a later start would end the work', running, { Start: '2027-01-15T10:00' }, { label: 'Start' }],
  [
    'a daily plan keeps its end when it becomes weekly',
    { ...ended, Cron: '59 8 * * *', End: '2027-06-01T00:00:00.000Z' },
    { When: 'weekly' },
    { fields: { Cron: '59 8 * * 5', End: '2027-06-01T00:00:00.000Z' } },
  ],
  [
    'a new plan with an old start is shown to begin at once',
    undefined,
    { When: 'weekly', Start: '2026-07-03T10:00', 'Time zone': 'America/New_York' },
    until('17:00'),
  ],
])('%s', (_, stored, edits, expected) => {
  const outcome = timesOf({ ...timeTextsOf(stored), ...edits }, stored, Date.parse(now));
  expect(outcome).toMatchObject(expected);
  expect('untilWallMs' in outcome).toBe('untilWallMs' in expected);
});

test.each([
  ['Europe/Berlin', '30 2 * * 0', '2027-03-28T01:00:00Z', '2027-03-28T02:30'],
  ['America/Nuuk', '30 23 * * 6', '2027-03-28T01:00:00Z', '2027-03-27T23:30'],
])(
  'in %s, the form shows the usual time of "%s" although the clocks skip it',
  (Timezone, Cron, Next, Start) => {
    expect(timeTextsOf({ ...ended, Timezone, Cron, Next })).toMatchObject({ Start });
  },
);
