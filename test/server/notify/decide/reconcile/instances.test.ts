/** Instances that stop, move, or are lost with their hosts. */
import { expect, test } from 'vitest';
import { Scenario } from '../../scenario.ts';

const forServices = { receiver: 'ops', match: { kind: 'service' } } as const;
const serviceDown = ['ops shop is down'];

test.each([{ service: 'shop' }, forServices.match])(
  'the route %j gets a service whose hosts are missing, until they are retired',
  (match) => {
    const run = new Scenario({ receiver: 'ops', match });
    for (const node of ['web', 'other']) run.instance('a', 'passing', node);
    for (const node of ['web', 'other']) run.shutDown(node);
    run.seconds(59);
    expect(run.titles()).toEqual([]);
    run.seconds(650);
    expect(run.titles()).toEqual(serviceDown);
    for (const node of ['web', 'other']) run.write({ kind: 'node.retire', node, isLeaving: false });
    run.seconds(1);
    expect(run.titles()).toEqual([expect.stringContaining('was removed')]);
  },
);

test('instances on missing hosts count for a share in min_passing', () => {
  const run = new Scenario(forServices);
  for (const node of ['web', 'b', 'c']) run.instance('a', 'passing', node, { minPassing: '50%' });
  for (const node of ['b', 'c']) run.shutDown(node);
  run.seconds(620);
  expect(run.titles()).toEqual(['ops shop has too few healthy instances']);
});

test('a service that was shut down in maintenance is not notified', () => {
  const run = new Scenario(forServices);
  run.instance('a', 'passing');
  run.check('_service_maintenance:a', { serviceId: 'a', status: 'critical', type: 'maintenance' });
  run.shutDown();
  run.seconds(700);
  expect(run.titles()).toEqual([]);
});

test.each(['pending', 'critical'] as const)(
  'a missing host that returns with a %s check does not notify its service',
  (status) => {
    const run = new Scenario();
    run.instance('a', 'passing');
    run.shutDown();
    run.seconds(700);
    run.fsm.alive('web');
    run.seconds(1);
    run.instance('a', status);
    run.seconds(20);
    run.instance('a', 'passing');
    run.seconds(60);
    expect(run.titles()).toEqual(['ops web is missing', expect.stringMatching(/web has recovered/)]);
  },
);

test('a crash loop that moves from node to node is notified once, although its service has another instance', () => {
  const run = new Scenario();
  run.instance('healthy', 'passing');
  for (const node of ['a', 'b', 'c', 'd', 'e']) {
    run.instance(node, 'critical', node);
    run.seconds(15);
    run.record({ kind: 'service.remove', service: node }, node);
    run.seconds(5);
  }
  run.instance('f', 'critical', 'f');
  run.seconds(15);
  expect(run.titles()).toEqual(['ops alive (shop) on d is down', expect.stringMatching(/ on d was removed/)]);
});

test('a cancelled deployment on many nodes is no crash loop', () => {
  const run = new Scenario();
  const nodes = ['a', 'b', 'c', 'd', 'e'];
  for (const node of nodes) run.instance(node, 'critical', node);
  run.seconds(15);
  for (const node of nodes) run.record({ kind: 'service.remove', service: node }, node);
  run.seconds(120);
  expect(run.titles()).toEqual([]);
});

test.each([
  ['staging-2', []],
  ['web', serviceDown],
])('a route excludes a service only with all its nodes: staging-1 and %s', (other, titles) => {
  const run = new Scenario({ receiver: 'ops', match: { kind: 'service', node: '!staging-*' } });
  for (const node of ['staging-1', other]) run.instance('a', 'critical', node);
  run.seconds(90);
  expect(run.titles()).toEqual(titles);
});

test.each(['passing', 'pending', 'critical'] as const)(
  'a deployment soon after a recovery sends nothing if its check begins as %s',
  (status) => {
    const run = new Scenario(forServices, { receiver: 'boss' });
    run.instance('a', 'passing');
    run.instance('a', 'critical');
    run.seconds(20);
    run.instance('a', 'passing');
    run.seconds(20);
    expect(run.titles()).toHaveLength(4);
    run.instance('a', 'critical');
    run.seconds(0.2);
    run.record({ kind: 'service.remove', service: 'a' });
    run.seconds(2);
    run.instance('b', status);
    run.seconds(10);
    run.instance('b', 'passing');
    run.seconds(90);
    expect(run.titles()).toEqual([]);
  },
);
