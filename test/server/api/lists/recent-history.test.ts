import { expect, test } from 'vitest';
import { partSecondsFor, recentHistory } from '../../../../server/api/lists/recent-history.ts';

const nowWallMs = Date.parse('2026-06-01T12:00:30Z');

function timeline(...changes: Array<[secondsAgo: number, status: string]>) {
  const spans = changes.map(([seconds, status]) => ({ status, fromWallMs: nowWallMs - seconds * 1_000 }));
  return { spans, upMs: 0, knownMs: 0 };
}

test('a failure of one second marks its part, and time without data is not passing', () => {
  const changes = timeline(
    [270, 'passing'],
    [200, 'critical'],
    [199, 'passing'],
    [90, ''],
    [30, 'maintenance'],
  );
  expect(recentHistory(changes, 60, nowWallMs)).toEqual({
    From: '2026-06-01T11:21:00.000Z',
    PartSeconds: 60,
    Parts: [...Array(35).fill(''), 'passing', 'critical', 'passing', '', 'maintenance'],
    Uptime: null,
  });
});

test('a failure that ended before the bar begins is not shown', () => {
  const { Parts } = recentHistory(timeline([9_000, 'critical'], [2_370, 'passing']), 60, nowWallMs);
  expect(Parts).toEqual(Array(40).fill('passing'));
});

test.each([
  [1, 10],
  [50, 60],
  [100_000, 1_440],
])('if the oldest row has a history of %i minutes, the bars cover %i', (age, minutes) => {
  const rows = [timeline(), timeline([5, 'passing']), timeline([age * 60, 'passing'])];
  expect((partSecondsFor(rows, nowWallMs) * 40) / 60).toBe(minutes);
});

test('the warning of a check marks only the parts in which its website was up', () => {
  const website = timeline([270, 'passing'], [150, 'critical'], [90, 'maintenance'], [30, 'passing']);
  const checks = [timeline([270, 'passing']).spans, timeline([200, 'warning'], [40, 'passing']).spans];
  const { Parts } = recentHistory(website, 60, nowWallMs, checks);
  expect(Parts.slice(-5)).toEqual(['passing', 'warning', 'critical', 'maintenance', 'passing']);
});
