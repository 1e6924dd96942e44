import { expect, test } from 'vitest';
import { slicedListener, sliceMs } from '../../../../agent/gossip/runtime/sliced-listener.ts';

test('messages beyond the time of one turn wait for later turns, in order', () => {
  const handled: number[] = [];
  const turns: Array<() => void> = [];
  const clock = { nowMs: () => (handled.length * sliceMs) / 2 };
  const receive = slicedListener<number>(
    clock,
    (message) => handled.push(message),
    (run) => turns.push(run),
  );
  for (const message of [1, 2, 3, 4, 5]) receive(message);
  expect(handled).toEqual([1, 2]);
  turns.shift()!();
  receive(6);
  expect(handled).toEqual([1, 2, 3, 4]);
  while (turns.length > 0) turns.shift()!();
  receive(7);
  expect(handled).toEqual([1, 2, 3, 4, 5, 6, 7]);
});
