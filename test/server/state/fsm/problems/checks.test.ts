import { expect, test } from 'vitest';
import { ProblemsHarness } from './harness.ts';

test.each([undefined, 2])('healthy deployments cause no lasting problem (min_passing %s)', (minPassing) => {
  const cluster = new ProblemsHarness();
  for (const round of [1, 1, 2, 3, 4, 5, 6]) {
    for (const id of [`a${round}`, `b${round}`]) {
      cluster.register('web', id, 'critical', minPassing === undefined ? {} : { minPassing });
      cluster.wait(5);
      cluster.set('web', id, 'passing');
    }
    cluster.wait(10);
    for (const id of [`a${round}`, `b${round}`]) {
      cluster.set('web', id, 'critical');
      cluster.wait(1);
      cluster.deregister('web', id);
    }
    cluster.wait(2);
    expect(cluster.lasting()).toEqual([]);
  }
  cluster.wait(800);
  expect(cluster.list()).toEqual([]);
});

test.each([
  [2, true],
  [2, false],
  [45, true],
])('a crash loop with pauses of %i s is one lasting problem (new ids: %s)', (seconds, hasNewIds) => {
  const cluster = new ProblemsHarness();
  for (let round = 0; round < 4; round++) {
    cluster.wait(seconds);
    const id = hasNewIds ? `a${round}` : 'a';
    cluster.register('web', id, 'pending');
    cluster.set('web', id, 'critical');
    cluster.wait(15);
    cluster.deregister('web', id);
  }
  expect(cluster.list('check')).toMatchObject([{ isStarting: false, criticalMs: 60_000, ended: null }]);
});

test('a new instance continues the problem of the removed instance that failed last', () => {
  const cluster = new ProblemsHarness();
  for (const id of ['a', 'b', 'c']) cluster.register('web', id, 'critical');
  const problemOf = (id: string) => cluster.open('check').find(({ check }) => check === id)!.id;
  const newest = problemOf('b');
  for (const id of ['a', 'c', 'b']) {
    cluster.wait(5);
    cluster.deregister('web', id);
  }
  cluster.register('web', 'd', 'critical');
  expect(problemOf('d')).toBe(newest);
});

test('a check that has continued the problem of a removed check keeps that key for its next problem', () => {
  const cluster = new ProblemsHarness();
  cluster.register('web', 'a', 'critical');
  const { id, key } = cluster.open('check')[0]!;
  cluster.wait(5);
  cluster.deregister('web', 'a');
  cluster.register('web', 'b', 'critical');
  cluster.set('web', 'b', 'passing');
  cluster.wait(100);
  cluster.set('web', 'b', 'critical');
  expect(cluster.open('check')).toMatchObject([{ check: 'b', key }]);
  expect(cluster.open('check')[0]!.id).not.toBe(id);
});

test('failed starts are kept in a snapshot, and those on several nodes at once count as one', () => {
  const cluster = new ProblemsHarness();
  const nodes = ['web-1', 'web-2', 'web-3', 'web-4', 'web-5'];
  for (let round = 1; round <= 4; round++) {
    for (const node of nodes) cluster.register(node, 'a', 'critical');
    cluster.wait(15);
    for (const node of nodes) cluster.deregister(node, 'a');
    cluster.loadOwnSnapshot();
    cluster.wait(700);
    expect(cluster.open()).toMatchObject(round < 4 ? [] : [{ kind: 'service', isStarting: false }]);
  }
});

test('short failures add up to one problem, and a later failure is a new one', () => {
  const cluster = new ProblemsHarness();
  cluster.addCheck('web', 'disk');
  for (const pause of [5, 5, 100, 0]) {
    cluster.set('web', 'disk', 'critical');
    cluster.wait(2);
    cluster.set('web', 'disk', 'passing');
    cluster.wait(pause);
  }
  expect(cluster.list().map(({ criticalMs }) => criticalMs)).toEqual([6_000, 2_000]);
});

