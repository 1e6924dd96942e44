import { expect, test } from 'vitest';
import { ProblemsHarness } from './harness.ts';

test('a pending check of the node that hides a service is named as the cause', () => {
  const cluster = new ProblemsHarness();
  cluster.register('web', 'a', 'passing');
  cluster.addCheck('web', 'backup', { status: 'pending' });
  cluster.wait(60);
  expect(cluster.lasting()).toMatchObject([
    { kind: 'service', causes: [], output: expect.stringContaining('"backup" on web has no result yet') },
  ]);
  cluster.addCheck('web', 'backup', { status: 'pending', definition: { AffectsDiscovery: false } });
  expect(cluster.open()).toEqual([]);
});

test.each([
  ['work', { status: 'pending', definition: { Scheduled: true } }],
  ['_node_maintenance', { status: 'critical' }],
])('the check %s with %j is no problem of the service', (id, fields) => {
  const cluster = new ProblemsHarness();
  cluster.register('web', 'a', 'passing');
  cluster.addCheck('web', id, fields);
  expect(cluster.list()).toEqual([]);
});

test.each([2, '50%'])(
  'with min_passing %s, the second failure of three changes the service',
  (minPassing) => {
    const cluster = new ProblemsHarness();
    for (const node of ['a', 'b', 'c']) cluster.register(node, 'shop', 'passing', { minPassing });
    cluster.set('a', 'shop', 'critical');
    expect(cluster.open('service')).toEqual([]);
    cluster.newEvents();
    cluster.failed('b');
    expect(cluster.open('service')).toMatchObject([{ isStarting: false, causes: ['a/shop', 'b/'] }]);
    cluster.alive('b');
    expect(cluster.newEvents().filter((text) => text.startsWith('service'))).toEqual([
      'service.changed passing>critical',
      'service.changed critical>passing',
    ]);
  },
);

test('instances that move from host to host and never pass are a lasting problem', () => {
  const cluster = new ProblemsHarness();
  for (let host = 1; host <= 5; host++) {
    cluster.register(`web-${host}`, 'a', 'critical');
    cluster.deregister(`web-${host - 1}`, 'a');
    cluster.wait(15);
  }
  expect(cluster.lasting()).toMatchObject([{ kind: 'service' }]);
});

test('the causes of a large outage are those of the first 100 nodes, in whatever order they failed', () => {
  const cluster = new ProblemsHarness();
  const nodes = Array.from({ length: 330 }, (_, at) => `web-${(at * 7) % 330}`);
  for (const node of nodes) cluster.register(node, 'a', 'critical');
  expect(cluster.open('service')[0]!.causes).toEqual(
    nodes
      .sort()
      .slice(0, 100)
      .map((node) => `${node}/a`),
  );
});
