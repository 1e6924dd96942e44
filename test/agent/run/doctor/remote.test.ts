import { expect, test } from 'vitest';
import { examineClock, type RunningAgent } from '../../../../agent/run/doctor/cluster.ts';
import { examineEnds } from '../../../../agent/run/doctor/remote.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

/** Connections that have followed each other, with these ages in seconds. The last one has ended at 0. */
function ended(...ages: number[]) {
  const after = (index: number) => ages.slice(index + 1).reduce((sum, age) => sum + age, 0);
  return ages.map((age, index) => ({ ageMs: age * 1_000, wasSilent: false, endedMs: -after(index) * 1_000 }));
}

test('connections that keep ending at the same age are reported, until that has stopped', () => {
  expect(examineEnds(ended(59, 500, 60, 61), 0)).toMatchObject([
    {
      Status: 'warning',
      Message: expect.stringMatching(/^3 of the last 4 connections were closed after about (1 ?m|60)/),
    },
  ]);
  expect(examineEnds(ended(59, 500, 60, 61), 3_600_000)).toEqual([]);
});

test('reloads of a proxy at different times are no finding', () => {
  expect(examineEnds(ended(20, 60, 61, 300, 45), 0)).toEqual([]);
});

test('the wait for a connection is not reported as a difference of the clocks', async () => {
  const clock = new VirtualClock();
  const call = async () => {
    clock.runFor(5_000);
    return { wallMs: clock.wallMs() };
  };
  const agent = { clock, rpc: { call } } as unknown as RunningAgent;
  expect(await examineClock(agent)).toMatchObject([{ Status: 'skipped' }]);
});
