import { expect, test } from 'vitest';
import { Timers } from '../../../../agent/gossip/core/timers.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { VirtualProcess } from '../../../sim/machine/process.ts';

function make(stallMs = 50) {
  const virtualClock = new VirtualClock();
  const process = new VirtualProcess(virtualClock);
  const stalls: number[] = [];
  const log: string[] = [];
  const timers = new Timers({ clock: process, stallMs, onStall: (ms) => stalls.push(ms) });
  const note = (what: string) => () => log.push(`${what} at ${virtualClock.nowMs()}`);
  return { virtualClock, process, stalls, log, timers, note };
}

test('timers run in order, but not after being cancelled or stopped', () => {
  const { virtualClock, log, timers, note } = make();
  timers.after(20, note('b'));
  timers.after(10, note('a'));
  timers.after(15, note('cancelled')).cancel();
  timers.after(20, note('c'));
  timers.after(40, note('never'));
  virtualClock.runFor(30);
  timers.stop();
  virtualClock.runFor(100);
  expect(log).toEqual(['a at 10', 'b at 20', 'c at 20']);
});

test('a cancelled timer does not wake up the process', () => {
  const virtualClock = new VirtualClock();
  let wakes = 0;
  const timers = new Timers({
    clock: {
      nowMs: () => virtualClock.nowMs(),
      wallMs: () => virtualClock.wallMs(),
      after: (delayMs, run) =>
        virtualClock.after(delayMs, () => {
          wakes += 1;
          run();
        }),
    },
    stallMs: 50,
    onStall: () => {},
  });
  for (let i = 0; i < 10; i++) timers.after(5 + i, () => {}).cancel();
  timers.after(100, () => {});
  virtualClock.runFor(200);
  expect(wakes).toBe(1);
});

test('a timer that is added by a timer runs too', () => {
  const { virtualClock, log, timers, note } = make();
  timers.after(10, () => {
    timers.after(0, note('at once'));
    timers.after(10, note('later'));
  });
  virtualClock.runFor(50);
  expect(log).toEqual(['at once at 10', 'later at 20']);
});

test('a stall of ten seconds postpones all timers by ten seconds', () => {
  const { virtualClock, process, stalls, log, timers, note } = make();
  timers.after(100, note('ack timeout'));
  timers.after(4_000, note('suspicion'));
  virtualClock.runFor(50);
  process.pause();
  virtualClock.runFor(10_000);
  process.resume();
  virtualClock.runFor(5_000);
  expect(stalls).toEqual([9_950]);
  // 9950 ms late, and 50 ms more to read the sockets.
  expect(log).toEqual(['ack timeout at 10100', 'suspicion at 14000']);
});

test('a packet that is handled first after a stall sees the corrected time', () => {
  const { virtualClock, process, stalls, timers } = make();
  timers.after(100, () => {});
  process.pause();
  virtualClock.runFor(3_000);
  timers.detectStall();
  expect(stalls).toEqual([2_900]);
  expect(timers.nowMs()).toBe(100);
  timers.detectStall();
  expect(stalls).toHaveLength(1);
});

test('nowMs never goes backwards after a stall, and toWallMs stays right', () => {
  const { virtualClock, process, timers } = make();
  timers.after(1_000, () => {});
  const before = timers.nowMs();
  const wallBefore = virtualClock.wallMs();
  virtualClock.runFor(500);
  expect(timers.toWallMs(before)).toBe(wallBefore);
  process.pause();
  virtualClock.runFor(2_000);
  process.resume();
  timers.detectStall();
  let last = timers.nowMs();
  expect(last).toBe(1_000);
  for (let i = 0; i < 100; i++) {
    virtualClock.runFor(10);
    expect(timers.nowMs()).toBeGreaterThanOrEqual(last);
    last = timers.nowMs();
  }
});

test('a timer that is a little late runs after the sockets were read', () => {
  const { virtualClock, process, log, timers } = make();
  let read = false;
  timers.after(100, () => log.push(read ? 'after the packet' : 'before the packet'));
  virtualClock.runFor(95);
  process.pause();
  process.deliver(() => {
    read = true;
  });
  virtualClock.runFor(20);
  process.resume();
  virtualClock.runFor(1);
  expect(log).toEqual(['after the packet']);
});

test('without stall detection late timers are not postponed', () => {
  const { virtualClock, process, log, timers, stalls } = make(Number.POSITIVE_INFINITY);
  timers.after(100, () => log.push(`due at ${timers.nowMs()}`));
  process.pause();
  process.deliver(() => log.push('packet'));
  virtualClock.runFor(10_000);
  process.resume();
  virtualClock.runFor(1);
  expect(log).toEqual(['due at 10000', 'packet']);
  expect(stalls).toEqual([]);
});
