import { expect, test } from 'vitest';
import { TimeSlices } from '../../../proto/filter/time-slices.ts';

/** Each reading is 3 ms later than the one before it. */
function slowClock() {
  let nowMs = 0;
  return {
    nowMs: () => {
      nowMs += 3;
      return nowMs;
    },
  };
}

test('a computation pauses when the turn is busy and then every 10 ms, and only one runs per turn of the event loop', async () => {
  const turns: string[] = [];
  async function work(name: string): Promise<void> {
    const slices = new TimeSlices(slowClock());
    for (let part = 1; part <= 8; part++) {
      turns.push(slices.run(() => `${name}${part}`));
      const pause = slices.next();
      if (pause === undefined) continue;
      await pause;
      turns.push('|');
    }
  }
  await Promise.all([work('a'), work('b')]);
  expect(turns.join(' ')).toBe('a1 b1 | a2 a3 a4 a5 | b2 b3 b4 b5 | a6 a7 a8 | b6 b7 b8');
});

test('a computation that takes too long in total is refused', () => {
  const slices = new TimeSlices(slowClock(), 20);
  const round = () => {
    for (let part = 0; part < 4; part++) slices.run(() => {});
    return slices.next();
  };
  expect(round()).toBeInstanceOf(Promise);
  expect(round).toThrow('more than 0.02 s of CPU time');
});
