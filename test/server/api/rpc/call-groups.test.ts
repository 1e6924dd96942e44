import { expect, test } from 'vitest';
import { retryAfterMsOf } from '../../../../proto/errors.ts';
import {
  CallGroups,
  groupMs,
  quietLoad,
  running,
  waitMsMax,
} from '../../../../server/api/rpc/call-groups.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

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

/** Makes calls of `count` agents, which end only when the test says so. */
function overload(count: number) {
  const { clock, groups, makeBusy } = setUp();
  makeBusy();
  const ends = new Map<string, () => void>();
  const refused: string[] = [];
  const call = (node: string, isForwarded = false) =>
    void groups
      .run(node, () => new Promise<void>((end) => ends.set(node, end)), isForwarded)
      .catch((error) => refused.push(`${node} ${error.code} ${retryAfterMsOf(error)}`));
  for (let at = 0; at < count; at++) call(`db-${at}`);
  return { clock, ends, refused, call };
}

test('further agents wait until a call has ended, but forwarded calls do not', async () => {
  const { clock, ends, call } = overload(running.agentsMax + 2);
  call('forwarded', true);
  await clock.settleFor(10 * groupMs);
  expect([...ends.keys()].filter((node) => node.startsWith('db-'))).toHaveLength(running.agentsMax);
  expect(ends.has('forwarded')).toBe(true);
  ends.get('db-7')!();
  await clock.settleFor(2 * groupMs);
  expect([...ends.keys()].slice(running.agentsMax + 1)).toEqual([`db-${running.agentsMax}`]);
});

test('the many calls of one agent do not make the others wait', async () => {
  const { clock, ends, call } = overload(0);
  for (let at = 0; at < 2 * running.agentsMax; at++) call('loud');
  call('quiet');
  await clock.settleFor(groupMs);
  expect(ends.has('quiet')).toBe(true);
});

test('calls that do not end make room after a while, and a call that waits too long is refused without running', async () => {
  const rounds = Math.ceil(waitMsMax / running.countedMs);
  const last = `db-${rounds * running.agentsMax}`;
  const { clock, ends, refused } = overload(rounds * running.agentsMax + 1);
  await clock.settleFor(waitMsMax - groupMs);
  expect([ends.size, refused]).toEqual([rounds * running.agentsMax, []]);
  await clock.settleFor(waitMsMax);
  expect([ends.has(last), refused]).toEqual([false, [`${last} BUSY 5`]]);
});
