import { beforeEach, expect, test } from 'vitest';
import { onLeaderLost } from '../../../../server/raft/consensus/leader-loss.ts';
import type { SoftState } from '../../../../server/raft/core/ready.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

let clock: VirtualClock;
let leader: string | null;
let calls: number;
const listeners = new Set<(softState: SoftState) => void>();

const softState = (): SoftState => ({ role: 'follower', term: 1, leader });

function becomes(next: string | null): void {
  leader = next;
  for (const listener of listeners) listener(softState());
}

function watch(): () => void {
  const source = {
    get softState() {
      return softState();
    },
    onSoftState(listener: (softState: SoftState) => void) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  return onLeaderLost(source, clock, 7_000, () => calls++);
}

beforeEach(() => {
  clock = new VirtualClock();
  leader = 's1';
  calls = 0;
  listeners.clear();
});

test('only an uninterrupted time without a leader counts, and the callback runs once', async () => {
  watch();
  await clock.settleFor(60_000);
  becomes(null);
  await clock.settleFor(6_000);
  becomes('s2');
  await clock.settleFor(60_000);
  becomes(null);
  becomes(null);
  await clock.settleFor(6_900);
  expect(calls).toBe(0);
  await clock.settleFor(200);
  expect(calls).toBe(1);
  becomes('s3');
  becomes(null);
  await clock.settleFor(60_000);
  expect([calls, listeners.size]).toEqual([1, 0]);
});

test('a server that never had a leader counts from its start', async () => {
  leader = null;
  watch();
  await clock.settleFor(7_100);
  expect(calls).toBe(1);
});

test('the callback does not run after it was cancelled', async () => {
  const stop = watch();
  becomes(null);
  stop();
  await clock.settleFor(60_000);
  expect([calls, listeners.size]).toEqual([0, 0]);
});
