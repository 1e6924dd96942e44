import { expect, test } from 'vitest';
import { withLabels } from '../../../../../proto/schema/check-labels.ts';
import { explain } from '../../../../../server/notify/decide/explain.ts';
import { serviceOf } from '../../../fsm-harness.ts';
import { acknowledge, silenceNodes } from '../../commands.ts';
import { Scenario, settingsOf } from '../../scenario.ts';

const critical = 'ops disk on web is critical';

test('a check is notified after 3 s, and a failed node at once', () => {
  const run = new Scenario();
  run.disk('critical', 2.9);
  expect(run.titles()).toEqual([]);
  run.seconds(0.1);
  run.fsm.failed('web');
  run.settle();
  expect(run.titles()).toEqual([critical, 'ops web has failed']);
});

test('repeated failures that are each shorter than the delay are notified', () => {
  const run = new Scenario();
  for (const status of ['critical', 'passing', 'critical'] as const) run.disk(status, 2);
  expect(run.titles()).toEqual([critical]);
});

test('a deployment sends nothing, also when a check is critical just before its deregistration', () => {
  const run = new Scenario();
  for (const status of ['critical', 'passing'] as const) {
    for (const id of ['a', 'b']) run.instance(id, status);
    run.seconds(5);
  }
  for (const service of ['a', 'b']) {
    run.instance(service, 'critical');
    run.seconds(0.2);
    run.record({ kind: 'service.remove', service });
  }
  run.seconds(900);
  expect(run.titles()).toEqual([]);
});

test.each([[[]], [[{ receiver: 'ops', delay: '30s' }]]])(
  'a crash loop with new ids is one notification with the name of the service, and stays acknowledged: %j',
  (routes) => {
    const run = new Scenario(...routes);
    for (let n = 0; n < 40; n++) {
      run.instance(`task-${n}`, 'critical');
      if (n === 20) run.write(acknowledge({ node: 'web', check: `check-task-${n}` }));
      run.seconds(15);
      run.record({ kind: 'service.remove', service: `task-${n}` });
      run.seconds(2);
    }
    expect(run.titles()).toEqual([
      'ops alive (shop) on web is down',
      'ops alive (shop) on web is down (acknowledged by ann)',
    ]);
  },
);

test('a warning that becomes critical takes the route for critical problems', () => {
  const run = new Scenario(
    { receiver: 'ops', match: { severity: 'critical' } },
    { receiver: 'ops', match: { severity: 'warning' }, delay: '1h' },
  );
  run.disk('warning', 3);
  run.disk('critical', 3);
  expect(run.titles()).toEqual([critical]);
  run.disk('passing');
  expect(run.titles()).toEqual(['ops disk on web has recovered after 3 s']);
});

test('a new route gets the open problems but no past ones, and a removed route gets no false recovery', () => {
  const run = new Scenario({ receiver: 'ops' });
  run.set('db', 'critical');
  run.disk('critical', 10);
  run.set('db', 'passing');
  run.titles();
  run.restart(settingsOf({ receiver: 'boss' }));
  run.seconds(60);
  expect(run.titles()).toEqual(['boss disk on web is critical']);
  run.disk('passing');
  expect(run.take()).toEqual(['ops resolved 2: web (1)', 'boss resolved 2: web (1)']);
});

test('a problem is notified when the hours of its route begin, and is not resolved when they end', () => {
  // It is 03:12.
  const run = new Scenario({ receiver: 'ops', hours: '03:20-03:30' });
  run.disk('critical', 470);
  expect(run.titles()).toEqual([]);
  run.seconds(1_200);
  expect(run.titles()).toEqual([critical]);
});

test.each([
  ['passing', false, 'has recovered'],
  ['passing', true, 'has recovered'],
  ['warning', false, 'now has a warning'],
  ['warning', true, 'now has a warning'],
] as const)(
  'a failure that turned %s while there was no leader is notified once (start seen: %s)',
  (status, isSeen, word) => {
    const run = new Scenario({ receiver: 'ops', match: { severity: 'critical' } });
    run.check('disk', { status: 'critical' });
    if (isSeen) run.settle();
    run.withoutLeader(20);
    run.check('disk', { status });
    for (let n = 0; n < 2; n++) {
      run.restart();
      run.seconds(60);
    }
    expect(run.titles()).toEqual([critical, `ops disk on web ${word} after 20 s`]);
  },
);

test('a silenced failure that no leader has seen is not notified after the silence', () => {
  const run = new Scenario();
  run.write(silenceNodes('web'));
  run.check('disk', { status: 'critical' });
  run.withoutLeader(20);
  run.write({ kind: 'silence.remove', id: 'web' });
  run.disk('passing', 60);
  expect(run.titles()).toEqual([]);
});

