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

test('restarts after a successful exit are not a crash loop', () => {
  const history = new RestartHistory();
  history.recordExit(true);
  expect(loops(1, [0, 9], history)).toEqual([false, false]);
});
