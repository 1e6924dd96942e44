import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeEach, expect, test } from 'vitest';
import {
  readsWaitingMax,
  readWaitMsMax,
  runSliced,
  runStep,
  sliceMs,
  startRead,
  type Work,
} from '../../../../proto/runtime/slices/scheduler.ts';

let nowMs = 0;
const clock = { nowMs: () => nowMs };
const spend = (ms: number) => () => {
  nowMs += ms;
};

function* compute(ms: number): Work<number> {
  for (let step = 0; step < ms; step += 1) yield spend(1)();
  return ms;
}

beforeEach(() => nextTurn());

test('a hundred computations share the time of one turn', async () => {
  let beforeMs = nowMs;
  const endMs = nowMs + 2_000;
  const all = Promise.all(Array.from({ length: 100 }, () => runSliced(clock, compute(20))));
  while (beforeMs < endMs) {
    expect(nowMs - beforeMs).toBeLessThanOrEqual(2 * sliceMs);
    beforeMs = nowMs;
    await nextTurn();
  }
  expect(await all).toEqual(Array(100).fill(20));
});

test('a small read does not wait for a large one', async () => {
  const large = runSliced(clock, compute(100));
  expect(await Promise.race([large, startRead(clock, () => 'small')])).toBe('small');
  await large;
});

test('an error in a later slice rejects only its own work', async () => {
  function* failing() {
    yield* compute(10);
    throw new Error('broken');
  }
  const other = runSliced(clock, compute(30));
  await expect(runSliced(clock, failing())).rejects.toThrow('broken');
  expect(await other).toBe(30);
});

test('a read that has waited too long gets status 429', async () => {
  const slow = [runStep(clock, spend(sliceMs)), runStep(clock, spend(readWaitMsMax + 1))];
  await expect(startRead(clock, () => 1)).rejects.toMatchObject({ status: 429 });
  await Promise.all(slow);
});

test('the queue of reads is bounded', async () => {
  void runStep(clock, spend(sliceMs));
  const waiting = Array.from({ length: readsWaitingMax }, () => startRead(clock, () => 1));
  await expect(startRead(clock, () => 1)).rejects.toMatchObject({ status: 429 });
  await Promise.all(waiting);
});

test('under overload the oldest computation ends long before the others', async () => {
  const startMs = nowMs;
  const all = Array.from({ length: 50 }, () => runSliced(clock, compute(60)));
  await all[0];
  expect(nowMs - startMs).toBeLessThan(500);
  await Promise.all(all);
});

test.each([2, 100])('many steps of %i ms in one queue do not hold up the other queues', async (ms) => {
  const startMs = nowMs;
  const flood = Array.from({ length: 200 }, () => [
    runStep(clock, spend(ms), 'streams'),
    runSliced(clock, compute(9), 'streams'),
  ]);
  await Promise.all([
    runSliced(clock, compute(20)),
    ...Array.from({ length: 20 }, () => startRead(clock, spend(1))),
  ]);
  expect(nowMs - startMs).toBeLessThan(200);
  await Promise.all(flood.flat());
});
