import { expect, test } from 'vitest';
import { CallGroups, groupMs, quietLoad } from '../../../server/rpc/call-groups.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

function setUp() {
  const clock = new VirtualClock();
  const groups = new CallGroups(clock);
  const started: Array<{ node: string; atMs: number }> = [];
  const call = (node: string) => groups.run(node, async () => started.push({ node, atMs: clock.nowMs() }));
  const makeBusy = () => {
    for (let at = 0; at < quietLoad.agentsMax; at++) void call(`web-${at}`);
    started.length = 0;
  };
  return { clock, groups, started, call, makeBusy };
}

test('a few agents never wait, however often they call', () => {
  const { started, call } = setUp();
  for (let at = 0; at < 1_000; at++) void call(`web-${at % quietLoad.agentsMax}`);
  expect(started).toHaveLength(1_000);
});

test('the calls of many agents start together and in order, and at once again when the load has ended', async () => {
  const { clock, started, call, makeBusy } = setUp();
  makeBusy();
  const atMs = clock.nowMs() + groupMs;
  void call('a');
  await clock.settleFor(groupMs - 1);
  void call('b');
  expect(started).toEqual([]);
  await clock.settleFor(2 * quietLoad.periodMs);
  expect(started).toEqual([
    { node: 'a', atMs },
    { node: 'b', atMs },
  ]);
  void call('c');
  expect(started).toHaveLength(3);
});

test('each call of a group has its own result', async () => {
  const { clock, groups, makeBusy } = setUp();
  makeBusy();
  const results = Promise.allSettled([
    groups.run('a', () => Promise.reject('refused')),
    groups.run('b', async () => 7),
  ]);
  await clock.settleFor(groupMs);
  expect(await results).toMatchObject([{ reason: 'refused' }, { value: 7 }]);
});
