import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type CheckSchedule,
  firstStartMs,
  nextStartMs,
  offsetOf,
  scheduleOf,
  staleAtMs,
} from '../../checks/schedule.ts';
import {
  applyResult,
  type CheckState,
  immediate,
  initialState,
  type ResultStatus,
} from '../../checks/status-machine.ts';
import { parseCheckDefinition } from '../../proto/schema/definitions.ts';

function schedule(keys: object = {}): CheckSchedule {
  const parsed = parseCheckDefinition({
    name: 'web',
    tcp: 'x:1',
    ...('cron' in keys ? {} : { interval: '10s' }),
    ...keys,
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return { ...scheduleOf('node-1', parsed.definition), ...('offsetMs' in keys ? {} : { offsetMs: 3_000 }) };
}

const at = (nowMs: number, wallMs = nowMs) => ({ nowMs, wallMs });

function after(...results: ResultStatus[]): CheckState {
  return results.reduce(
    (state, status) => applyResult(state, immediate, { status, output: '' }, at(0)),
    initialState(at(0)),
  );
}

const passing = after('passing');

test('the first run starts within two seconds, or within a shorter interval', () => {
  for (let i = 0; i < 200; i++) {
    const long = { ...schedule(), offsetMs: offsetOf('n', `c${i}`, 10_000) };
    expect(firstStartMs(long, at(500))).toBeGreaterThanOrEqual(500);
    expect(firstStartMs(long, at(500))).toBeLessThan(2_500);
    const short = { ...schedule({ interval: '1s' }), offsetMs: offsetOf('n', `c${i}`, 1_000) };
    expect(firstStartMs(short, at(500))).toBeLessThan(1_500);
  }
});

test('later runs start at multiples of the interval plus the offset', () => {
  expect(nextStartMs(schedule(), passing, 13_000, at(13_040))).toBe(23_000);
  // A late start does not move the next one.
  expect(nextStartMs(schedule(), passing, 23_060, at(23_100))).toBe(33_000);
});

test('two starts are at least half an interval apart', () => {
  expect(nextStartMs(schedule(), passing, 12_000, at(12_100))).toBe(23_000);
  expect(nextStartMs(schedule(), passing, 17_900, at(18_000))).toBe(23_000);
  expect(nextStartMs(schedule(), passing, 18_100, at(18_200))).toBe(33_000);
});

test('a run that takes longer than the interval skips starts', () => {
  expect(nextStartMs(schedule(), passing, 13_000, at(38_000))).toBe(43_000);
});

test('an unconfirmed failure is checked again after the retry interval', () => {
  const retrying = schedule({ retry_interval: '2s' });
  const unconfirmed: CheckState = { ...passing, result: 'critical', failures: 1 };
  expect(nextStartMs(retrying, unconfirmed, 13_000, at(13_100))).toBe(15_000);
  // Confirmed, or passing again: back to the interval.
  expect(nextStartMs(retrying, after('passing', 'critical'), 15_000, at(15_100))).toBe(23_000);
  expect(nextStartMs(retrying, passing, 15_000, at(15_100))).toBe(23_000);
});

test('a critical check runs with the recovery interval', () => {
  const critical = schedule({ recovery_interval: '1s' });
  expect(nextStartMs(critical, after('critical'), 13_000, at(13_100))).toBe(14_000);
  expect(nextStartMs(critical, after('critical'), 13_000, at(16_000))).toBe(16_000);
  expect(nextStartMs(critical, after('critical', 'passing'), 14_000, at(14_100))).toBe(23_000);
});

test('a check that stays critical runs less often, up to recovery_interval_max', () => {
  const backingOff = schedule({ recovery_interval_max: '60s' });
  const failed = (failures: number): CheckState => ({ ...after('critical'), failures });
  expect(nextStartMs(backingOff, failed(9), 13_000, at(13_100))).toBe(23_000);
  expect(nextStartMs(backingOff, failed(10), 13_000, at(13_100))).toBe(33_000);
  expect(nextStartMs(backingOff, failed(25), 13_000, at(13_100))).toBe(53_000);
  expect(nextStartMs(backingOff, failed(1e6), 13_000, at(13_100))).toBe(73_000);
  expect(nextStartMs(schedule(), failed(1e6), 13_000, at(13_100))).toBe(23_000);
});

test('a cron check runs at its times of the wall clock', () => {
  const nightly = schedule({ cron: '30 3 * * *' });
  const wallMs = Date.parse('2026-11-22T03:00:00Z');
  expect(firstStartMs(nightly, at(1_000, wallMs))).toBe(1_000 + 30 * 60_000);
  expect(nextStartMs(nightly, passing, 0, at(1_000, wallMs + 30 * 60_000))).toBe(1_000 + 24 * 3_600_000);
});

test('a result is stale after stale_after intervals plus the timeout', () => {
  const state: CheckState = { ...passing, resultAtMs: 5_000 };
  expect(staleAtMs(schedule({ timeout: '4s' }), state, at(6_000))).toBe(5_000 + 30_000 + 4_000);
  expect(staleAtMs(schedule({ stale_after: 0 }), state, at(6_000))).toBe(Number.POSITIVE_INFINITY);
  expect(staleAtMs(schedule(), initialState(at(0)), at(6_000))).toBe(Number.POSITIVE_INFINITY);
});

test('a longer recovery interval does not make a check stale', () => {
  const backingOff = schedule({ recovery_interval_max: '60s', timeout: '1s' });
  const state: CheckState = { ...after('critical'), failures: 100, resultAtMs: 0 };
  expect(staleAtMs(backingOff, state, at(0))).toBe(3 * 60_000 + 1_000);
});

test('a cron check is stale after stale_after missed times', () => {
  const hourly = schedule({ cron: '0 * * * *', stale_after: 2, timeout: '1s' });
  const wallMs = Date.parse('2026-11-22T03:10:00Z');
  // The result is from 03:00, the missed times are 04:00 and 05:00.
  const state: CheckState = { ...passing, resultAtMs: 0 };
  expect(staleAtMs(hourly, state, at(600_000, wallMs))).toBe(600_000 + 110 * 60_000 + 1_000);
});

test('offsets are stable, multiples of 100 ms, and spread 1,000 checks evenly', () => {
  expect(offsetOf('node-1', 'web', 10_000)).toBe(offsetOf('node-1', 'web', 10_000));
  expect(offsetOf('node-1', 'web', 10_000)).not.toBe(offsetOf('node-2', 'web', 10_000));
  const perSlot = new Map<number, number>();
  for (let i = 0; i < 1_000; i++) {
    const offset = offsetOf('node-1', `service:web-${i}`, 10_000);
    expect(offset % 100).toBe(0);
    perSlot.set(offset, (perSlot.get(offset) ?? 0) + 1);
  }
  // 100 slots, ten checks each on average; 26 would be five standard deviations away.
  expect(perSlot.size).toBeGreaterThan(95);
  expect(Math.max(...perSlot.values())).toBeLessThan(26);
});

test('the next start is in the future, at the offset of the check, and within two intervals', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1_000, max: 600_000 }),
      fc.double({ min: 0, max: 0.99, noNaN: true }),
      fc.integer({ min: 0, max: 1e9 }),
      fc.integer({ min: 0, max: 1e6 }),
      (intervalMs, unit, startedAtMs, tookMs) => {
        const rule = {
          ...schedule(),
          intervalMs,
          retryIntervalMs: intervalMs,
          offsetMs: Math.floor(unit * intervalMs),
        };
        const next = nextStartMs(rule, passing, startedAtMs, at(startedAtMs + tookMs));
        expect(next).toBeGreaterThanOrEqual(startedAtMs + tookMs);
        expect(next).toBeGreaterThanOrEqual(startedAtMs + intervalMs / 2);
        expect(next).toBeLessThan(startedAtMs + Math.max(tookMs, intervalMs / 2) + intervalMs);
        expect((next - rule.offsetMs) % intervalMs).toBe(0);
      },
    ),
  );
});
