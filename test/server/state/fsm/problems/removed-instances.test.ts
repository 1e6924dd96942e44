/** A service whose failed instances are deregistered: its problem, its down time and its notifications. */
import { expect, test } from 'vitest';
import { nodeMaintenance } from '../../../../../proto/schema/constants.ts';
import { serviceCounts } from '../../../../../server/state/fsm/problems/service-counts.ts';
import { checkOf, serviceOf } from '../../../fsm-harness.ts';
import { Scenario } from '../../../notify/scenario.ts';
import { AvailabilityHarness } from '../availability/harness.ts';

/**
 * The only instance of `shop` passes for a minute, fails for a minute, and has been removed for 15 minutes.
 */
function removed(): AvailabilityHarness {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing');
  cluster.wait(60);
  cluster.set('web-1', 'a', 'critical');
  cluster.wait(60);
  cluster.deregister('web-1', 'a');
  cluster.loadOwnSnapshot();
  cluster.wait(900);
  return cluster;
}

test('the service is down and a problem until a new instance passes', () => {
  const cluster = removed();
  expect(cluster.open()).toMatchObject([
    {
      kind: 'service',
      paused: '',
      failingMs: 960_000,
      output: expect.stringContaining('rollcall retire shop'),
    },
  ]);
  expect(serviceCounts(cluster.fsm.state)).toMatchObject([{ name: 'shop', healthy: 0, expected: 1 }]);
  cluster.register('web-2', 'b', 'pending');
  cluster.wait(10);
  cluster.set('web-2', 'b', 'passing');
  cluster.wait(10);
  expect(cluster.spans()).toEqual(['passing 60', 'critical 970', 'passing 10']);
  expect(cluster.read().figures).toMatchObject({ incidents: 1, recovered: 1 });
  cluster.deregister('web-2', 'b');
  expect(cluster.open()).toEqual([]);
});

/** Records of an agent that could reach no leader, each with its age in seconds. */
const late = {
  status: (check: string, status: 'passing' | 'critical', ageS: number) =>
    ({ kind: 'check.status', check, status, output: '', cause: 'check', ageMs: ageS * 1_000 }) as const,
  remove: (service: string, ageS: number) =>
    ({ kind: 'service.remove', service, ageMs: ageS * 1_000 }) as const,
  register: (id: string, ageS: number) =>
    [
      { kind: 'service.put', service: serviceOf(id, { name: 'shop' }), ageMs: ageS * 1_000 },
      { kind: 'check.put', check: checkOf(id, { serviceId: id, status: 'pending' }), ageMs: ageS * 1_000 },
    ] as const,
};
const lateOutage = [late.status('a', 'critical', 300), late.remove('a', 200)];
const lateReturn = [...lateOutage, ...late.register('b', 110), late.status('b', 'passing', 100)];

test.each([
  ['a failure and the removal', lateOutage, ['passing 60', 'critical 360'], 1],
  ['a failure, the removal and a replacement', lateReturn, ['passing 60', 'critical 200', 'passing 160'], 0],
  [
    'a replacement that fails and is removed too',
    [...lateReturn, late.status('b', 'critical', 80), late.remove('b', 10)],
    ['passing 60', 'critical 200', 'passing 20', 'critical 140'],
    1,
  ],
  [
    'an ordinary stop',
    [late.status('a', 'critical', 300), late.remove('a', 299)],
    ['passing 60', 'critical 1', 'unknown 359'],
    0,
  ],
])('one late report with %s counts like separate reports', (_, records, spans, problems) => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing');
  cluster.wait(360);
  cluster.send('web-1', ...records);
  cluster.wait(60);
  expect([cluster.spans(), cluster.open('service').length]).toEqual([spans, problems]);
});

test('retiring the service ends its problem and its down time', () => {
  const cluster = removed();
  cluster.newEvents();
  for (let times = 0; times < 2; times++) cluster.apply({ kind: 'service.retire', name: 'shop' });
  expect(cluster.newEvents()).toEqual([expect.stringContaining('service.retired')]);
  cluster.wait(100);
  expect([cluster.open(), serviceCounts(cluster.fsm.state)]).toEqual([[], []]);
  expect(cluster.read().figures).toMatchObject({ downMs: 960_000, isOngoing: false });
});

test('a new cluster that restores a snapshot still has the service as down', () => {
  const cluster = new AvailabilityHarness();
  cluster.restore(removed().save());
  expect([cluster.open('service').length, cluster.read().status]).toEqual([1, 'critical']);
});

test.each([
  ['never passes and is removed after a minute', 'critical', 59, true],
  ['is cancelled early in its start period', 'critical', 15, false],
  ['fails for 10 s', 'passing', 10, true],
  ['fails only while it is stopped', 'passing', 1, false],
] as const)('an instance that %s', (_, first, failingS, staysDown) => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', first);
  cluster.set('web-1', 'a', 'critical');
  cluster.wait(failingS);
  cluster.deregister('web-1', 'a');
  cluster.wait(120);
  expect(cluster.lasting('service').some(({ ended }) => ended === null)).toBe(staysDown);
  expect(cluster.read().status).toBe(staysDown ? 'critical' : '');
});

test('a failed instance is forgotten if its service has a healthy one', () => {
  const cluster = new AvailabilityHarness();
  for (const node of ['web-1', 'web-2']) cluster.register(node, 'a', 'passing');
  cluster.set('web-1', 'a', 'critical');
  cluster.wait(60);
  cluster.deregister('web-1', 'a');
  cluster.wait(60);
  expect([cluster.open(), cluster.spans()]).toEqual([[], ['degraded 60', 'passing 60']]);
});

