import { expect, test } from 'vitest';
import { Notifier, sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

function watch(waiting: Promise<void>): { woken: boolean } {
  const state = { woken: false };
  void waiting.then(() => {
    state.woken = true;
  });
  return state;
}

const neverAborted = new AbortController().signal;
const settled = () => new Promise<void>((resolve) => setImmediate(resolve));

test('`notify` wakes the current waiters and no later ones', async () => {
  const notifier = new Notifier(new VirtualClock());
  const [one, two] = [watch(notifier.wait(1_000, neverAborted)), watch(notifier.wait(1_000, neverAborted))];
  expect(notifier.hasWaiters).toBe(true);
  notifier.notify();
  expect(notifier.hasWaiters).toBe(false);
  const late = watch(notifier.wait(1_000, neverAborted));
  await settled();
  expect([one.woken, two.woken, late.woken]).toEqual([true, true, false]);
});

test('a wait ends after its timeout or when its signal aborts', async () => {
  const clock = new VirtualClock();
  const notifier = new Notifier(clock);
  const abort = new AbortController();
  const short = watch(notifier.wait(1_000, neverAborted));
  const long = watch(notifier.wait(9_000, abort.signal));
  const asleep = watch(sleep(clock, 9_000, abort.signal));
  clock.runFor(1_000);
  await settled();
  expect([short.woken, long.woken, asleep.woken]).toEqual([true, false, false]);
  abort.abort();
  await settled();
  expect([long.woken, asleep.woken]).toEqual([true, true]);
  const afterwards = watch(notifier.wait(9_000, abort.signal));
  await settled();
  expect(afterwards.woken).toBe(true);
});
