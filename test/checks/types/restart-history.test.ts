import { expect, test } from 'vitest';
import { RestartHistory } from '../../../checks/types/restart-history.ts';

function loops(intervalMinutes: number, counters: number[], history = new RestartHistory()): boolean[] {
  return counters.map((restarts, run) => history.isLoopAfter(restarts, run * intervalMinutes * 60_000));
}

test('a crash loop ends when its restarts are old, or the counter is reset', () => {
  expect(loops(2, [0, 3, 3, 3])).toEqual([false, true, true, false]);
  expect(loops(1, [10, 13, 0, 3])).toEqual([false, true, false, true]);
});

test('with a long interval, only frequent restarts are a crash loop', () => {
  expect(loops(60, [0, 4, 400])).toEqual([false, false, true]);
});

function afterCleanExit(restarts: number): RestartHistory {
  const history = new RestartHistory();
  history.isLoopAfter(restarts, 0, { isClean: true });
  return history;
}

test('only the restarts in the five minutes after a clean exit do not count', () => {
  expect(loops(2, [0, 9, 18, 27], afterCleanExit(0))).toEqual([false, false, false, true]);
  expect(loops(2, [0, 9, 18, 19], afterCleanExit(0))).toEqual([false, false, false, false]);
});

test('restarts count again after a crash or a reset of the counter', () => {
  expect(afterCleanExit(5).isLoopAfter(8, 60_000, { isClean: false })).toBe(true);
  expect(loops(1, [0, 3], afterCleanExit(5))).toEqual([false, true]);
});
