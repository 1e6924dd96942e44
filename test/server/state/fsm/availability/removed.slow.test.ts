import { expect, test } from 'vitest';
import { removedMax } from '../../../../../server/state/fsm/availability/state.ts';
import { serviceOf, startMs } from '../../../fsm-harness.ts';
import { AvailabilityHarness } from './harness.ts';

test('a report says when removed nodes were forgotten, and they do not displace removed services', () => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing');
  cluster.pass(60);
  cluster.deregister('web-1', 'a');
  for (let n = 0; n <= removedMax; n++) {
    cluster.target(`job-${n}`, 'passing');
    cluster.pass(1);
    cluster.apply({ kind: 'catalog.deregister', node: `job-${n}`, serviceId: '', checkId: '' });
  }
  cluster.loadOwnSnapshot();
  expect(cluster.report({ names: ['shop', 'job-0', 'job-1'] })).toMatchObject({
    rows: [{ name: 'shop' }, { name: 'job-1' }],
    forgottenUntilWallMs: startMs + 61_000,
  });
  cluster.pass(402 * 86_400);
  cluster.apply({ kind: 'node.retire', node: 'web-1', isLeaving: true });
  cluster.shutDown('web-1');
  expect([...cluster.fsm.state.tracks.node.removed.keys()]).toEqual(['web-1']);
});

test('the removed services of one host do not displace those of another', () => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing', { minPassing: 1 });
  cluster.pass(60);
  cluster.deregister('web-1', 'a');
  cluster.loadOwnSnapshot();
  cluster.register('app', 'a', 'passing');
  cluster.deregister('app', 'a');
  for (let first = 0; first <= removedMax; first += 100) {
    const services = Array.from({ length: 100 }, (_, at) => serviceOf(`s${at}`, { name: `s${first + at}` }));
    cluster.send('app', ...services.map((service) => ({ kind: 'service.put', service }) as const));
  }
  expect(cluster.report({ names: ['shop'] }).rows).toMatchObject([{ name: 'shop' }]);
  expect(cluster.fsm.state.tracks.service.removed.size).toBeLessThanOrEqual(removedMax);
});
