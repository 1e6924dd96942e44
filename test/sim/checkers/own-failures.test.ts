import { expect, test } from 'vitest';
import { type Arrival, untoldFailure, untoldOutage } from './own-failures.ts';

function arrival(atMs: number, kind: string, text = ''): Arrival {
  const notification = { kind, receiver: 'mail', incident: 'one', alerts: [], title: '', text };
  return { atMs, notification } as unknown as Arrival;
}

test('if a server can send, an alarm must be open or arrive within two minutes', () => {
  const untold = (...arrivals: Arrival[]) =>
    untoldOutage({ arrivals, heartbeatsMs: [] }, { fromMs: 10_000, reachable: ['mail'] });
  expect(untold(arrival(70_000, 'quorum_lost'))).toBe('');
  expect(untold(arrival(0, 'quorum_lost'))).toBe('');
  expect(untold(arrival(131_000, 'quorum_lost'))).toContain('nobody was told');
  expect(untold(arrival(0, 'quorum_lost'), arrival(5_000, 'quorum_back'))).toContain('nobody was told');
});

test('if no server can send, the heartbeat must stop', () => {
  const untold = (lastMs: number) =>
    untoldOutage({ arrivals: [], heartbeatsMs: [lastMs] }, { fromMs: 0, reachable: [] });
  expect(untold(90_000)).toBe('');
  expect(untold(115_000)).toContain('the heartbeat continued');
});

test('telling another receiver is enough only if no server reaches the first one', () => {
  const outside = { arrivals: [arrival(60_000, 'firing', 'pager does not answer')], heartbeatsMs: [] };
  const untold = (...reachable: string[]) =>
    untoldFailure(outside, { fromMs: 0, node: 'web', check: 'shop', reachable }, 'pager');
  expect(untold('mail')).toBe('');
  expect(untold('mail', 'pager')).toContain('pager did not learn');
});
