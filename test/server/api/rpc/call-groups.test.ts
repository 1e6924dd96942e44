import { expect, test } from 'vitest';
import {
  CallGroups,
  groupMs,
  quietLoad,
  runningMax,
  waitingBytesMax,
} from '../../../../server/api/rpc/call-groups.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

function setUp() {
  const clock = new VirtualClock();
  const groups = new CallGroups(clock);
  const started: Array<{ node: string; atMs: number }> = [];
  const call = (node: string) => groups.run(node, 1, async () => started.push({ node, atMs: clock.nowMs() }));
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
    groups.run('a', 1, () => Promise.reject('refused')),
    groups.run('b', 1, async () => 7),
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
  const work = (name: string) => () => new Promise<void>((end) => ends.set(name, end));
  const call = (node: string, name = node, bytes = 1) =>
    void groups.run(node, bytes, work(name)).catch((error) => refused.push(`${name} ${error.code}`));
  const finish = (name: string) => {
    ends.get(name)!();
    return clock.settleFor(2 * groupMs);
  };
  for (let at = 0; at < count; at++) call(`db-${at}`);
  return { clock, groups, refused, work, call, finish, started: () => [...ends.keys()] };
}

test('further agents wait until a call has ended, however long that takes, but forwarded calls do not', async () => {
  const { clock, groups, refused, work, finish, started } = overload(runningMax + 2);
  await clock.settleFor(60_000);
  void groups.runSoon('forwarded', work('forwarded'));
  await clock.settleFor(groupMs);
  expect(started().slice(runningMax)).toEqual(['forwarded']);
  await finish('db-7');
  expect(started().slice(runningMax)).toEqual(['forwarded', `db-${runningMax}`]);
  expect(refused).toEqual([]);
});

test('an agent that repeats its call keeps its place, and has one call in progress', async () => {
  const { clock, refused, call, finish, started } = overload(0);
  call('a', 'first');
  call('b');
  call('a', 'second');
  await clock.settleFor(groupMs);
  call('a', 'third');
  call('c');
  await clock.settleFor(groupMs);
  expect([started(), refused]).toEqual([['second', 'b', 'c'], ['first BUSY']]);
  await finish('second');
  expect(started().at(-1)).toBe('third');
});

test('a call is refused only while too many bytes are waiting', async () => {
  const { clock, refused, call, started } = overload(0);
  for (const node of ['a', 'b', 'c']) call(node, node, waitingBytesMax / 2);
  await clock.settleFor(groupMs);
  call('d', 'd', waitingBytesMax);
  await clock.settleFor(groupMs);
  expect([started(), refused]).toEqual([['a', 'b', 'd'], ['c BUSY']]);
});
