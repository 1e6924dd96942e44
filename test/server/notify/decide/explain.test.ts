import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { explain } from '../../../../server/notify/decide/explain.ts';
import { notificationsOf } from '../../../../server/notify/decide/withheld.ts';
import { traitsOf } from '../../../../server/notify/deliver/receiver-traits.ts';
import { listProblems } from '../../../../server/state/fsm/problems/list.ts';
import { acknowledge, silenceNodes } from '../commands.ts';
import { webhook } from '../receivers.ts';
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
  expect(why()).toBe('[] a route sends it to nobody');
  run.disk('critical', 1);
  expect(why()).toBe('[] ops will be notified in 2 s, boss in 15 min');
  run.answer = () => ({ kind: 'retry', reason: 'HTTP 503' });
  run.seconds(3);
  expect(why()).toBe('[] not yet delivered to ops');
  expect(why('disk', notifyConfigOf({}))).toBe('[] no receivers are configured');
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  run.seconds(5);
  expect(why()).toBe('[] rejected by ops');
  run.answer = () => ({ kind: 'delivered', detail: '' });
  run.core.deliveries.retryFailed();
  run.seconds(5);
  expect(why()).toBe('[ops] boss will be notified in 15 min');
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

/** Returns the rows of explain for a critical `disk`, and the same facts about what the leader then sends. */
function explainedAndSent(settings: NotifySettings, traits: Scenario['traits'] = {}) {
  const run = new Scenario();
  run.traits = traits;
  run.restart(settings);
  const { wallMs } = run.fsm;
  const { Receivers } = explain(run.fsm.fsm.state, notifyConfigOf(settings), disk, wallMs);
  run.disk('critical', 1_000);
  return {
    explained: Receivers.filter(({ Severity }) => Severity === 'critical').map(
      ({ Receiver, AfterMs, Active }) => `${Receiver} ${AfterMs / 1_000}${Active ? '' : ' at other hours'}`,
    ),
    sent: run.sent.map(({ receiver, createdWallMs }) => `${receiver} ${(createdWallMs - wallMs) / 1_000}`),
  };
}

test('explain shows that `default: true` notifies a receiver before its escalation', () => {
  const receivers = ['ops', 'boss'].map((name) => ({ ...webhook(name), default: true }));
  const both = ['ops 3', 'boss 3'];
  expect(explainedAndSent({ receivers, routes: [route] })).toEqual({ explained: both, sent: both });
});

test('explain shows an escalation that comes sooner than the first route of its receiver', () => {
  const both = ['ops 3', 'boss 903'];
  expect(explainedAndSent(settingsOf({ receiver: 'boss', delay: '1h' }, route))).toEqual({
    explained: both,
    sent: both,
  });
});

test('explain marks the routes that apply at other hours, with or without `hours` of their own', () => {
  // It is 03:12.
  const routes = [
    { receiver: 'ops', hours: '09:00-17:00' },
    { receiver: 'ops', hours: '00:00-06:00', delay: '10m' },
    { receiver: 'ops', delay: '1m' },
    { receiver: 'ops', delay: '2m' },
  ];
  expect(explainedAndSent(settingsOf(...routes))).toEqual({
    explained: ['ops 3 at other hours', 'ops 600', 'ops 60 at other hours'],
    sent: ['ops 600'],
  });
});

test.each([
  ['webhook', 'ops 33'],
  ['alertmanager', 'ops 3'],
] as const)('explain adds the `group_wait` only if the leader groups for a %s', (type, expected) => {
  const routes = [{ receiver: 'ops', group: 'check', group_wait: '30s' }];
  const settings = { receivers: [{ ...webhook('ops'), type }], routes } as NotifySettings;
  const { ungrouped } = traitsOf(notifyConfigOf(settings).receivers[0]!);
  expect(explainedAndSent(settings, { ungrouped })).toEqual({ explained: [expected], sent: [expected] });
});

test('explain lists the receivers of what a check holds back, before and after that check fails', () => {
  const routes = [{ receiver: 'boss', match: { check: 'cart' }, delay: '1m' }];
  const run = new Scenario(...routes);
  const explained = () =>
    explain(run.fsm.fsm.state, notifyConfigOf(settingsOf(...routes)), disk, run.fsm.wallMs).Receivers;
  for (const status of ['passing', 'critical'] as const) {
    expect(explained()).toEqual([]);
    run.fleet.setCheck('web', 'cart', status, { depends_on: [{ check: 'disk' }] });
    run.seconds(90);
  }
  expect(explained()).toMatchObject([{ Receiver: 'boss', AfterMs: 60_000 }]);
  run.titles();
  run.disk('critical', 60);
  expect(explained()).toMatchObject([{ Receiver: 'boss', AfterMs: 60_000 }]);
  expect(run.titles()).toEqual(['boss disk on web is critical']);
});

test('explain names the receivers of the service that a check would take down', () => {
  const routes = [{ receiver: 'boss', match: { kind: 'service' } } as const];
  const run = new Scenario(...routes);
  run.instance('a', 'passing');
  const rules = notifyConfigOf(settingsOf(...routes));
  expect(explain(run.fsm.fsm.state, rules, { node: 'web', check: 'check-a' }, run.fsm.wallMs)).toMatchObject({
    Receivers: [],
    ServiceReceivers: ['boss'],
  });
});

test('explain lists the receiver of a problem that is young, was silenced, or is behind another root', () => {
  const routes = [{ receiver: 'boss', match: { check: 'cart' }, delay: '10m' }];
  const run = new Scenario(...routes);
  const explained = (check: string) =>
    explain(run.fsm.fsm.state, notifyConfigOf(settingsOf(...routes)), { ...disk, check }, run.fsm.wallMs)
      .Receivers;
  run.write(silenceNodes('web'));
  for (const status of ['passing', 'critical'] as const)
    run.fleet.setCheck('web', 'cart', status, { depends_on: [{ check: 'disk' }] });
  run.seconds(10);
  run.write({ kind: 'silence.remove', id: 'web' });
  run.seconds(10);
  expect(explained('disk')).toMatchObject([{ Receiver: 'boss', AfterMs: 600_000 }]);
  run.disk('critical', 10);
  expect(explained('')).toMatchObject([{ Receiver: 'boss', AfterMs: 600_000 }]);
});
