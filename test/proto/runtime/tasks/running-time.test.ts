import { expect, test } from 'vitest';
import { afterRunning, RunningClock } from '../../../../proto/runtime/tasks/running-time.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { VirtualProcess } from '../../../sim/machine/process.ts';

function start(delayMs: number) {
  const world = new VirtualClock();
  const process = new VirtualProcess(world);
  const startMs = world.nowMs();
  const seen: number[] = [];
  const timer = afterRunning(process, delayMs, () => seen.push(world.nowMs() - startMs));
  const pause = async (pauseMs: number) => {
    process.pause();
    await world.settleFor(pauseMs);
    process.resume();
  };
  return { world, process, seen, timer, pause };
}

test.each([0, 1, 99, 250, 10_000, 86_400_000])(
  'a timer of %d ms without a pause fires on time',
  async (delayMs) => {
    const { world, seen } = start(delayMs);
    await world.settleFor(delayMs);
    expect(seen).toEqual([delayMs]);
  },
);

test('the time of a pause does not count', async () => {
  for (const beforeMs of [0, 1_500, 5_000, 9_900]) {
    for (const pauseMs of [2_000, 9_000, 3_600_000]) {
      const { world, seen, pause } = start(10_000);
      await world.settleFor(beforeMs);
      await pause(pauseMs);
      await world.settleFor(20_000);
      const ranMs = seen[0]! - pauseMs;
      expect(ranMs).toBeGreaterThanOrEqual(9_000);
      expect(ranMs).toBeLessThanOrEqual(11_000);
    }
  }
});

test('data that arrived during a pause is read before the timeout', async () => {
  const { process, world, seen, timer, pause } = start(100);
  process.deliver(() => {});
  const arrived = pause(5_000);
  process.deliver(() => timer.cancel());
  await arrived;
  await world.settleFor(10_000);
  expect(seen).toEqual([]);
});

test('a running clock follows the monotonic clock, and counts only its limit of a pause', async () => {
  const world = new VirtualClock();
  const running = new RunningClock(world, 1_000);
  await world.settleFor(900);
  expect(running.nowMs()).toBe(900);
  await world.settleFor(900);
  expect(running.lapMs()).toBe(1_800);
  await world.settleFor(3_600_000);
  expect(running.nowMs()).toBe(2_800);
  expect(running.lapMs()).toBe(1_000);
  expect(running.lapMs()).toBe(0);
});