test('removed instances count for a share in min_passing until others have replaced them', () => {
  const cluster = new AvailabilityHarness();
  const minimum = { minPassing: '100%' };
  for (const id of ['a', 'b', 'c']) cluster.register('web-1', id, 'passing', minimum);
  for (const id of ['a', 'b']) cluster.set('web-1', id, 'critical');
  cluster.wait(60);
  cluster.register('web-2', 'd', 'passing', minimum);
  for (const id of ['a', 'b']) cluster.deregister('web-1', id);
  cluster.wait(60);
  expect(cluster.open()).toMatchObject([{ kind: 'service', output: expect.stringContaining('2 of 3') }]);
  cluster.register('web-2', 'e', 'passing', minimum);
  expect([cluster.open(), cluster.read().status]).toEqual([[], 'passing']);
});

test('a receiver that is told of the removal of the check is told that the service is still down', () => {
  const run = new Scenario();
  run.instance('a', 'passing');
  run.instance('a', 'critical');
  run.seconds(60);
  run.record({ kind: 'service.remove', service: 'a' });
  run.seconds(60);
  expect(run.titles()).toEqual([
    'ops alive (shop) on web is down',
    'ops alive (shop/a) on web was removed after 2 min',
    'ops shop is down',
  ]);
  run.instance('b', 'passing');
  run.seconds(10);
  expect(run.titles()).toEqual([expect.stringMatching(/shop has recovered/)]);
});

/** A service whose instances have passed for a minute. */
function passing(ids: readonly string[], minPassing = '100%'): AvailabilityHarness {
  const cluster = new AvailabilityHarness();
  for (const id of ids) cluster.register('web-1', id, 'passing', { minPassing });
  cluster.wait(60);
  return cluster;
}

function failAndRemove(cluster: AvailabilityHarness, id: string, failingS: number): void {
  cluster.set('web-1', id, 'critical');
  cluster.wait(failingS);
  cluster.deregister('web-1', id);
}

function expectHealthy(cluster: AvailabilityHarness): void {
  cluster.wait(120);
  expect([cluster.open(), cluster.read().status]).toEqual([[], 'passing']);
}

test.each([5, 50])('a rolling deployment that drains each instance for %i s leaves no problem', (drainS) => {
  const cluster = passing(['a', 'b', 'c']);
  for (const id of ['a', 'b', 'c']) {
    cluster.register('web-2', `new-${id}`, 'passing', { minPassing: '100%' });
    failAndRemove(cluster, id, drainS);
  }
  expectHealthy(cluster);
});

test.each(['passing', 'warning'] as const)('scaling down by a %s instance leaves no problem', (status) => {
  const cluster = passing(['a', 'b', 'c'], '75%');
  cluster.set('web-1', 'c', status);
  cluster.wait(120);
  failAndRemove(cluster, 'c', 5);
  expectHealthy(cluster);
});

test.each([
  ['another instance', ['a', 'b', 'c']],
  ['the only other instance', ['a', 'c']],
])('an instance that is stopped while %s fails is not expected back', (_, ids) => {
  const cluster = passing(ids);
  cluster.set('web-1', 'a', 'critical');
  cluster.wait(25);
  failAndRemove(cluster, 'c', 1);
  cluster.set('web-1', 'a', 'passing');
  expectHealthy(cluster);
});

test('after scaling down during a failure, only the broken instance has to be replaced', () => {
  const cluster = passing(['a', 'b', 'c']);
  cluster.set('web-1', 'a', 'critical');
  failAndRemove(cluster, 'c', 5);
  failAndRemove(cluster, 'a', 60);
  expect(cluster.open('service')).toMatchObject([{ output: expect.stringContaining('1 of 2') }]);
  cluster.register('web-2', 'd', 'passing', { minPassing: '100%' });
  expectHealthy(cluster);
});

test('maintenance of an instance that has returned pauses the problem and the down time', () => {
  const cluster = removed();
  cluster.register('web-1', 'a', 'critical');
  cluster.addCheck('web-1', nodeMaintenance, { status: 'critical' });
  cluster.loadOwnSnapshot();
  cluster.wait(900);
  expect(cluster.open('service')).toMatchObject([{ paused: 'pending' }]);
  expect(serviceCounts(cluster.fsm.state)).toMatchObject([{ healthy: 0, expected: 1 }]);
  cluster.deregister('web-1', 'a');
  cluster.wait(10);
  expect(cluster.open('service')).toMatchObject([{ paused: '' }]);
  expect(cluster.spans()).toEqual(['passing 60', 'critical 960', 'maintenance 900', 'critical 10']);
});

test.each([10, 60])(
  'an instance that was in maintenance all along does not replace one that failed for %i s',
  (failingS) => {
    const cluster = new AvailabilityHarness();
    for (const node of ['web-1', 'web-2']) cluster.register(node, 'a', 'passing');
    cluster.addCheck('web-2', nodeMaintenance, { status: 'critical' });
    failAndRemove(cluster, 'a', failingS);
    cluster.wait(120);
    expect(cluster.open('service')).toMatchObject([
      { paused: '', output: expect.stringContaining('0 of 2') },
    ]);
    expect(cluster.read().status).toBe('critical');
  },
);
