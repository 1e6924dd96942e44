import { expect, test } from 'vitest';
import { startApi } from '../harness.ts';
import { realClock } from '../real-clock.ts';

const hour = 3_600_000;

test('history has the changes and the uptime', async () => {
  const nowMs = Date.UTC(2026, 10, 22, 12);
  const api = await startApi({ clock: { ...realClock, wallMs: () => nowMs } });
  api.server.history = {
    spans: [
      { status: 'passing', fromWallMs: nowMs - 10 * hour, toWallMs: nowMs - 4 * hour, offset: 0, output: '' },
      {
        status: 'critical',
        fromWallMs: nowMs - 4 * hour,
        toWallMs: nowMs - 2 * hour,
        offset: 8,
        output: 'refused',
      },
      { status: 'pending', fromWallMs: nowMs - 2 * hour, toWallMs: nowMs - hour, offset: 9, output: '' },
      { status: 'passing', fromWallMs: nowMs - hour, toWallMs: null, offset: 10, output: 'ok' },
    ],
    changes: 3,
    upMs: 7 * hour,
    knownMs: 9 * hour,
    untilWallMs: nowMs,
    statusSinceWallMs: nowMs - hour,
    leaderless: [{ fromWallMs: nowMs - 8 * hour, toWallMs: nowMs - 7 * hour }],
    truncated: false,
  };
  const response = await api.request('/v1/events/history?node=web-1&check=http&since=10h');
  expect(response.json()).toMatchObject({
    Node: 'web-1',
    Check: 'http',
    Since: '2026-11-22T02:00:00.000Z',
    Until: '2026-11-22T12:00:00.000Z',
    Status: 'passing',
    StatusSince: '2026-11-22T11:00:00.000Z',
    Changes: 3,
    Uptime: 7 / 9,
    Leaderless: [{ From: '2026-11-22T04:00:00.000Z', To: '2026-11-22T05:00:00.000Z' }],
    Spans: [
      { Status: 'passing', Seconds: 21_600, Offset: 0 },
      {
        Status: 'critical',
        From: '2026-11-22T08:00:00.000Z',
        To: '2026-11-22T10:00:00.000Z',
        Output: 'refused',
      },
      { Status: 'pending' },
      { Status: 'passing', To: '', Seconds: 3_600 },
    ],
  });
  expect(response.header('x-rollcall-log')).toBe('log-1');
});

test('the uptime is null if nothing is known', async () => {
  const api = await startApi();
  expect((await api.request('/v1/events/history?node=web-1')).json()).toMatchObject({
    Uptime: null,
    Spans: [],
  });
});

test('since is a time or a duration; other values are rejected', async () => {
  const api = await startApi();
  const since = async (text: string) =>
    api.request(`/v1/events/history?node=a&since=${encodeURIComponent(text)}`);
  expect((await since('2026-11-22T03:00:00Z')).json()).toMatchObject({ Since: '2026-11-22T03:00:00.000Z' });
  expect((await since('900000h')).json()).toMatchObject({ Since: '1970-01-01T00:00:00.000Z' });
  for (const text of ['yesterday', '-1h', '24', '0s']) expect((await since(text)).status).toBe(400);
  expect((await api.request('/v1/events/history')).text).toBe('Missing node name');
});
