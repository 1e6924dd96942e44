import { expect, test } from 'vitest';
import { DiskOperations } from '../../../../proto/runtime/disk/disk-operations.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

test('callers stop waiting while an operation has been running for ten seconds', async () => {
  const clock = new VirtualClock();
  const operations = new DiskOperations(2, clock);
  const events: unknown[] = [];
  operations.onChange((isHanging) => events.push(isHanging));
  const write = (ms: number) =>
    operations.run(() => new Promise<void>((resolve) => clock.after(ms, resolve)));
  for (let round = 0; round < 3; round++) {
    void write(8_000);
    await clock.settleFor(8_000);
  }
  expect(events).toEqual([]);

  void operations.unlessHanging(write(60_000)).then(() => events.push('first caller'));
  await clock.settleFor(11_000);
  void operations.unlessHanging(write(30_000)).then(() => events.push('second caller'));
  await clock.settleFor(1);
  expect(events).toEqual([true, 'first caller', 'second caller']);
  await clock.settleFor(60_000);
  expect(events.slice(3)).toEqual([false]);
});
