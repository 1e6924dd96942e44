import { expect, test } from 'vitest';
import type { Silence } from '../../../proto/schema/rpc/silences.ts';
import { followCommand } from '../../../server/leader/follow-timezone.ts';
import { startToStore } from '../../../server/leader/silence-start.ts';
import { upcomingOccurrence } from '../../../server/state/fsm/silences/match.ts';
import { FsmHarness } from '../fsm-harness.ts';

interface Times {
  readonly start?: string;
  readonly hours?: number;
  /** '' for a single time. */
  readonly cron?: string;
  readonly zone?: string;
  readonly end?: string;
}

const at = (time: string) => Date.parse(`2027-${time}Z`);
/** A Friday. */
const nowWallMs = at('01-08T15:29');

function plan({ start = '01-01T13:59', hours = 1, cron = '59 13 * * 5', zone = 'UTC', end }: Times): Silence {
  return {
    ...{ id: 'a', by: 'ann', reason: 'work', startWallMs: at(start), durationMs: hours * 3_600_000 },
    isMaintenance: true,
    match: { node: 'shop', service: '', check: '', tag: '', labels: {} },
    recurring: cron === '' ? null : { cron, timezone: zone, endWallMs: end === undefined ? null : at(end) },
  };
}

function firstTime(before: Times | undefined, after: Times): number | undefined {
  const startWallMs = startToStore(before && plan(before), plan(after), nowWallMs)!;
  return upcomingOccurrence({ ...plan(after), startWallMs }, nowWallMs)?.fromWallMs;
}

const today = '01-08T13:59';
const nextWeek = '01-15T13:59';

test.each<[string, Times | undefined, Times, string]>([
  ['a longer plan', {}, { hours: 4 }, nextWeek],
  ['a longer plan that began today', { start: today }, { start: today, hours: 4 }, nextWeek],
  ['a longer plan with the ended time as its start', {}, { start: today, hours: 4 }, nextWeek],
  ['a repeated request', { start: '01-08T15:29:01', hours: 4 }, { hours: 4 }, nextWeek],
  ['a plan that was ended for today', { start: '01-08T14:10', hours: 4 }, { hours: 4 }, nextWeek],
  ['another hour with the old start', {}, { cron: '0 15 * * 5' }, '01-15T15:00'],
  ['another zone with the old start', {}, { zone: 'Atlantic/Azores' }, '01-15T14:59'],
  ['a later end', { hours: 4, end: '01-05T00:00' }, { hours: 4 }, nextWeek],
  ['a longer hourly plan', { cron: '0 * * * *', hours: 0.1 }, { cron: '0 * * * *', hours: 3 }, '01-08T16:00'],
  ['an ended time that now repeats', { start: today, cron: '' }, { start: today, hours: 4 }, nextWeek],
  ['a running plan that gets longer', { hours: 2 }, { hours: 4 }, today],
  [
    'a running time that gets longer',
    { start: today, cron: '', hours: 2 },
    { start: today, cron: '', hours: 4 },
    today,
  ],
  ['a new start that has passed', {}, { start: '01-08T15:00', cron: '0 15 * * 5' }, '01-08T15:00'],
  ['a plan that is brought forward', { start: nextWeek }, { start: today, hours: 4 }, today],
  ['a new plan', undefined, { hours: 4 }, today],
  ['a later time today', {}, { cron: '0 18 * * 5' }, '01-08T18:00'],
])('%s: %j becomes %j, and begins at %s', (_, before, after, expected) => {
  expect(firstTime(before, after)).toBe(at(expected));
});

test.each([{}, { start: today, cron: '' }])(
  'a single time cannot bring back the ended time of %j',
  (before) => {
    const longer = { start: today, cron: '', hours: 4 };
    expect(() => firstTime(before, longer)).toThrow('leave out Start');
    expect(startToStore(plan(before), { ...plan(longer), startWallMs: null }, nowWallMs)).toBeNull();
  },
);

test.each([
  // 02:30 does not exist on that day, and is read as 03:30.
  ['Europe/Berlin', '30 2 * * 0', '03-28T01:30', '03-28T01:00'],
  ['Europe/Berlin', '0 2 * * 0', '03-28T01:00', '03-28T01:00'],
  ['Europe/Berlin', '30 3 * * 0', '03-28T01:30', '03-28T01:30'],
  ['Europe/Berlin', '0 3 * * 0', '03-28T01:30', '04-04T01:00'],
  ['Europe/Berlin', '30 2 * * 0', '10-31T00:30', '10-31T00:30'],
  ['Australia/Lord_Howe', '15 2 * * 0', '10-02T15:45', '10-02T15:30'],
])('in %s, "%s" from %s UTC first begins at %s', (zone, cron, start, expected) => {
  expect(firstTime(undefined, { zone, cron, start })).toBe(at(expected));
});

test('another time zone of the cluster starts no plan at once', () => {
  const harness = new FsmHarness();
  for (const [id, hours] of [['ended', 1] as const, ['running', 2] as const]) {
    const { isMaintenance: _, recurring, ...rest } = plan({ hours });
    const silence = { ...rest, id, recurring: { ...recurring!, isInClusterZone: true as const } };
    harness.commit({ kind: 'silence.put', silence });
  }
  const command = followCommand(harness.fsm.state, 'Atlantic/Azores', nowWallMs);
  expect(command.postponed).toEqual(['ended']);
  harness.commit(command);
  const { silences, events } = harness.fsm.state;
  expect(silences.get('ended')!.startWallMs).toBe(Math.floor(events.wallMs) + 1_000);
  expect(silences.get('running')!.startWallMs).toBe(plan({}).startWallMs);
});
