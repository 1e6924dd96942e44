import { expect, test } from 'vitest';
import { serviceCounts } from '../../../../../server/state/fsm/problems/service-counts.ts';
import { ProblemsHarness } from './harness.ts';

function failing(node = 'web', settings?: ProblemsHarness['settings']): ProblemsHarness {
  const cluster = new ProblemsHarness();
  cluster.settings = settings;
  cluster.register(node, 'a', 'critical');
  cluster.wait(70);
  return cluster;
}

test('a host that never returns keeps its problems and is missing until it is retired', () => {
  const cluster = failing();
  cluster.shutDown('web');
  cluster.wait(599);
  expect(cluster.open().map(({ kind }) => kind)).toEqual(['check', 'service']);
  expect(serviceCounts(cluster.fsm.state)).toEqual([{ name: 'shop', healthy: 0, expected: 1, stopped: 1 }]);
  cluster.wait(1);
  expect(cluster.open('node')).toMatchObject([{ status: 'missing', severity: 'critical' }]);
  cluster.apply({ kind: 'node.reap', node: 'web', life: 1 });
  cluster.wait(900);
  expect(cluster.open()).toHaveLength(3);
  expect(cluster.events.filter(({ Kind }) => Kind === 'node.missing')).toHaveLength(1);
  cluster.apply({ kind: 'node.retire', node: 'web', isLeaving: false });
  cluster.wait(1);
  expect(cluster.open()).toEqual([]);
});

test('reconnect_timeout does not end the problem of a failed node', () => {
  const cluster = failing();
  cluster.failed('web');
  cluster.apply({ kind: 'node.reap', node: 'web', life: 1 });
  cluster.wait(900);
  expect(cluster.open('node')).toMatchObject([{ status: 'failed' }]);
  cluster.alive('web');
  cluster.wait(62);
  expect(cluster.open()).toEqual([]);
});

test.each(['leave', 'missing_after: never'])('%s retires the node', (way) => {
  const cluster = failing('web', way === 'leave' ? undefined : { missingAfterMs: null });
  cluster.alive('web');
  if (way === 'leave') cluster.apply({ kind: 'node.retire', node: 'web', isLeaving: true });
  cluster.shutDown('web');
  expect(cluster.open()).toEqual([]);
  cluster.wait(700);
  expect(cluster.open()).toEqual([]);
});

test.each(['web', 's1'])('the problems of %s are the same after its restart', (node) => {
  const cluster = failing(node);
  const before = cluster
    .open()
    .map(({ id, severityOffset }) => ({ id, severityOffset, paused: '', isStarting: false }));
  cluster.shutDown(node);
  cluster.wait(100);
  cluster.alive(node);
  cluster.wait(3);
  cluster.register(node, 'a', 'critical');
  expect(cluster.open()).toMatchObject(before);
});

test('maintenance still applies when the node becomes missing', () => {
  const cluster = failing();
  cluster.addCheck('web', '_node_maintenance', { status: 'critical', notes: 'new disk' });
  cluster.shutDown('web');
  cluster.wait(600);
  expect(cluster.events.at(-1)).toMatchObject({ Kind: 'node.missing', Suppressed: 'maintenance: new disk' });
});

test('a reboot during the start period begins it again', () => {
  const cluster = new ProblemsHarness();
  cluster.register('web', 'a', 'critical');
  cluster.wait(10);
  cluster.shutDown('web');
  cluster.wait(200);
  cluster.alive('web');
  cluster.register('web', 'a', 'critical');
  cluster.wait(55);
  expect(cluster.lasting()).toEqual([]);
});
