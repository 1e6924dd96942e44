import { expect, test } from 'vitest';
import { Ticker } from '../../../../server/raft/consensus/ticker.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { VirtualProcess } from '../../../sim/machine/process.ts';

test('ticks have a fixed interval, and a pause causes one late tick', () => {
  const clock = new VirtualClock();
  const process = new VirtualProcess(clock);
  const ticks: Array<[number, boolean]> = [];
  const ticker = new Ticker(process, 100, ({ isLate }) => ticks.push([clock.nowMs(), isLate]));
  ticker.start();
  clock.runFor(250);
  process.pause();
  clock.runFor(5_000);
  process.resume();
  expect(ticker.isLate).toBe(true);
  clock.runFor(150);
  ticker.stop();
  clock.runFor(1_000);
  expect(ticks).toEqual([
    [100, false],
    [200, false],
    [5_250, true],
    [5_350, false],
  ]);
});

test('after the host was suspended, which only the wall clock shows, the next tick is late', () => {
  const clock = new VirtualClock();
  const process = new VirtualProcess(clock);
  const late: boolean[] = [];
  const ticker = new Ticker(process, 100, ({ isLate }) => late.push(isLate));
  ticker.start();
  clock.runFor(150);
  process.wallAheadMs = 60_000;
  expect(ticker.isLate).toBe(true);
  clock.runFor(150);
  expect(late).toEqual([false, true, false]);
  expect(ticker.isLate).toBe(false);
  ticker.stop();
});
