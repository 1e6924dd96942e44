import { expect, test } from 'vitest';
import { Admission, admissionWaitMs } from '../../../../proto/runtime/slices/admission.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

async function outcomes(weights: readonly number[], taskMs: number) {
  const clock = new VirtualClock();
  const admission = new Admission(clock, 4, 2);
  const startMs = clock.nowMs();
  const task = () => new Promise((_, reject) => clock.after(taskMs, () => reject({ code: 'ended' })));
  const all = weights.map((weight) =>
    admission.run(weight, task).catch(({ code }) => `${code} ${clock.nowMs() - startMs}`),
  );
  await clock.settleFor(100_000);
  return Promise.all(all);
}

test('heavy tasks wait in order, light ones pass them, and the queue is bounded', async () => {
  expect(await outcomes([3, 3, 3, 3, 1], 10)).toEqual([
    'ended 10',
    'ended 20',
    'ended 30',
    'TOO_MANY_READS 0',
    'ended 10',
  ]);
});

test('a task is rejected when it has waited too long', async () => {
  expect(await outcomes([4, 1], 60_000)).toEqual(['ended 60000', `TOO_MANY_READS ${admissionWaitMs}`]);
});