test('a failure that waits for its group is notified, however long ago it has ended', () => {
  const run = new Scenario({ receiver: 'ops', group: 'datacenter', group_interval: '1h' });
  for (const node of ['db', 'nas']) run.set(node, 'critical');
  run.seconds(10);
  run.disk('critical', 20);
  run.disk('passing', 1_800);
  run.restart();
  run.seconds(1_800);
  expect(run.take()).toEqual(['ops firing 1: db nas (2)', 'ops firing 2: web db nas (3)']);
});

test('a service without instances in discovery is notified only to receivers that do not get the cause', () => {
  const run = new Scenario({ receiver: 'ops' }, { receiver: 'boss', match: { service: 'shop' } });
  run.instance('a', 'passing');
  run.disk('critical', 10);
  expect(run.titles()).toEqual([critical, 'boss shop is down']);
  run.disk('passing', 60);
  expect(run.sent.map(({ kind }) => kind)).toEqual(['resolved', 'resolved']);
});

test('a route for services gets the service, although another route escalates the cause to its receiver sooner', () => {
  const run = new Scenario(
    { receiver: 'ops', escalate_after: '15s', escalate_to: 'boss' },
    { receiver: 'boss', match: { kind: 'service' }, delay: '30s' },
  );
  run.instance('a', 'passing');
  run.disk('critical', 40);
  expect(run.titles().sort()).toEqual(['boss disk on web is critical', 'boss shop is down', critical]);
});

function withStoppedParent(parent: object, isInMaintenance: boolean, isUnconfirmed = false): Scenario {
  const run = new Scenario();
  const definition = withLabels({ dependsOn: [{ node: '', service: '', check: '', ...parent }] });
  run.check('app', { definition });
  run.record({ kind: 'service.put', service: serviceOf('postgres') }, 'db');
  run.check('tcp', {}, 'db');
  if (isInMaintenance) run.check('_node_maintenance', { status: 'critical', type: 'maintenance' }, 'db');
  run.write({ kind: 'node.left', node: 'db', life: 1, cause: 'leave', isUnconfirmed });
  run.check('app', { definition, status: 'critical' });
  run.seconds(isInMaintenance ? 1_200 : 10);
  return run;
}

test.each([{ node: 'db' }, { node: 'db', check: 'tcp' }, { service: 'postgres' }])(
  'a problem is held back while its parent %j is shut down for maintenance',
  (parent) => expect(withStoppedParent(parent, true).titles()).toEqual([]),
);

test('the reason says how to end the maintenance of a parent that does not return', () => {
  const { fsm, wallMs } = withStoppedParent({ node: 'db' }, true).fsm;
  expect(explain(fsm.state, null, { node: 'web', check: 'app' }, wallMs).Suppressed).toContain(
    'rollcall force-leave db',
  );
});

test.each([
  [{ node: 'db' }, 'node db'],
  [{ service: 'postgres' }, 'service postgres'],
])('a notification names the parent %j that was shut down without maintenance', (parent, name) => {
  expect(withStoppedParent(parent, false).sent).toMatchObject([
    { context: `Depends on ${name}, which was shut down` },
  ]);
  expect(withStoppedParent(parent, false, true).sent).toMatchObject([
    { context: `Depends on ${name}, which was reported as shut down (unconfirmed)` },
  ]);
});

const hourSeconds = 3_600;

test('a parent that stays shut down for maintenance holds a problem back for 24 hours', () => {
  const run = withStoppedParent({ node: 'db' }, true);
  const suppressed = () => explain(run.fsm.fsm.state, null, { node: 'web', check: 'app' }, 0).Suppressed;
  run.seconds(23 * hourSeconds);
  expect(run.titles()).toEqual([]);
  expect(suppressed()).toContain('maintenance');
  run.seconds(hourSeconds);
  expect(run.titles()).toEqual(['ops app on web is critical']);
  expect(suppressed()).toBe('');
});

test.each([
  [{ Node: 'db' }, ''],
  [{ Node: 'db', Check: 'check-a' }, ''],
  [{ Node: 'db', Check: 'check-a' }, 'a'],
  [{ Service: 'shop' }, 'a'],
])('renewed maintenance of the parent %j %s holds other hosts back for 24 hours', (parent, serviceId) => {
  const run = new Scenario();
  const id = serviceId === '' ? '_node_maintenance' : `_service_maintenance:${serviceId}`;
  const maintain = () => run.check(id, { status: 'critical', type: 'maintenance', serviceId }, 'db');
  run.instance('a', 'passing', 'db');
  maintain();
  run.instance('a', 'critical', 'db');
  const definition = { DependsOn: [parent], StartPeriodMs: 0 };
  for (const node of ['web', 'db']) run.check('app', { definition, status: 'critical' }, node);
  run.seconds(12 * hourSeconds);
  run.record({ kind: 'check.remove', check: id }, 'db');
  maintain();
  run.seconds(12 * hourSeconds);
  expect(run.titles()).toEqual([]);
  run.seconds(60);
  expect(run.titles()).toEqual(['ops app on web is critical']);
});
