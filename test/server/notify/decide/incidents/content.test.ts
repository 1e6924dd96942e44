/** What notifications claim about durations, causes and severities. */

import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { notificationsOf } from '../../../../../server/notify/decide/withheld.ts';
import { listProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { setCheck } from '../../commands.ts';
import { type Route, Scenario } from '../../scenario.ts';

test('after a recovery that was notified, the next failure has its own length', () => {
  const run = new Scenario();
  run.disk('critical', 240);
  run.disk('passing', 40);
  run.disk('warning', 10);
  run.disk('critical', 21);
  run.disk('passing', 1);
  expect(run.titles().at(-1)).toBe('ops disk on web has recovered after 21 s');
});

test('failures of 1 s and 7 s that are 48 s apart, and are notified as one, have lasted for 8 s', () => {
  const run = new Scenario({ receiver: 'ops', delay: '5s' });
  run.disk('critical', 1);
  run.disk('passing', 48);
  run.disk('critical', 7);
  run.disk('passing', 1);
  expect(run.render(run.sent.at(-1)!)).toMatchObject({
    title: 'disk on web has recovered after 8 s',
    text: expect.stringContaining('(failing for 8 s of 56 s)'),
  });
});

test('a member of a group that fails again after minutes has not been failing in between', () => {
  const run = new Scenario({ receiver: 'ops', group: ['node'], group_interval: '1h' });
  run.check('load', {});
  run.check('load', { status: 'critical' });
  run.disk('critical', 20);
  run.disk('passing', 100);
  run.disk('critical', 10);
  run.check('load', {});
  run.disk('passing', 1);
  const { title, text } = run.render(run.sent.at(-1)!);
  expect(title).toBe('web: 2 checks have recovered after up to 2 min');
  expect(text).toContain('- disk on web has recovered after 30 s');
});

/** The check `srv` fails on six hosts, and `s3` fails a second later. */
function outageWithFailedHost(...routes: Route[]): Scenario {
  const run = new Scenario(...routes);
  const nodes = ['s1', 's2', 's3', 's4', 's5', 's6'];
  for (const node of nodes) run.check('srv', {}, node);
  for (const node of nodes) run.check('srv', { status: 'critical' }, node);
  const counts = { total: 7, failing: 6, withinMs: 60_000 };
  run.write({ kind: 'outage.begin', scope: 'datacenter dc1', members: nodes, ...counts });
  run.settle();
  run.fsm.failed('s3');
  run.settle();
  return run;
}

test('a host that fails during an outage of a check has its own message at once', () => {
  const run = outageWithFailedHost();
  run.seconds(2);
  run.fsm.failed('s4');
  run.settle();
  expect(run.titles()).toEqual(['ops s3 has failed', 'ops s4 has failed']);
});

test('an agent that has restarted is not called the cause of an outage on six hosts', () => {
  const run = outageWithFailedHost({ receiver: 'ops', delay: '45s' });
  run.fsm.alive('s3');
  run.seconds(60);
  const outages = run.sent.filter(({ kind }) => kind === 'outage').map((queued) => run.render(queued));
  expect(outages.at(-1)).toMatchObject({ total: 6 });
  for (const { text } of outages) expect(text).not.toMatch(/Cause|Waited/);
});

test('the title of an outage of a check names a host that is down', () => {
  const run = outageWithFailedHost();
  run.seconds(20);
  expect(run.titles().at(-1)).toBe('ops s3 has failed, and there are 5 more problems');
});

test.each([
  ['severity', 'disk on web is critical', false],
  ['node', 'web: 2 checks are failing', true],
])('with a group by %s, a warning that becomes critical waits only for group_wait', (name, title, isSame) => {
  const run = new Scenario({ receiver: 'ops', group: [name], group_interval: '1h' });
  run.check('load', {});
  run.check('load', { status: 'warning' });
  run.disk('warning', 20);
  run.disk('critical', 10);
  const [first, second] = run.sent;
  expect(second).toMatchObject({ kind: 'firing', severity: 'critical' });
  expect(second!.incident === first!.incident).toBe(isSame);
  expect(run.titles()).toEqual(['ops web: 2 checks have a warning', `ops ${title}`]);
  run.check('load', {});
  run.disk('passing', 10);
  expect(run.sent.map(({ kind }) => kind)).toEqual(isSame ? ['resolved'] : ['resolved', 'resolved']);
});

test('a chat gets no message that looks like a recovery when a warning moves to the critical group', () => {
  const run = new Scenario({ receiver: 'ops', group: ['severity'], group_interval: '1h' });
  run.traits = { isForPeople: true };
  run.restart();
  run.disk('warning', 20);
  run.disk('critical', 40);
  run.disk('passing', 10);
  expect(run.titles()).toEqual([
    'ops disk on web has a warning',
    'ops disk on web is critical',
    'ops disk on web has recovered after 40 s',
  ]);
});

test('the title does not make 30 failed hosts look like three when a check fails too', () => {
  const run = new Scenario({ receiver: 'ops', group: ['severity'] });
  const nodes = Array.from({ length: 30 }, (_, n) => `s${n}`);
  for (const node of nodes) run.check('srv', {}, node);
  run.disk('critical');
  for (const node of nodes) run.write({ kind: 'node.failed', node, life: 1, evidence: {} });
  run.seconds(30);
  expect(run.titles()).toEqual(['ops s0, s1, s2 and other hosts have failed, 31 problems in all']);
});

test('a chat hears of the end of a new warning after an earlier warning of that check moved to the critical group', () => {
  const run = new Scenario({ receiver: 'ops', group: ['severity'], group_interval: '10m' });
  run.traits = { isForPeople: true };
  run.restart();
  run.check('load', { status: 'passing' });
  run.check('load', { status: 'warning' });
  run.disk('warning', 20);
  run.disk('critical', 40);
  run.disk('passing', 90);
  const { length } = run.sent;
  run.disk('warning', 700);
  expect(run.sent[length]).toMatchObject({ kind: 'firing', total: 2 });
  run.check('load', { status: 'passing' });
  run.seconds(700);
  run.disk('passing', 700);
  expect(run.titles().at(-1)).toMatch(/^ops disk on web has recovered/);
});

const sixHosts = ['s1', 's2', 's3', 's4', 's5', 's6'];

function beginOutage(run: Scenario): void {
  const counts = { total: 7, failing: 6, withinMs: 60_000 };
  run.write({ kind: 'outage.begin', scope: 'datacenter dc1', members: sixHosts, ...counts });
}

test.each<[string, (run: Scenario, node: string) => void]>([
  ['srv is critical on 6 hosts', (run, node) => run.check('srv', { status: 'critical' }, node)],
  [
    's1, s2, s3 and 3 more: 6 checks are critical',
    (run, node) => run.check('srv', { name: node, status: 'critical' }, node),
  ],
  ['s1, s2, s3 and 3 more have failed (outage of datacenter dc1)', (run, node) => run.fsm.failed(node)],
])('a title claims an outage only if hosts are down: %s', (title, fail) => {
  const run = new Scenario();
  for (const node of sixHosts) run.check('srv', {}, node);
  for (const node of sixHosts) fail(run, node);
  beginOutage(run);
  run.seconds(20);
  expect(run.titles()).toEqual([`ops ${title}`]);
});

test.each([
  [2, 'Cause: check up on switch'],
  [40, 'Waited for check up on switch, which was down too'],
])('an outage whose dependency fails %i s later says "%s"', (seconds, context) => {
  const run = new Scenario({ receiver: 'ops', delay: '45s' });
  for (const node of sixHosts) run.write(setCheck(node, 'critical', { meta: { depends_on: 'switch' } }));
  beginOutage(run);
  run.seconds(seconds);
  run.set('switch', 'critical');
  run.seconds(50 - seconds);
  run.disk('passing', 60);
  expect(run.sent.find(({ kind }) => kind === 'outage')).toMatchObject({ context });
});

test('a host that fails later is not called the cause of its critical check', () => {
  const run = new Scenario();
  for (const status of ['passing', 'critical'] as const) run.instance('a', status);
  run.seconds(180);
  run.fsm.failed('web');
  const { state } = run.fsm.fsm;
  const problems = listProblems(state, run.fsm);
  const explain = runAtOnce(notificationsOf(state, problems, null, run.fsm, true));
  const check = problems.find(({ kind }) => kind === 'check')!;
  expect(explain(check).withheld?.text).toBe('held back while web is down');
});

test('a check of a node is not called the cause of a service that was down before', () => {
  const run = new Scenario();
  for (const status of ['passing', 'critical'] as const) run.instance('a', status);
  run.seconds(180);
  run.disk('critical', 10);
  expect(run.sent.map(({ context }) => context)).toEqual([undefined, undefined]);
});