test('a failure that arrives together with its recovery has its real duration', () => {
  const cluster = new ProblemsHarness();
  cluster.addCheck('web', 'disk');
  const record = { kind: 'check.status', check: 'disk', output: '', cause: 'check' } as const;
  cluster.send(
    'web',
    { ...record, status: 'critical', ageMs: 50_000 },
    { ...record, status: 'passing', ageMs: 10_000 },
  );
  expect(cluster.lasting()).toMatchObject([{ criticalMs: 40_000, ended: { status: 'passing' } }]);
});

test('a warning that turns critical keeps its id and gets a new severity offset', () => {
  const cluster = new ProblemsHarness();
  cluster.addCheck('web', 'disk', { status: 'warning' });
  const { id, offset } = cluster.open()[0]!;
  cluster.wait(5);
  cluster.set('web', 'disk', 'critical');
  expect(cluster.open()).toMatchObject([{ id, severityOffset: offset + 1, failingMs: 5_000, criticalMs: 0 }]);
});

test('the start period applies again after a reboot, whatever the wall clock does', () => {
  const cluster = new ProblemsHarness();
  cluster.addCheck('web', 'db', { definition: { StartPeriodMs: 120_000 } });
  cluster.set('web', 'db', 'critical', { sinceRestartMs: 10_000 });
  cluster.wallMs -= 3_600_000;
  cluster.wait(109);
  expect(cluster.lasting()).toEqual([]);
  cluster.wait(1);
  expect(cluster.lasting()).toHaveLength(1);
});

test('a built-in check has no start period and takes no service out of discovery', () => {
  const cluster = new ProblemsHarness();
  cluster.register('web', 'a', 'passing');
  cluster.addCheck('web', '_agent_disk', { status: 'critical' });
  expect(cluster.open()).toMatchObject([{ check: '_agent_disk', isStarting: false }]);
});

test('the removal of a built-in check is a recovery', () => {
  const cluster = new ProblemsHarness();
  cluster.addCheck('web', '_agent_disk', { status: 'critical', output: 'full' });
  cluster.send('web', { kind: 'check.remove', check: '_agent_disk' });
  expect(cluster.list()).toMatchObject([{ ended: { status: 'passing', output: '' } }]);
});

test('the deployment that repairs a crash loop two minutes later has a whole start period', () => {
  const cluster = new ProblemsHarness();
  for (let round = 0; round < 6; round++) {
    cluster.register('web', `a${round}`, 'critical');
    cluster.wait(15);
    cluster.deregister('web', `a${round}`);
  }
  expect(cluster.open().map(({ isStarting }) => isStarting)).toEqual([false, false]);
  cluster.wait(120);
  cluster.register('web', 'repaired', 'critical');
  cluster.wait(55);
  expect(cluster.open('check')).toMatchObject([{ isStarting: true }]);
  // The service has been down since the crash loop, and stays down until the new instance passes.
  expect(cluster.open('service')).toMatchObject([{ isStarting: false }]);
});

test('instances on one node do not use up the start periods of each other', () => {
  const cluster = new ProblemsHarness();
  for (const id of ['a', 'b', 'c']) cluster.register('web', id, 'critical');
  cluster.wait(5);
  for (const id of ['a', 'b', 'c']) cluster.deregister('web', id);
  for (const id of ['d', 'e', 'f']) cluster.register('web', id, 'critical');
  cluster.wait(50);
  expect(cluster.open('check')).toHaveLength(3);
  expect(cluster.lasting()).toEqual([]);
});

test('an instance that passes does not extend the start period of a broken instance on the same node', () => {
  const cluster = new ProblemsHarness();
  cluster.register('web', 'broken', 'critical');
  cluster.wait(40);
  cluster.register('web', 'healthy', 'critical');
  cluster.wait(5);
  cluster.set('web', 'healthy', 'passing');
  cluster.wait(15);
  expect(cluster.lasting()).toMatchObject([{ check: 'broken' }]);
});
