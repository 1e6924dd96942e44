/** The start period of a target, from the agents' runs to the messages, in virtual time. */
import { setMaxListeners } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { TargetChecks } from '../../../../agent/local/applied/target-checks.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { TargetMonitor } from '../../../../server/leader/targets/monitor.ts';
import { define } from '../../../checks/fakes.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { Teams, target } from '../../notify/teams.ts';

const down = 'ops: wiki has a problem: connection refused';

/** These agents have checked the passing target `wiki` every 10 s for more than a minute. */
function checkedBy(...nodes: string[]) {
  return checked([target('wiki', { from: { select: { node: nodes } } })], nodes);
}

async function checked(targets: Array<ReturnType<typeof target>>, nodes: string[]) {
  const [run, clock, term] = [new Teams(targets), new VirtualClock(), new AbortController()];
  setMaxListeners(0, term.signal);
  onTestFinished(() => term.abort());
  const { state } = run.fsm.fsm;
  const gossip = { member: () => undefined } as never;
  const leader = {
    clock,
    gossip,
    state: () => state,
    onChange: run.fsm.onChange,
    propose: async (body: never) => run.write(body),
  };
  const monitor = new TargetMonitor(leader, term.signal);
  const call = async (_: string, report: ParamsOf<'targets.report'>) => ({
    wantsAll: !monitor.receive(report),
    index: 1,
  });
  const program = { isUp: true, hasAnswered: true };
  const result = async () => ({
    status: program.isUp ? 'passing' : 'critical',
    output: 'connection refused',
    hasAnswered: program.hasAnswered,
  });
  const checkTypes = { classOf: () => 'network', load: async () => ({ run: result }) } as never;
  const work = targets.map(({ name, checks }) => ({
    target: name,
    revision: state.appliedRevision,
    definition: define(checks[0]!),
  }));
  const running = new Map<string, AbortController>();
  const stop = (node: string) => running.get(node)?.abort();
  const start = (node: string) => {
    stop(node);
    const { signal } = running.set(node, new AbortController()).get(node)!;
    const ports = {
      node,
      nodeId: node,
      runId: `${clock.nowMs()}`,
      clock,
      checkTypes,
      onRun() {},
      onIndex() {},
    };
    const checks = new TargetChecks({ ...ports, rpc: () => ({ call }) as never });
    checks.set(work, { bytesMax: 4_096, discard: false });
    void checks.report(signal);
  };
  const seconds = async (count: number) => {
    for (let second = 0; second < count; second++) {
      await clock.settleFor(1_000);
      run.seconds(1);
    }
    return run.firstLines();
  };
  for (const node of nodes) {
    run.fleet.addHost(node);
    run.fleet.addService(node, 'ssh');
    start(node);
  }
  expect(await seconds(65)).toEqual([]);
  return { run, state, program, start, stop, seconds };
}

test('a program that starts 35 s after the only agent of its target is not told', async () => {
  const { program, start, seconds } = await checkedBy('a');
  program.isUp = false;
  start('a');
  expect(await seconds(35)).toEqual([]);
  program.isUp = true;
  expect(await seconds(60)).toEqual([]);
});

test('a target that stays down is told after the period, although its only agent keeps restarting', async () => {
  const { program, start, seconds } = await checkedBy('a');
  program.isUp = false;
  const told = [];
  for (let restart = 0; restart < 4; restart++) {
    start('a');
    told.push(await seconds(16));
  }
  expect(told).toEqual([[], [], [], [down]]);
});

test.each([
  [1, 55],
  [2, 0],
])('a target that was stale in %i power cuts has the period once', async (cuts, quietSeconds) => {
  const { run, program, start, stop, seconds } = await checkedBy('a');
  const aboutWiki = async (count: number) => (await seconds(count)).filter((line) => line.includes('wiki'));
  program.isUp = false;
  for (let cut = 0; cut < cuts; cut++) {
    stop('a');
    run.fleet.fail('a');
    expect(await aboutWiki(45)).toEqual(cut === 0 ? ['ops: wiki has no new results'] : []);
    run.fleet.start('a');
    start('a');
    expect(await aboutWiki(3)).toEqual([]);
  }
  expect(await aboutWiki(quietSeconds)).toEqual([]);
  expect(await aboutWiki(15)).toEqual([down]);
});

test('a target that has passed since the start of its agent has no period', async () => {
  const { program, start, seconds } = await checkedBy('a');
  start('a');
  await seconds(5);
  program.isUp = false;
  expect(await seconds(25)).toEqual([down]);
});

test('a target has no period if one of its agents has kept running', async () => {
  const { program, start, seconds } = await checkedBy('a', 'b', 'c');
  program.isUp = false;
  for (const node of ['a', 'b']) start(node);
  expect(await seconds(25)).toEqual([down]);
});

/** Each of 30 targets runs every 5 minutes on the agent `a`. */
function manyTargets(start_period = '1m') {
  const many = Array.from({ length: 30 }, (_, at) =>
    target(`site-${at}`, { from: { select: { node: ['a'] } } }),
  );
  const slow = many.map((each) => ({
    ...each,
    checks: [{ ...each.checks[0]!, interval: '5m', start_period }],
  }));
  return checked(slow, ['a']);
}

test.each(['1m', '0s'])(
  'many stale targets with start_period %s only recover during the first runs of their agent',
  async (period) => {
    const { run, start, stop, seconds } = await manyTargets(period);
    stop('a');
    run.fleet.fail('a');
    const aboutSites = async (count: number) =>
      (await seconds(count)).filter((line) => !/^ops: a /.test(line));
    expect(await aboutSites(200)).toEqual(['ops: site-0, site-1, site-2 and 27 more have no new results']);
    run.fleet.start('a');
    start('a');
    expect(await aboutSites(120)).toEqual([
      'ops: site-0, site-1, site-2 and 27 more have recovered after up to 3 min',
    ]);
  },
);

test('the catalog says whether the target has answered', async () => {
  const { state, program, seconds } = await checkedBy('a');
  program.isUp = false;
  const stored = [];
  for (program.hasAnswered of [true, false]) {
    await seconds(25);
    stored.push(state.catalog.checksOf('wiki').find(({ status }) => status === 'critical')!.hasAnswered);
  }
  expect(stored).toEqual([true, false]);
});

test('many targets that are down after a restart are all told at the end of the start period', async () => {
  const { program, start, seconds } = await manyTargets();
  program.isUp = false;
  start('a');
  expect(await seconds(55)).toEqual([]);
  const told = (await seconds(25)).join();
  expect(told.match(/site-\d+/g)!.length + Number(/and (\d+) more/.exec(told)![1])).toBe(30);
});
