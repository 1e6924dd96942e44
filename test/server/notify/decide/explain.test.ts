import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/settings.ts';
import { explain, notificationsOf } from '../../../../server/notify/decide/explain.ts';
import { listProblems } from '../../../../server/state/fsm/problems/list.ts';
import { acknowledge, silenceNodes } from '../commands.ts';
import { type Route, Scenario, settingsOf } from '../scenario.ts';

const route: Route = {
  receiver: 'ops',
  match: { severity: 'critical' },
  escalate_after: '15m',
  escalate_to: 'boss',
};
const config = notifyConfigOf(settingsOf(route));
const disk = { node: 'web', check: 'disk' };

test('a problem says who has got it, or why not', () => {
  const run = new Scenario(route);
  const { state } = run.fsm.fsm;
  const why = (id = 'disk', rules = config) => {
    const now = { clusterMs: run.fsm.clusterMs, wallMs: run.fsm.wallMs };
    const problems = listProblems(state, now);
    const { notified, withheld } = runAtOnce(notificationsOf(state, problems, rules, now))(
      problems.find(({ check }) => check === id)!,
    );
    return `[${notified}] ${withheld?.text}`;
  };
  run.disk('warning');
  expect(why()).toBe('[] no route matches');
  run.disk('critical', 1);
  expect(why()).toBe('[] delay: ops in 2 s, boss in 15 min');
  run.answer = () => ({ kind: 'retry', reason: 'HTTP 503' });
  run.seconds(3);
  expect(why()).toBe('[] not yet delivered to ops');
  expect(why('disk', notifyConfigOf({}))).toBe('[] no receivers are configured');
  run.answer = () => ({ kind: 'delivered', detail: '' });
  run.seconds(10);
  expect(why()).toBe('[ops] delay: boss in 14 min');
  run.write(acknowledge(disk));
  expect(why()).toBe('[ops] acknowledged by ann');
  run.check('new', { status: 'critical' });
  expect(why('new')).toMatch(/^\[\] start period/);
  run.write(silenceNodes('web'));
  expect(why()).toMatch(/^\[ops\] silence/);
});

test('explain says who would be notified and when, before anything fails', () => {
  const { fsm, wallMs } = new Scenario(route).fsm;
  expect(explain(fsm.state, config, disk, wallMs)).toMatchObject({
    StartPeriodMs: 60_000,
    Receivers: [
      { Receiver: 'ops', Severity: 'critical', Route: 0, AfterMs: 3_000, Escalation: false },
      { Receiver: 'boss', AfterMs: 903_000, Escalation: true },
    ],
  });
  expect(explain(fsm.state, config, { node: 'web', check: '' }, wallMs).Receivers[0]!.AfterMs).toBe(0);
  expect(() => explain(fsm.state, config, { node: 'web', check: 'x' }, wallMs)).toThrow('No check x on web');
});

test('explain takes the failing check of a host that was shut down', () => {
  const run = new Scenario(route);
  run.disk('critical');
  run.shutDown();
  const { fsm, wallMs } = run.fsm;
  expect(explain(fsm.state, config, disk, wallMs).Receivers).toMatchObject([
    { Receiver: 'ops' },
    { Receiver: 'boss' },
  ]);
  expect(() => explain(fsm.state, config, { ...disk, check: 'other' }, wallMs)).toThrow('the node is down');
});
