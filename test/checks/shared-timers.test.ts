import { expect, test, vi } from 'vitest';
import { SharedTimers } from '../../checks/shared-timers.ts';
import { VirtualClock } from '../sim/machine/clock.ts';

test('callbacks for one time share a timer, and each can be cancelled', async () => {
  const clock = new VirtualClock();
  const after = vi.spyOn(clock, 'after');
  const timers = new SharedTimers(clock);
  const calls: string[] = [];
  const startMs = clock.nowMs();
  const add = (delayMs: number, name: string) => timers.at(startMs + delayMs, () => calls.push(name));
  const [, second] = ['a', 'b', 'c'].map((name) => add(100, name));
  expect(after).toHaveBeenCalledTimes(1);
  second!.cancel();
  const cancelled = add(200, 'd');
  cancelled.cancel();
  add(200, 'e');
  cancelled.cancel();
  await clock.settleFor(150);
  expect(calls).toEqual(['a', 'c']);
  add(100, 'late');
  await clock.settleFor(100);
  expect(calls).toEqual(['a', 'c', 'late', 'e']);
});
