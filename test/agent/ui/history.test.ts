import { expect, test } from 'vitest';
import type { ApiHistory } from '../../../agent/api/http/events/history-schemas.ts';
import { countOutages, daysOfCheck, uptimeOf } from '../../../agent/ui/text/history.ts';
import { formatShare } from '../../../agent/ui/text/time.ts';

const hourMs = 3_600_000;

function span(Status: string, from: number, to: number | null) {
  const iso = (ms: number) => new Date(ms).toISOString();
  return { Status, From: iso(from), To: to === null ? '' : iso(to), Output: '', Offset: 1 };
}

test('uptime by day uses local days and only the time with a known status', () => {
  const noon = new Date(2026, 11, 21, 12).getTime();
  const midnight = new Date(2026, 11, 21).getTime();
  const history = {
    Until: new Date(noon).toISOString(),
    Spans: [
      span('pending', midnight - 5 * hourMs, midnight - 4 * hourMs),
      span('passing', midnight - 4 * hourMs, midnight - hourMs),
      span('critical', midnight - hourMs, midnight + 3 * hourMs),
      span('passing', midnight + 3 * hourMs, null),
    ],
  } as unknown as ApiHistory;
  const days = daysOfCheck(history, 3);
  expect(days.map((day) => uptimeOf([day]))).toEqual([null, 0.75, 0.75]);
  expect(days.at(-1)).toMatchObject({ Date: '2026-12-21', UpSeconds: 9 * 3_600 });
  expect(uptimeOf(days)).toBe(0.75);
});

test('a short outage is never rounded to 100 %', () => {
  expect(formatShare(1)).toBe('100 %');
  expect(formatShare(0.999999)).toBe('99.99 %');
  expect(formatShare(0)).toBe('0 %');
});

test.each([
  [['critical', '', 'critical', 'passing', 'critical'], 2],
  [['critical', 'failed', 'maintenance', 'critical'], 1],
  [['passing', '', 'passing'], 0],
])('the statuses %j are %i outages, as in the report', (statuses, count) => {
  expect(countOutages(statuses.map((status, at) => span(status, at, at + 1)))).toBe(count);
});
