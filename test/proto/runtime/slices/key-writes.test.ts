import { expect, test } from 'vitest';
import { KeyWrites } from '../../../../proto/runtime/slices/key-writes.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { kvBytesMax } from '../../../../proto/schema/kv.ts';
import { operationOf } from '../../../server/state/fsm/kv/fixtures.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

const writeOf = (bytes: number) => [operationOf('set', 'key', { value: 'x'.repeat(bytes) })];
const [small, medium, large] = [writeOf(100), writeOf(100_000), writeOf(kvBytesMax)];

/** Each write takes 10 ms. Returns when each began, or its error. */
async function startsOf(writes: readonly (typeof small)[], waitMs?: number) {
  const clock = new VirtualClock();
  const keyWrites = new KeyWrites(clock, waitMs);
  const zeroMs = clock.nowMs();
  const write = async () => {
    const startMs = clock.nowMs() - zeroMs;
    await sleep(clock, 10, new AbortController().signal);
    return startMs;
  };
  const all = writes.map((operations) => keyWrites.run(operations, write).catch(({ code }) => code));
  await clock.settleFor(2_000);
  return Promise.all(all);
}

test('the largest writes run one at a time, and a small one does not wait for them', async () => {
  expect(await startsOf([large, large, large, small])).toEqual([0, 10, 20, 0]);
});

test('medium writes run together, but do not pass a large one', async () => {
  expect(await startsOf([medium, medium, large, medium, medium])).toEqual([0, 0, 10, 20, 20]);
});

test('very many small writes wait too', async () => {
  const starts = await startsOf(Array(1_000).fill(small));
  expect([starts[500], starts[999]]).toEqual([0, 10]);
});

test('a transaction beyond the limit runs alone', async () => {
  expect(await startsOf([medium, [...large, ...large], medium])).toEqual([0, 10, 20]);
});

test('writes are rejected when too many bytes wait, or after their time', async () => {
  const starts = await startsOf(Array(100).fill(large));
  expect(starts.indexOf('BUSY')).toBe(96);
  expect(await startsOf([medium, large, medium], 5)).toEqual([0, 'BUSY', 5]);
});
