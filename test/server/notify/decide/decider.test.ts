import { expect, test } from 'vitest';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { acknowledge, setCheck, silenceNodes } from '../commands.ts';
import { webhook } from '../receivers.ts';
import { CoreHarness } from './decider-harness.ts';

type Route = NonNullable<NotifySettings['routes']>[number];

const minuteMs = 60_000;

function routed(route: Partial<Route> = {}, ...names: string[]): CoreHarness {
  const receivers = ['ops', ...names].map(webhook);
  return new CoreHarness({ receivers, routes: [{ receiver: 'ops', delay: '0s', ...route }] });
}

test('a problem that is shorter than `delay` is not notified', () => {
  const harness = routed({ delay: '30s' });
  harness.set('web', 'critical');
  harness.pass(20_000);
  harness.set('web', 'passing');
  harness.pass(minuteMs);
  expect(harness.take()).toEqual([]);
  harness.set('web', 'critical');
  harness.pass(28_000);
  expect(harness.take()).toEqual([]);
  harness.pass(2_000);
  expect(harness.take()).toEqual(['ops firing 1: web (1)']);
});

test('each change between warning and critical is notified in the same incident', () => {
  const harness = routed();
  for (const status of ['warning', 'critical', 'warning', 'critical', 'passing']) harness.set('web', status);
  expect(harness.take()).toEqual([
    'ops firing 1: web (1)',
    'ops firing 2: web (1)',
    'ops firing 3: web (1)',
    'ops firing 4: web (1)',
    'ops resolved 5: web (1)',
  ]);
});

test('a receiver of critical problems gets the end when only a warning is left', () => {
  const harness = routed();
  const routes = [
    { receiver: 'ops', delay: '0s', match: { severity: 'critical' as const } },
    { receiver: 'nobody' },
  ];
  harness.restart({ receivers: [webhook('ops')], routes });
  for (const status of ['warning', 'critical', 'warning']) harness.set('web', status);
  expect(harness.sent.at(-1)?.alerts[0]).toMatchObject({ status: 'warning', output: 'web is warning' });
  expect(harness.take()).toEqual(['ops firing 1: web (1)', 'ops resolved 2: web (1)']);
});

test('a group sends one notification each for its first failures, later failures and its recovery', () => {
  const harness = routed({ group: 'datacenter', group_wait: '1m', group_interval: '5m' });
  const nodes = Array.from({ length: 40 }, (_, n) => `web-${n}`);
  for (const node of nodes) harness.set(node, 'critical');
  harness.pass(minuteMs);
  expect(harness.take()).toEqual(['ops firing 1: web-0 web-1 web-2 (40)']);
  for (const node of ['db-1', 'db-2']) harness.set(node, 'critical');
  harness.pass(5 * minuteMs);
  expect(harness.take()).toEqual(['ops firing 2: db-1 db-2 web-0 (42)']);
  for (const node of [...nodes, 'db-1', 'db-2']) harness.set(node, 'passing');
  harness.pass(10 * minuteMs);
  expect(harness.take()).toEqual(['ops resolved 3: db-1 db-2 web-0 (42)']);
});

test('`repeat` repeats the notification until it is acknowledged', () => {
  const harness = routed({ repeat: '1h' });
  harness.set('web', 'critical');
  harness.pass(2 * 60 * minuteMs);
  expect(harness.take()).toEqual(['ops firing 1: web (1)', 'ops repeat 2: web (1)', 'ops repeat 3: web (1)']);
  harness.write(acknowledge({ node: 'web', check: 'up' }));
  harness.pass(5 * 60 * minuteMs);
  expect(harness.take()).toEqual(['ops acknowledged 4: web (1)']);
  harness.set('web', 'passing');
  expect(harness.take()).toEqual(['ops resolved 5: web (1)']);
});

test('a problem that was silenced until its end is not notified', () => {
  const harness = routed();
  harness.write(silenceNodes('*'));
  harness.set('web', 'critical');
  harness.set('db', 'critical');
  harness.pass(minuteMs);
  harness.set('web', 'passing');
  harness.write({ kind: 'silence.remove', id: '*' });
  harness.pass(10_000);
  expect(harness.take()).toEqual(['ops firing 1: db (1)']);
  harness.write(silenceNodes('*'));
  harness.set('db', 'passing');
  expect(harness.take()).toEqual(['ops resolved 2: db (1)']);
});

test('what recovers soon after its cause is not notified', () => {
  const harness = routed();
  harness.set('db', 'critical');
  harness.set('web', 'critical', { meta: { depends_on: 'db' } });
  harness.pass(minuteMs);
  harness.set('db', 'passing');
  harness.pass(10_000);
  harness.set('web', 'passing');
  harness.pass(minuteMs);
  expect(harness.take()).toEqual(['ops firing 1: db (1)', 'ops resolved 2: db (1)']);
});

