import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { hasExtensions, type NextTime, parseCron } from '../../../proto/time/cron.ts';

function parsed(expression: string, timezone: string) {
  const cron = parseCron(expression, timezone);
  if (!cron.ok) throw new Error(`${expression}: ${cron.message}`);
  return cron;
}

function next(expression: string, timezone: string, after: string): string {
  return new Date(parsed(expression, timezone).next(Date.parse(after))!).toISOString();
}

test('a cron expression has five fields, or six with seconds', () => {
  expect(next('*/5 * * * *', 'UTC', '2026-11-22T03:12:00Z')).toBe('2026-11-22T03:15:00.000Z');
  expect(next('*/20 * * * * *', 'UTC', '2026-11-22T03:12:00Z')).toBe('2026-11-22T03:12:20.000Z');
});

test('cron times follow the time zone across daylight saving changes', () => {
  expect(next('30 3 * * *', 'Europe/Berlin', '2026-07-01T12:00:00Z')).toBe('2026-07-02T01:30:00.000Z');
  expect(next('30 3 * * *', 'Europe/Berlin', '2026-12-01T12:00:00Z')).toBe('2026-12-02T02:30:00.000Z');
});

test.each([
  ['every day', 'UTC', /parts are required/],
  ['61 * * * *', 'UTC', /Invalid value for minute: 61/],
  ['* * * * *', 'Mars/Olympus', /Invalid timezone/],
  ['2030-01-01 03:00', 'UTC', /has no colon/],
  ['0 0 31 2 *', 'UTC', /never comes/],
  ['0-70/90 * * * *', 'UTC', /Invalid value for minute|steps/],
  // Debian's cron 3.0pl1-162 never runs these two, and BusyBox 1.35 wraps around.
  ['0 22-2 * * *', 'UTC', /From value is larger/],
  ['0 3 * * FRI-MON', 'UTC', /From value is larger/],
])('%s in %s is refused', (expression, timezone, message) => {
  const cron = parseCron(expression, timezone);
  expect(cron).toEqual({ ok: false, message: expect.stringMatching(message) });
});

test.each([
  // The last run; the next run of Debian's cron 3.0pl1-162; the next run that a monitored job must report.
  ['10 2,18 * * *', '10-31T00:10', '10-31T17:10', '10-31T17:10'],
  ['0 2,3 * * *', '10-31T00:00', '10-31T02:00', '10-31T02:00'],
  ['*/15 * * * *', '10-31T00:45', '10-31T01:00', '10-31T02:00'],
  ['30 2 * * *', '10-31T00:30', '11-01T01:30', '11-01T01:30'],
  ['30 2 * * *', '03-27T01:30', '03-28T01:00', '03-28T01:00'],
])('%s in Berlin after %s UTC, when the clocks change in 2027', (expression, last, ofCron, expected) => {
  const { next, nextInFirstPass } = parsed(expression, 'Europe/Berlin');
  const at = (time: string) => Date.parse(`2027-${time}:00Z`);
  expect([next(at(last)), nextInFirstPass(at(last))]).toEqual([at(ofCron), at(expected)]);
});

test('a range of weekdays may end with Sunday, and the extensions of Quartz are understood and recognized', () => {
  expect(next('0 3 * * SAT-SUN', 'UTC', '2026-11-21T12:00:00Z')).toBe('2026-11-22T03:00:00.000Z');
  expect(next('0 3 * * 1#2', 'UTC', '2026-11-01T00:00:00Z')).toBe('2026-11-09T03:00:00.000Z');
  const expressions = ['0 3 * * 1#2', '0 3 L * *', '0 3 15W * *', '0 3 * JUL wed', '@weekly'];
  expect(expressions.map(hasExtensions)).toEqual([true, true, true, false, false]);
});

/**
 * The runs of the real Debian cron in 2025, under a simulated clock. The script `debian-cron/record` made the
 * file.
 */
const recorded = gunzipSync(readFileSync(new URL('debian-cron/runs.tsv.gz', import.meta.url)))
  .toString()
  .trimEnd()
  .split('\n')
  .map((line) => line.split('\t') as [zone: string, expression: string, gaps: string]);
const [yearStart, yearEnd] = [Date.UTC(2025, 0), Date.UTC(2026, 0)];
const minuteMs = 60_000;

test.each([
  // When the clocks went back, and by how many minutes, according to `zdump -v`.
  ['Europe/Berlin', '2025-10-26T01:00Z', 60],
  ['America/Santiago', '2025-04-06T03:00Z', 60],
  ['Australia/Lord_Howe', '2025-04-05T15:00Z', 30],
])("a year in %s has exactly the runs of Debian's cron", (zone, change, minutes) => {
  const back = Date.parse(change);
  const isInSecondPass = (time: number) => time >= back && time < back + minutes * minuteMs;
  const iso = (time: number | null = null) =>
    time === null || time >= yearEnd ? 'none' : new Date(time).toISOString();
  const differences: string[] = [];
  const lines = recorded.filter(([name]) => name === zone);
  for (const [, expression, gaps] of lines) {
    let last = yearStart;
    // A gap of 0 means that cron has made up for several skipped runs at once. One report counts for all of
    // them.
    const runs = gaps
      .split(' ')
      .map(Number)
      .filter((gap) => gap > 0)
      .map((gap) => (last += gap * minuteMs));
    const compare = (find: NextTime, after: number, wanted: number | undefined) => {
      const found = find(after);
      if (found !== wanted && iso(found) !== iso(wanted))
        differences.push(`${expression} after ${iso(after)}: ${iso(found)} instead of ${iso(wanted)}`);
    };
    const { next, nextInFirstPass } = parsed(expression, zone);
    for (const [index, after] of [yearStart, ...runs].entries()) compare(next, after, runs[index]);
    // A job reports at any time, not only at the start of a run. So also ask from other times around the
    // repeated hour.
    const firstPass = runs.filter((time) => !isInSecondPass(time));
    for (let after = back - 150 * minuteMs; after < back + 150 * minuteMs; after += 7.4 * minuteMs) {
      const isLater = (time: number) => time > after;
      compare(next, after, runs.find(isLater));
      compare(nextInFirstPass, after, firstPass.find(isLater));
    }
  }
  expect(lines.length).toBeGreaterThan(50);
  expect(differences.slice(0, 20)).toEqual([]);
});
