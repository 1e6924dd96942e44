import { expect, test } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { wallStartMs } from '../machine/clock.ts';
import { falseFailure, missedFailure } from './liveness.ts';
import { NodeHistory } from './node-history.ts';

function event(atMs: number, Kind: string, From: string, To: string): HealthEvent {
  const Time = new Date(wallStartMs + atMs).toISOString();
  return { Offset: atMs, Kind, Node: 'web', From, To, Time, ObservedAt: '' } as HealthEvent;
}

const joined = event(0, 'node.joined', '', 'alive');
const failed = (atMs: number) => event(atMs, 'node.failed', 'alive', 'failed');

test('a cut explains a failure while it lasts, but not one before it or long after it', () => {
  const history = new NodeHistory('web');
  history.cutOff.set(true, 10_000);
  history.cutOff.set(false, 30_000);
  expect(falseFailure(history, failed(20_000))).toBe('');
  for (const atMs of [9_000, 41_000]) expect(falseFailure(history, failed(atMs))).toContain('but it ran');
});

test('a host that is gone must be logged in time, and must not recover while it is gone', () => {
  const history = new NodeHistory('web');
  history.gone.set(true, 10_000);
  const missed = (...events: HealthEvent[]) => missedFailure(history, [joined, ...events], 100_000);
  expect(missed(failed(20_000))).toBe('');
  expect(missed(failed(95_000))).toContain('as alive');
  expect(missed(failed(20_000), event(95_000, 'node.recovered', 'failed', 'alive'))).toContain('as alive');
});

test('a host that stops while it is cut off must be in the log, as failed or as left', () => {
  const history = new NodeHistory('web');
  history.cutOff.set(true, 10_000);
  history.left('stop', 30_000);
  expect(history.compare([joined, failed(20_000)], 60_000)).toBe('');
  expect(history.compare([joined], 60_000)).toContain('does not have it');
});

const outage = (atMs: number) => [failed(atMs), event(atMs + 5_000, 'node.recovered', 'failed', 'alive')];

test.each([
  ['an earlier cut does not excuse a failure that is logged twice', [10], [105, 115], 'but it did not'],
  ['the failure of a later cut does not replace a missing one', [200], [205], 'does not have it'],
  ['nor does it replace one that is missing during a cut', [95, 200], [205], 'does not have it'],
])('%s', (_, cutSeconds, loggedSeconds, difference) => {
  const history = new NodeHistory('web');
  history.left('kill', 100_000);
  history.returned(130_000);
  for (const second of cutSeconds) {
    history.cutOff.set(true, second * 1_000);
    history.cutOff.set(false, (second + 10) * 1_000);
  }
  const events = [joined, ...loggedSeconds.flatMap((second) => outage(second * 1_000))];
  expect(history.compare(events, 300_000)).toContain(difference);
});

test('a clean stop may be logged as a failure only if the servers could not hear of it', () => {
  const compare = (isUnheard: boolean) => {
    const history = new NodeHistory('web');
    history.unheard.set(isUnheard, 10_000);
    history.left('stop', 30_000);
    return history.compare([joined, failed(90_000)], 100_000);
  };
  expect(compare(true)).toBe('');
  expect(compare(false)).toContain('but it did not');
});
