import { expect, test } from 'vitest';
import type { ApiHistory } from '../../../../agent/api/http/events/history-schemas.ts';
import { formatHistory } from '../../../../agent/cli/output/format-history.ts';

const startMs = Date.parse('2026-11-22T02:00:00.000Z');
const at = (minutes: number) => new Date(startMs + minutes * 60_000).toISOString();

/** The history of one hour. Each span has its first minute. */
function hour(...spans: Array<[minute: number, Status: string, Output?: string]>): ApiHistory {
  return {
    Node: 'web-1',
    Check: 'http',
    Since: at(0),
    Until: at(60),
    Truncated: false,
    Leaderless: [],
    Status: spans.at(-1)![1],
    StatusSince: at(spans.at(-1)![0]),
    Changes: spans.length - 1,
    Uptime: 0.999_999,
    Spans: spans.map(([minute, Status, Output = ''], index) => {
      const until = spans[index + 1]?.[0];
      return {
        Status,
        From: at(minute),
        To: until === undefined ? '' : at(until),
        Seconds: ((until ?? 60) - minute) * 60,
        Offset: index === 0 ? 0 : 100 + index,
        Output,
      };
    }),
  };
}

test('a history has a summary, a timeline and a table of changes', () => {
  const past = hour([10, 'passing'], [30, 'critical', 'refused\nby all'], [32, 'passing'], [59.9, 'warning']);
  expect(formatHistory(past, 20).split('\n')).toEqual([
    'web-1/http: warning since 2026-11-22T02:59:54.000Z',
    '2026-11-22T02:00:00.000Z  3 changes, up 99.999 %',
    `[${'·'.repeat(10)}${'─'.repeat(20)}██${'─'.repeat(27)}▒] 2026-11-22T03:00:00.000Z`,
    'From                      Status    For          Event  Output',
    '2026-11-22T02:10:00.000Z  passing   20 min',
    '2026-11-22T02:30:00.000Z  critical  2 min        101    refused',
    '2026-11-22T02:32:00.000Z  passing   27 min 54 s  102',
    '2026-11-22T02:59:54.000Z  warning   6 s          103',
    '',
  ]);
});

test('a failure of a second is visible on the timeline of a day', () => {
  const past = { ...hour([0, 'passing'], [30, 'critical'], [30.01, 'passing']), Until: at(24 * 60) };
  expect(formatHistory(past, 0)).toMatch(/\[─█─+\]/);
});

test('a truncated history of a removed check is marked', () => {
  const past = { ...hour([0, 'passing'], [30, 'critical'], [40, '']), Truncated: true, Uptime: null };
  const text = formatHistory({ ...past, StatusSince: '' }, 1);
  expect(text).toContain('web-1/http: (gone)\n');
  expect(text).toContain('up -, the event log does not reach back to the start');
  expect(text.trimEnd().split('\n').slice(4)).toEqual(['2026-11-22T02:40:00.000Z  (gone)  20 min  102']);
});

test('a history has the times without a leader', () => {
  const past = { ...hour([0, 'alive']), Leaderless: [{ From: at(10), To: at(12) }] };
  expect(formatHistory(past, 20)).toContain(
    'The servers had no leader from 2026-11-22T02:10:00.000Z to 2026-11-22T02:12:00.000Z: failures in that time may be missing.',
  );
});

test('an estimated time is marked, and so are the lengths that depend on it', () => {
  const past = hour([0, 'alive'], [30, 'failed']);
  const text = formatHistory(
    { ...past, Spans: [past.Spans[0]!, { ...past.Spans[1]!, FromEstimated: true }] },
    20,
  );
  expect(text).toContain('failed since about 2026-11-22T02:30:00.000Z');
  expect(text).toMatch(/\n2026-11-22T02:00:00.000Z +alive +about 30 min/);
  expect(text).toMatch(/\nabout 2026-11-22T02:30:00.000Z +failed +about 30 min/);
});
