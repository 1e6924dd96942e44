import { expect, test } from 'vitest';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { canRecheck, Rechecks } from '../../../../server/notify/decide/rechecks.ts';
import { listOpenProblems } from '../../../../server/state/fsm/problems/list.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { Scenario } from '../scenario.ts';
import { target } from '../teams.ts';

/**
 * Three agents check the critical target `blog`, with a timeout of 5 s. Their new runs give these statuses, and
 * `running` never ends. Returns after how many seconds the problem may be told.
 */
async function secondsUntilTold(...statuses: string[]): Promise<number> {
  const run = new Scenario();
  const agents = ['a', 'b', 'c'];
  for (const agent of agents) run.fleet.addHost(agent);
  run.fleet.applyFiles({ targets: [target('blog', {}, { timeout: '5s' })] });
  run.write({ kind: 'targets.assign', moves: [['blog', agents]] });
  run.fleet.setTarget('blog', 'critical');
  const { state } = run.fsm.fsm;
  const [problem] = listOpenProblems(state, run.fsm);
  const call = async (_: string, { node }: { node: string }) => {
    const status = statuses[agents.indexOf(node)];
    return { results: [{ status, isRunning: status === 'running', timeoutMs: 5_000 }] };
  };
  const clock = new VirtualClock();
  const ports = { clock, localRpc: { call } as Pick<Rpc, 'call'>, state: () => state };
  const rechecks = new Rechecks(ports, new AbortController().signal);
  while (!rechecks.isDone(problem!, 0)) await clock.settleFor(1_000);
  return clock.nowMs() / 1_000;
}

test('after a suppression, a problem is told when most of its agents have confirmed it', async () => {
  expect(await secondsUntilTold('critical', 'critical', 'running')).toBe(1);
});

test('otherwise the problem waits 15 s plus the timeout, in which a better result ends it', async () => {
  expect(await secondsUntilTold('critical', 'passing', 'passing')).toBe(20);
  expect(await secondsUntilTold('running', 'running', 'running')).toBe(20);
});

test.each([
  ['confirms the failure', 8, 'critical', 9],
  ['finds it repaired', 8, 'passing', 20],
  ['never loads the check', Infinity, '', 20],
])('a target waits for its only agent, which restarts and %s', async (_, loadedSeconds, status, seconds) => {
  const run = new Scenario();
  run.fleet.applyFiles({ targets: [target('blog', {}, { timeout: '5s' })] });
  run.fleet.setTarget('blog', 'critical');
  const { state } = run.fsm.fsm;
  const [problem] = listOpenProblems(state, run.fsm);
  expect(canRecheck(state, problem!)).toBe(true);
  const clock = new VirtualClock();
  clock.after(3_000, () => run.write({ kind: 'targets.assign', moves: [['blog', ['web']]] }));
  const call = async () => ({
    results: [clock.nowMs() < loadedSeconds * 1_000 ? null : { status, isRunning: false, timeoutMs: 5_000 }],
  });
  const ports = { clock, localRpc: { call } as Pick<Rpc, 'call'>, state: () => state };
  const rechecks = new Rechecks(ports, new AbortController().signal);
  while (!rechecks.isDone(problem!, 0)) await clock.settleFor(1_000);
  expect(clock.nowMs() / 1_000).toBe(seconds);
});

test('a check runs at once when the maintenance of its parent ends, although it still has time to recover', () => {
  const run = new Scenario();
  const asked = new Set<string>();
  run.isRechecked = ({ check }) => !asked.add(check);
  run.restart();
  run.fleet.addHost('db');
  run.fleet.setMaintenance('db', true);
  run.fleet.setCheck('web', 'cart', 'critical', { depends_on: [{ node: 'db' }] });
  run.seconds(100);
  asked.clear();
  run.fleet.setMaintenance('db', false);
  run.seconds(1);
  expect([...asked]).toEqual(['cart']);
  expect(run.titles()).toEqual([]);
});
