import { expect, test } from 'vitest';
import { LamportClock, lamportTimeMax } from '../../../../../agent/gossip/core/serf/lamport.ts';

// docs/internals/gossip-protocol.md, Lamport clocks.
test('the clock starts at 1, and follows own and received times', () => {
  const clock = new LamportClock();
  expect(clock.next).toBe(1);
  expect([clock.increment(), clock.increment()]).toEqual([1, 2]);
  clock.witness(7);
  expect(clock.next).toBe(8);
  clock.witness(7);
  clock.witness(3);
  expect(clock.next).toBe(8);
});

test('a time above the limit is refused until the limit has risen', () => {
  let wallMs = Date.UTC(2030, 0);
  const clock = new LamportClock(() => wallMs);
  const time = lamportTimeMax(wallMs) + 1;
  expect([clock.witness(time), clock.next]).toEqual([false, 1]);
  wallMs += 1;
  expect([clock.witness(time), clock.next]).toEqual([true, time + 1]);
  // The clock keeps counting if the system clock is set back.
  wallMs = 0;
  expect([clock.increment(), clock.increment()]).toEqual([time + 1, time + 2]);
});
