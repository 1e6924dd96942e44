import { expect, test } from 'vitest';
import type { Silence } from '../../../../../proto/schema/rpc/silences.ts';
import {
  activeUntil,
  matchesSubject,
  RecurringSilences,
  statusOf,
} from '../../../../../server/state/fsm/silences/match.ts';

const hourMs = 3_600_000;
const any = { node: '', service: '', check: '', tag: '', labels: {} };

function silenceOf(fields: Partial<Silence>): Silence {
  const startWallMs = Date.parse('2026-03-01T00:00:00Z');
  const silence = { id: 's1', by: 'ann', reason: 'backup', match: any, startWallMs, durationMs: 2 * hourMs };
  return { ...silence, recurring: null, ...fields };
}

function activeAt(silence: Silence, time: string): string | null {
  const untilMs = activeUntil(silence, Date.parse(time));
  return untilMs === null ? null : new Date(untilMs).toISOString();
}

test('a silence applies from its start until its end', () => {
  const silence = silenceOf({});
  expect(activeAt(silence, '2026-02-28T23:59:59Z')).toBeNull();
  expect(activeAt(silence, '2026-03-01T00:00:00Z')).toBe('2026-03-01T02:00:00.000Z');
  expect(activeAt(silence, '2026-03-01T02:00:00Z')).toBeNull();
  expect(statusOf(silence, Date.parse('2026-02-28T00:00:00Z'))).toMatchObject({
    activeUntilWallMs: null,
    nextWallMs: silence.startWallMs,
  });
});

test('a recurring silence follows the clock of its time zone, also when daylight saving time begins', () => {
  const recurring = { cron: '0 3 * * *', timezone: 'Europe/Berlin', endWallMs: null };
  const silence = silenceOf({ recurring });
  expect(activeAt(silence, '2026-03-28T02:00:00Z')).toBe('2026-03-28T04:00:00.000Z');
  expect(activeAt(silence, '2026-03-28T01:59:59Z')).toBeNull();
  // On March 29, three o'clock in Berlin is an hour earlier.
  expect(activeAt(silence, '2026-03-29T01:00:00Z')).toBe('2026-03-29T03:00:00.000Z');
  expect(activeAt(silence, '2026-03-29T03:00:00Z')).toBeNull();
});

test('a recurring silence does not begin before its start or at its end', () => {
  const startWallMs = Date.parse('2026-03-02T00:00:00Z');
  const endWallMs = Date.parse('2026-03-03T03:00:00Z');
  const silence = silenceOf({ startWallMs, recurring: { cron: '0 3 * * *', timezone: 'UTC', endWallMs } });
  expect(activeAt(silence, '2026-03-01T03:30:00Z')).toBeNull();
  expect(activeAt(silence, '2026-03-02T03:30:00Z')).toBe('2026-03-02T05:00:00.000Z');
  expect(activeAt(silence, '2026-03-03T03:30:00Z')).toBeNull();
  expect(statusOf(silence, Date.parse('2026-03-02T04:00:00Z')).nextWallMs).toBeNull();
});

test('a recurring silence may begin at the time of its start', () => {
  const startWallMs = Date.parse('2026-03-02T03:00:00Z');
  const silence = silenceOf({
    startWallMs,
    recurring: { cron: '0 3 * * *', timezone: 'UTC', endWallMs: null },
  });
  expect(activeAt(silence, '2026-03-02T03:00:00Z')).toBe('2026-03-02T05:00:00.000Z');
});

test('the leader determines which recurring silences apply, also after changes and when its clock is set back', () => {
  const daily = silenceOf({
    id: 'daily',
    recurring: { cron: '0 3 * * *', timezone: 'UTC', endWallMs: null },
  });
  const late = silenceOf({ id: 'late', recurring: { cron: '0 4 * * *', timezone: 'UTC', endWallMs: null } });
  const recurring = new RecurringSilences();
  let silences = new Map([daily, late, silenceOf({ id: 'once' })].map((each) => [each.id, each]));
  const at = (time: string) => recurring.at(silences, Date.parse(`2026-03-02T${time}Z`));
  expect(at('02:59:59')).toEqual([]);
  expect(at('03:00:00')).toEqual(['daily']);
  expect(at('04:30:00')).toEqual(['daily', 'late']);
  expect(at('05:00:00')).toEqual(['late']);
  expect(at('03:00:00')).toEqual(['daily']);
  silences = new Map([['late', late]]);
  expect(at('03:00:00')).toEqual([]);
});

test('a pattern that is given matches only what exists', () => {
  const node = {
    node: 'web-1',
    service: '',
    serviceName: '',
    check: '',
    checkName: '',
    tags: [],
    labels: {},
  };
  const check = { ...node, service: 'shop-1', serviceName: 'shop', check: 'c1', checkName: 'HTTP' };
  const labelled = { ...check, tags: ['v1', 'prod'], labels: { team: 'a' } };
  expect(matchesSubject({ ...any, node: 'web-*' }, node)).toBe(true);
  expect(matchesSubject({ ...any, service: '*' }, node)).toBe(false);
  expect(matchesSubject({ ...any, service: 'shop', check: 'http' }, check)).toBe(true);
  expect(matchesSubject({ ...any, service: 'shop', check: 'tcp' }, check)).toBe(false);
  expect(matchesSubject({ ...any, tag: 'prod', labels: { team: '?' } }, labelled)).toBe(true);
  expect(matchesSubject({ ...any, labels: { team: '*' } }, check)).toBe(false);
});
