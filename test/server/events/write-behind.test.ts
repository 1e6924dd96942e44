import { expect, test } from 'vitest';
import { WriteBehind, writeEveryMs } from '../../../server/events/write-behind.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

test('the first item after a pause is written at once, and those that follow it share a write', async () => {
  const clock = new VirtualClock();
  const writes: unknown[] = [];
  const behind = new WriteBehind<number>(clock, async (items) => void writes.push(items));
  for (const item of [1, 2, 3]) void behind.add([item]);
  expect(writes).toEqual([[1]]);
  await clock.settleFor(3 * writeEveryMs);
  void behind.add([4]);
  const last = behind.add([5]);
  behind.writeNow();
  await last;
  expect(writes).toEqual([[1], [2, 3], [4], [5]]);
});

test('a failed write rejects for all its items', async () => {
  const clock = new VirtualClock();
  const behind = new WriteBehind<number>(clock, () => Promise.reject(new Error('full')));
  const results = Promise.allSettled([1, 2, 3].map((item) => behind.add([item])));
  await clock.settleFor(writeEveryMs);
  expect((await results).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
});
