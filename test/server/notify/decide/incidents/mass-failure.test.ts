/** How many messages many failures cause, and how long a failure waits. */
import { expect, test } from 'vitest';
import { type Route, Scenario } from '../../scenario.ts';

/** Each host has one passing check, with the name that `checkOf` returns. */
function fleetOf(length: number, checkOf = (_node: string) => 'up', ...routes: Route[]) {
  const run = new Scenario(...routes);
  const nodes = Array.from({ length }, (_, n) => `s${n}`);
  for (const node of nodes) run.check(checkOf(node), {}, node);
  return {
    run,
    nodes,
    kill: (node: string) => run.write({ kind: 'node.failed', node, life: 1, evidence: {} }),
    fail: (node: string) => run.check(checkOf(node), { status: 'critical' }, node),
    totals: () => run.sent.splice(0).map(({ total }) => total),
  };
}

test('two dead hosts are sent at once, more after 10 s and then once a minute, until two minutes are quiet', () => {
  const { run, nodes, kill, totals } = fleetOf(9);
  for (const node of nodes.slice(0, 7)) {
    kill(node);
    run.settle();
  }
  expect(totals()).toEqual([1, 1]);
  run.seconds(10);
  expect(totals()).toEqual([5]);
  kill('s7');
  run.seconds(55);
  expect(totals()).toEqual([]);
  run.seconds(5);
  expect(totals()).toEqual([6]);
  run.seconds(65);
  kill('s8');
  run.settle();
  expect(totals()).toEqual([1]);
});

test('a full disk does not wait with dead hosts', () => {
  const { run, nodes, kill } = fleetOf(8);
  nodes.forEach(kill);
  run.disk('critical', 3);
  expect(run.titles()).toEqual(['ops disk on web is critical']);
});

test.each([
  ['one name', () => 'up', {}],
  ['different names', (node: string) => `up-${node}`, {}],
  ['different names and groups', (node: string) => `up-${node}`, { group: ['node'] }],
  ['four names', (node: string) => `up-${Number(node.slice(1)) % 4}`, {}],
])('20 checks with %s that fail together are one message within 10 s', (_, checkOf, route) => {
  const { run, nodes, fail, totals } = fleetOf(20, checkOf, { receiver: 'ops', ...route });
  nodes.forEach(fail);
  run.seconds(10);
  expect(totals()).toEqual([20]);
});

test('20 groups that have waited for a group_wait of five minutes are one message', () => {
  const route = { receiver: 'ops', group: ['node'], group_wait: '5m' };
  const { run, nodes, fail, totals } = fleetOf(20, () => 'up', route);
  nodes.forEach(fail);
  run.seconds(320);
  expect(totals()).toEqual([20]);
});

test('a check that fails on host after host waits 10 s at most, and a minute after ten updates', () => {
  const { run, nodes, fail, totals } = fleetOf(19);
  for (const node of nodes.slice(0, 14)) {
    fail(node);
    run.seconds(10);
    expect(run.sent.splice(0).map(({ alerts }) => alerts[0]!.node)).toEqual([node]);
  }
  for (const node of nodes.slice(14)) {
    fail(node);
    run.seconds(12);
  }
  expect(totals()).toEqual([15]);
});

test('dead hosts do not join a combined incident of warnings', () => {
  const { run, nodes, kill, totals } = fleetOf(11, () => 'up', { receiver: 'ops' });
  for (const node of nodes.slice(0, 5)) run.check('up', { status: 'warning' }, node);
  run.seconds(20);
  nodes.slice(5).forEach(kill);
  run.seconds(10);
  expect(totals()).toEqual([5, 6]);
});

test.each([
  [4, [1, 1, 1, 1]],
  [20, [20]],
])('%i failures that the leader gets to only after two minutes are sent at once as %j', (count, expected) => {
  const { run, nodes, fail, totals } = fleetOf(count);
  nodes.forEach(fail);
  run.seconds(4);
  run.withoutLeader(130);
  run.settle();
  expect(totals()).toEqual(expected);
});

test('a full disk is not combined with failures that have waited for two minutes', () => {
  const { run, nodes, fail, totals } = fleetOf(20);
  nodes.forEach(fail);
  run.seconds(4);
  run.withoutLeader(130);
  run.check('disk', { status: 'critical' });
  run.withoutLeader(3);
  run.settle();
  expect(totals()).toEqual([20, 1]);
});
