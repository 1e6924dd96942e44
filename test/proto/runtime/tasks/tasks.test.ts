import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import { Notifier, sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { Backoff, every, onAbort, retryUntilDone, startTask } from '../../../../proto/runtime/tasks/tasks.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

const never = new AbortController().signal;

test('runs do not overlap, and stopping waits for the current run and starts no other', async () => {
  const clock = new VirtualClock();
  const steps: string[] = [];
  const run = async () => {
    steps.push(`run at ${clock.nowMs()}`);
    await sleep(clock, 250, never);
  };
  const stop = startTask((signal) => every({ clock, signal, intervalMs: 100 }, run));
  await clock.settleFor(500);
  void stop().then(() => steps.push(`stopped at ${clock.nowMs()}`));
  await clock.settleFor(5_000);
  expect(steps).toEqual(['run at 100', 'run at 450', 'stopped at 700']);
});

test('an attempt is repeated after an expected error, and not after it is done', async () => {
  const clock = new VirtualClock();
  const attemptsMs: number[] = [];
  const codes: string[] = [];
  const onError = ({ code }: ExpectedError) => codes.push(code);
  void retryUntilDone({ clock, signal: never, intervalMs: 100, firstMs: 0, onError }, async () => {
    attemptsMs.push(clock.nowMs());
    if (attemptsMs.length === 1) throw new ExpectedError('NOT_LEADER');
    return attemptsMs.length === 3;
  });
  await clock.settleFor(5_000);
  expect(attemptsMs).toEqual([0, 100, 200]);
  expect(codes).toEqual(['NOT_LEADER']);
});

test('an idle task sleeps until a change, its deadline or for a minute, and handles a change within its interval', async () => {
  const clock = new VirtualClock();
  const changes = new Notifier(clock);
  const runsMs: number[] = [];
  const idleMs = [Infinity, 0, 30_000, Infinity, Infinity];
  const idle = { forMs: () => idleMs.shift()!, onChange: changes.subscribe };
  const stop = startTask((signal) =>
    every({ clock, signal, intervalMs: 1_000, idle }, () => void runsMs.push(clock.nowMs())),
  );
  await clock.settleFor(7_300);
  changes.notify();
  await clock.settleFor(100_000);
  await stop();
  expect([runsMs, changes.hasWaiters]).toEqual([[1_000, 8_000, 8_517, 38_577, 98_196], false]);
});

test('tasks that have begun at different times wake up together', async () => {
  const clock = new VirtualClock();
  const runsMs = [130, 390].map((firstMs) => {
    const times: number[] = [];
    void every({ clock, signal: never, intervalMs: 1_000, firstMs }, () => void times.push(clock.nowMs()));
    return times;
  });
  await clock.settleFor(3_100);
  expect(runsMs).toEqual([
    [130, 1_002, 2_004, 3_006],
    [390, 1_002, 2_004, 3_006],
  ]);
});

test('a bug in a run rejects the task', async () => {
  const clock = new VirtualClock();
  const task = every({ clock, signal: never, intervalMs: 100 }, () => Promise.reject(new TypeError('bug')));
  await Promise.all([expect(task).rejects.toThrow('bug'), clock.settleFor(100)]);
});

test('the clean-up also runs for a signal that has already aborted', () => {
  let calls = 0;
  onAbort(AbortSignal.abort(), () => calls++);
  expect(calls).toBe(1);
});

test('the waits of a backoff double up to the limit, and begin again after a reset', () => {
  const backoff = new Backoff({ firstMs: 250, maxMs: 1_000 });
  expect([1, 2, 3, 4].map(() => backoff.nextMs())).toEqual([250, 500, 1_000, 1_000]);
  expect(backoff.nextMs(3_000)).toBe(3_000);
  expect(backoff.failures).toBe(5);
  backoff.reset();
  expect(backoff.nextMs()).toBe(250);
  expect(backoff.waitMs(5_000)).toBe(1_000);
});

test('a random backoff shortens a wait by up to half, also at the limit', () => {
  const units = [0, 0.5, 0];
  const backoff = new Backoff({ firstMs: 400, maxMs: 1_000, random: { unit: () => units.shift()! } });
  expect([1, 2, 3].map(() => backoff.nextMs())).toEqual([200, 600, 500]);
});