test('without an acknowledgement, the next receiver is notified after `escalate_after`, and gets the end', () => {
  const harness = routed({ escalate_after: '15m', escalate_to: 'boss' }, 'boss');
  harness.set('web', 'critical');
  harness.pass(14 * minuteMs);
  expect(harness.take()).toEqual(['ops firing 1: web (1)']);
  harness.pass(2 * minuteMs);
  expect(harness.take()).toEqual(['boss firing 1: web (1)']);
  harness.set('web', 'passing');
  expect(harness.take().sort()).toEqual(['boss resolved 2: web (1)', 'ops resolved 2: web (1)']);
  harness.pass(2 * minuteMs);
  harness.set('web', 'critical');
  harness.write(acknowledge({ node: 'web', check: 'up' }));
  harness.pass(60 * minuteMs);
  harness.set('web', 'passing');
  expect(harness.take()).toEqual([
    'ops firing 1: web (1)',
    'ops acknowledged 2: web (1)',
    'ops resolved 3: web (1)',
  ]);
});

test('a receiver that is down for hours gets everything in order, with few attempts, and delays no other receiver', () => {
  const harness = routed({ receiver: ['ops', 'other'] }, 'other');
  harness.answer = ({ receiver }) =>
    receiver === 'ops' ? { kind: 'retry', reason: 'HTTP 503' } : { kind: 'delivered', detail: '' };
  for (const node of ['web', 'db', 'mail']) harness.set(node, 'critical');
  harness.set('web', 'passing');
  harness.pass(5_000);
  expect(harness.take().filter((text) => text.startsWith('other'))).toHaveLength(4);
  harness.pass(3 * 60 * minuteMs);
  expect(harness.sent.length).toBeLessThan(3 * 250);
  expect(harness.core.status()[0]).toMatchObject({ waiting: 4, reachable: false, lastError: 'HTTP 503' });
  harness.take();
  harness.answer = () => ({ kind: 'delivered', detail: '' });
  harness.pass(2 * minuteMs);
  const texts = harness.take();
  expect(texts.toSorted()).toEqual([
    'ops firing 1: db (1)',
    'ops firing 1: mail (1)',
    'ops firing 1: web (1)',
    'ops resolved 2: web (1)',
  ]);
  expect(texts.indexOf('ops resolved 2: web (1)')).toBeGreaterThan(texts.indexOf('ops firing 1: web (1)'));
});

test('problems that start while too much waits for a receiver are notified together', () => {
  const harness = new CoreHarness({ receivers: [webhook('ops')], outage: { min: 1_000 } });
  harness.waitingMax = 10;
  harness.restart();
  harness.answer = () => ({ kind: 'retry', reason: 'HTTP 503' });
  for (let n = 0; n < 150; n++) harness.set(`web-${n}`, 'critical');
  expect(harness.core.status()[0]!.waiting).toBeLessThan(30);
  harness.take();
  harness.answer = () => ({ kind: 'delivered', detail: '' });
  harness.pass(5 * minuteMs);
  const notified = harness.sent.filter(({ kind }) => kind === 'firing');
  const totals = new Map(notified.map(({ incident, total }) => [incident, total]));
  expect([...totals.values()].reduce((sum, total) => sum + total)).toBe(150);
  for (let n = 0; n < 150; n++) harness.set(`web-${n}`, 'passing');
  harness.pass(5_000);
  const ended = harness.sent.filter(({ kind }) => kind.endsWith('resolved'));
  expect(ended.reduce((sum, { total }) => sum + total, 0)).toBe(150);
  expect(harness.sent.length).toBeLessThan(40);
});

test('the end of a problem is not sent when its start was rejected, and the next leader sends both in order', () => {
  const harness = routed();
  harness.settle();
  harness.answer = () => ({ kind: 'rejected', reason: 'HTTP 404' });
  harness.set('web', 'critical');
  harness.set('web', 'passing');
  expect(harness.take()).toEqual(['ops firing 1: web (1)']);
  harness.restart();
  harness.answer = () => ({ kind: 'delivered', detail: '' });
  harness.settle();
  expect(harness.take()).toEqual(['ops firing 1: web (1)', 'ops resolved 2: web (1)']);
  const { failed, queued, incidents } = harness.fsm.fsm.state.notify;
  expect([...failed, ...queued, ...incidents]).toEqual([]);
});

test('a problem from before the first start is notified once, also by later leaders', () => {
  const harness = routed({ delay: '10s' });
  for (const rows of Object.values(harness.fsm.fsm.state.notify)) rows.clear();
  harness.set('web', 'critical');
  harness.take();
  for (const rows of Object.values(harness.fsm.fsm.state.notify)) rows.clear();
  harness.restart();
  harness.pass(minuteMs);
  expect(harness.take()).toEqual(['ops firing 1: web (1)']);
  harness.restart();
  harness.pass(minuteMs);
  expect(harness.take()).toEqual([]);
});

