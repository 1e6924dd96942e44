import { expect, test } from 'vitest';
import { measureDissemination } from './dissemination.ts';

const options = { members: 300, lossShare: 0.25, deadShare: 0.1, withinMs: 4_000 };

test('an event reaches all members within four seconds with 25 % packet loss and 10 % dead members', () => {
  const spread = measureDissemination({ ...options, seed: 'x0', firedAfterMs: 0 });
  expect(spread).toMatchObject({ living: 270, reached: 270 });
  expect(spread.lastMs).toBeLessThanOrEqual(4_000);
  expect(spread.halfMs).toBeLessThan(spread.lastMs);
});

test('the same while the dead members are being reported', () => {
  const spread = measureDissemination({ ...options, seed: 'x0', firedAfterMs: 3_000 });
  expect(spread).toMatchObject({ living: 270, reached: 270 });
});

test('members that get the event too late are not counted', () => {
  const spread = measureDissemination({ ...options, seed: 'hasty', firedAfterMs: 0, withinMs: 100 });
  expect(spread.reached).toBeGreaterThan(1);
  expect(spread.reached).toBeLessThan(spread.living);
});