test('a receiver that forgets is notified again, also the end, until the next problem', () => {
  const harness = routed();
  harness.traits = { refreshMs: minuteMs, refreshResolvedMs: 15 * minuteMs, ungrouped: true };
  harness.restart();
  harness.set('web', 'critical');
  harness.pass(2.5 * minuteMs);
  expect(harness.take()).toEqual(Array(3).fill('ops firing 1: web (1)'));
  harness.restart();
  harness.settle();
  expect(harness.take()).toEqual(['ops firing 1: web (1)']);
  harness.set('web', 'passing');
  harness.pass(60 * minuteMs);
  expect(harness.take()).toEqual(Array(16).fill('ops resolved 2: web (1)'));
  harness.set('web', 'critical');
  harness.set('web', 'passing');
  harness.set('web', 'critical');
  harness.take();
  harness.pass(2.5 * minuteMs);
  expect(harness.take()).toEqual(Array(2).fill('ops firing 1: web (1)'));
});

test.each([
  ['passing', ['ops steady 3: web (1)']],
  ['critical', ['ops firing 3: web (1)']],
])(
  'a flapping check is notified once, also by the next leader, and again when it stays %s',
  (status, expected) => {
    const harness = routed({ repeat: '1h' });
    for (let n = 0; n < 100; n++) {
      harness.set('web', n % 2 === 0 ? 'critical' : 'passing');
      harness.pass(45_000);
      if (n % 7 === 0) harness.restart();
    }
    expect(harness.sent.splice(0).map(({ kind }) => kind)).toEqual([
      'firing',
      'resolved',
      'firing',
      'resolved',
      'flapping',
      'repeat',
    ]);
    harness.set('web', status);
    harness.pass(25 * minuteMs);
    expect(harness.take()).toEqual(expected);
    expect([...harness.fsm.fsm.state.notify.flaps.keys()]).toEqual([]);
  },
);

test('failures that are shorter than `delay` are not notified as flapping', () => {
  const harness = routed({ delay: '1m' });
  for (let n = 0; n < 20; n++) harness.set('web', n % 2 === 0 ? 'critical' : 'passing');
  harness.pass(30 * minuteMs);
  expect(harness.take()).toEqual([]);
});

test('a problem that outlasts its parent is notified and names it', () => {
  const harness = routed();
  harness.set('web', 'critical', { meta: { depends_on: 'router' } });
  harness.set('router', 'critical');
  harness.pass(minuteMs);
  harness.set('router', 'passing');
  expect(harness.take()).toEqual(['ops firing 1: router (1)', 'ops resolved 2: router (1)']);
  harness.pass(minuteMs);
  expect(harness.sent).toMatchObject([
    { context: expect.stringContaining('Waited for check up on router, which was down too') },
  ]);
});

test('a silenced member does not hold back the end of its group, and is notified after the silence', () => {
  const harness = routed({ group: 'datacenter' });
  harness.fsm.commit(silenceNodes('lab'));
  for (const node of ['lab', 'web']) harness.set(node, 'critical');
  harness.pass(minuteMs);
  harness.set('web', 'passing');
  expect(harness.take()).toEqual(['ops firing 1: web (1)', 'ops resolved 2: web (1)']);
  harness.fsm.commit({ kind: 'silence.remove', id: 'lab' });
  harness.pass(minuteMs);
  expect(harness.take()).toEqual(['ops firing 1: lab (1)']);
});

test('a notification that always fails does not block other incidents', () => {
  const harness = routed();
  harness.answer = ({ alerts }) =>
    alerts[0]!.node === 'odd' ? { kind: 'retry', reason: 'HTTP 500' } : { kind: 'delivered', detail: '' };
  harness.set('odd', 'critical');
  harness.pass(60 * minuteMs);
  harness.set('web', 'critical');
  expect(harness.take()).toContain('ops firing 1: web (1)');
});

test('the queue of a receiver that is down has a limit while a check keeps changing', () => {
  const harness = routed({ flapping: false });
  harness.waitingMax = 10;
  harness.restart();
  harness.answer = () => ({ kind: 'retry', reason: 'HTTP 503' });
  for (let n = 0; n < 300; n++) harness.set('web', n % 2 === 0 ? 'critical' : 'passing');
  expect(harness.core.status()[0]!.waiting).toBe(11);
});

test('the incident id of a problem from the catalog is valid in an HTTP header', () => {
  const harness = routed();
  harness.fsm.commit(setCheck('東京 1', 'critical'));
  harness.restart();
  harness.settle();
  expect(harness.sent[0]!.incident).toMatch(/^[\w-]+$/);
});

test('while nodes keep failing, problems wait for an outage for at most ten seconds', () => {
  const harness = routed();
  // One per second.
  for (let n = 0; n < 64; n++) {
    harness.set(`web-${n}`, 'critical');
    const notified = new Set(harness.sent.flatMap(({ alerts }) => alerts.map(({ node }) => node)));
    expect(notified.size).toBeGreaterThan(n - 10);
  }
});
