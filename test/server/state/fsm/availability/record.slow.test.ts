import { expect, test } from 'vitest';
import { nodeMaintenance } from '../../../../../proto/schema/constants.ts';
import { identityOf, startMs } from '../../../fsm-harness.ts';
import { AvailabilityHarness } from './harness.ts';

const day = 86_400;

/** `shop` with a passing instance `a` on `web-1`, since a minute. */
function shop(): AvailabilityHarness {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing');
  cluster.pass(60);
  return cluster;
}

function outage(cluster: AvailabilityHarness, seconds: number): void {
  cluster.set('web-1', 'a', 'critical');
  cluster.pass(seconds);
  cluster.set('web-1', 'a', 'passing');
  cluster.pass(60);
}

test('an outage stays when a deployment replaces its instance', () => {
  const cluster = shop();
  outage(cluster, 15);
  cluster.register('web-1', 'b', 'passing');
  cluster.deregister('web-1', 'a');
  cluster.pass(10);
  expect(cluster.spans()).toEqual(['passing 60', 'critical 15', 'passing 70']);
});

test('a degraded time does not become critical when the instance that was healthy is deregistered', () => {
  const cluster = shop();
  cluster.register('web-2', 'b', 'warning');
  outage(cluster, 15);
  cluster.deregister('web-2', 'b');
  expect(cluster.spans()).toEqual(['passing 60', 'degraded 15', 'passing 60']);
});

test('a service is down since its only host has failed, and so is the host', () => {
  const cluster = shop();
  cluster.fail('web-1');
  cluster.pass(40);
  expect(cluster.read()).toMatchObject({ status: 'critical', statusSinceWallMs: startMs + 60_000 });
  for (const { figures } of cluster.report().rows)
    expect(figures).toMatchObject({ upMs: 60_000, downMs: 40_000, incidents: 1, isOngoing: true });
});

test('a host that was shut down and its instances are down until it is retired, and stay in the report', () => {
  const cluster = shop();
  cluster.shutDown('web-1');
  cluster.pass(30);
  cluster.apply({ kind: 'node.retire', node: 'web-1', isLeaving: false });
  cluster.pass(day);
  const figures = { upMs: 60_000, downMs: 30_000, unknownMs: 0, recovered: 0, isOngoing: false };
  expect(cluster.report({ withIncidents: true }).rows).toMatchObject([
    { name: 'shop', isRemoved: true, figures, incidents: [{ downMs: 30_000, end: 'removed' }] },
    { name: 'web-1', isRemoved: true, figures },
  ]);
  expect(cluster.report({ sinceWallMs: startMs + 90_000 }).rows).toEqual([]);
});

test('a shutdown in maintenance is no down time', () => {
  const cluster = shop();
  cluster.addCheck('web-1', nodeMaintenance, { status: 'critical' });
  cluster.shutDown('web-1');
  cluster.pass(600);
  for (const spans of [cluster.spans(), cluster.spans('web-1', 'node')])
    expect(spans).toEqual(['passing 60', 'maintenance 600']);
});

test('a service with fewer instances than min_passing is degraded', () => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing', { minPassing: 2 });
  cluster.pass(10);
  cluster.register('web-2', 'b', 'passing', { minPassing: 2 });
  cluster.pass(20);
  expect(cluster.spans()).toEqual(['degraded 10', 'passing 20']);
});

test('a node without an agent follows its checks, and is unknown while they are pending or stale', () => {
  const cluster = new AvailabilityHarness();
  for (const status of ['pending', 'warning', 'stale', 'critical', 'stale', 'critical', 'passing']) {
    cluster.target('blog', status);
    cluster.pass(10);
  }
  cluster.target('blog', 'critical', nodeMaintenance);
  cluster.pass(10);
  expect(cluster.read('blog', 'node').figures).toMatchObject({
    ...{ upMs: 20_000, downMs: 20_000, unknownMs: 30_000, maintenanceMs: 10_000 },
    ...{ incidents: 1, recovered: 1, recoveryMs: 20_000 },
  });
});

test('an applied target and a cron job are in the report, with their maintenance', () => {
  const cluster = new AvailabilityHarness();
  cluster.define({
    targets: [{ name: 'blog', checks: [{ id: 'port', tcp: 'blog:80', interval: '5s' }] }],
    cron_jobs: [{ name: 'backup', every: '24h' }],
  });
  const { revision } = cluster.fsm.state.applied.targets.get('blog')!;
  const update = { target: 'blog', revision, output: '', evidence: null };
  cluster.pass(10);
  cluster.apply({
    kind: 'targets.results',
    updates: [
      { ...update, check: 'port', status: 'passing' },
      { ...update, check: '_agent_disagreement', status: 'critical' },
    ],
  });
  cluster.apply({ kind: 'fleet.maintenance', node: 'backup', enable: true, reason: '' });
  cluster.pass(20);
  expect(cluster.report().rows).toMatchObject([
    { kind: 'target', name: 'blog', figures: { unknownMs: 10_000, upMs: 20_000, downMs: 0 } },
    { kind: 'job', name: 'backup', figures: { unknownMs: 10_000, maintenanceMs: 20_000 } },
  ]);
});

test('a check of a target that has not run yet does not hide the up time of its other check', () => {
  const cluster = new AvailabilityHarness();
  const checks = [
    { id: 'port', tcp: 'blog:80', interval: '5s' },
    { id: 'nightly', tcp: 'blog:81', cron: '0 23 * * *' },
  ];
  const { index: revision } = cluster.define({ targets: [{ name: 'blog', checks }] });
  for (const status of ['passing', 'critical', 'passing']) {
    cluster.apply({
      kind: 'targets.results',
      updates: [{ target: 'blog', revision, check: 'port', status, output: '', evidence: null }],
    });
    cluster.pass(10);
  }
  expect(cluster.read('blog', 'node').figures).toMatchObject({ upMs: 20_000, downMs: 10_000, recovered: 1 });
});

test('an outage across the end of a period counts in both, and its recovery in the second', () => {
  const cluster = shop();
  outage(cluster, 100);
  const figuresOf = (query: object) => cluster.report({ kind: 'service', ...query }).rows[0]!.figures;
  const borderMs = startMs + 90_000;
  expect(figuresOf({ untilWallMs: borderMs })).toMatchObject({
    downMs: 30_000,
    incidents: 1,
    recovered: 0,
    isOngoing: true,
  });
  expect(figuresOf({ sinceWallMs: borderMs })).toMatchObject({
    downMs: 70_000,
    incidents: 1,
    recoveryMs: 100_000,
  });
});

test('an absence that is logged late is down time, and the time without a leader is unknown only before it', () => {
  const cluster = shop();
  const lostMs = cluster.wallMs;
  cluster.pass(300);
  expect(cluster.spans('shop', 'service', { ...cluster.now, leaderlessSinceWallMs: lostMs })).toEqual([
    'passing 60',
    'unknown 300',
  ]);
  cluster.elect(lostMs);
  cluster.pass(30);
  const absence = { node: 'web-1', nodeId: 'id-web-1', state: 'failed', evidence: null } as const;
  cluster.apply({
    kind: 'node.absence',
    ...absence,
    goneWallMs: lostMs + 100_000,
    returnedWallMs: lostMs + 250_000,
  });
  for (const spans of [cluster.spans(), cluster.spans('web-1', 'node')])
    expect(spans).toEqual(['passing 60', 'unknown 100', 'critical 150', 'passing 80']);
});

test('an outage of 500 instances is found although their agents report it one after the other', () => {
  const cluster = new AvailabilityHarness();
  const nodes = Array.from({ length: 500 }, (_, n) => `web-${n}`);
  for (const node of nodes) cluster.register(node, 'a', 'passing');
  cluster.pass(3_600);
  cluster.elect(startMs + 600_000);
  for (const [n, node] of nodes.entries()) {
    const record = { kind: 'check.status', check: 'a', output: '', cause: 'check' } as const;
    const lateMs = ((n * 7_919) % 500) * 20;
    cluster.send(
      node,
      { ...record, status: 'critical', ageMs: 2_000_000 - lateMs },
      { ...record, status: 'passing', ageMs: 1_000_000 - lateMs },
    );
  }
  const { downMs, incidents } = cluster.read().figures;
  expect(incidents).toBe(1);
  expect(Math.abs(downMs - 990_020)).toBeLessThan(1_000);
});

test('a clock that jumps forward by two years and is corrected deletes nothing and leaves no trace', () => {
  const cluster = shop();
  outage(cluster, 15);
  cluster.wallMs += 730 * day * 1_000;
  for (let n = 0; n < 600; n++) outage(cluster, 1);
  cluster.wallMs -= 730 * day * 1_000;
  outage(cluster, 5);
  expect(cluster.spans().slice(0, 2)).toEqual(['passing 60', 'critical 15']);
  expect(cluster.read().spans[0]!.fromWallMs).toBe(startMs);
  expect(cluster.read().figures).toMatchObject({ downMs: 620_000, incidents: 602, unknownMs: 0 });
});

test('a clock that is in 1970 for some time moves no period, and hides no outage', () => {
  const cluster = shop();
  cluster.wallMs -= startMs;
  outage(cluster, 15);
  cluster.wallMs += startMs;
  outage(cluster, 5);
  expect(cluster.spans()).toEqual(['passing 60', 'critical 15', 'passing 60', 'critical 5', 'passing 60']);
  expect(cluster.read().spans[0]!.fromWallMs).toBe(startMs);
});

test('time in which no server ran is unknown, also before the first command after it', () => {
  const cluster = shop();
  cluster.wallMs += 3_600_000;
  expect(cluster.read().figures).toMatchObject({ upMs: 60_000, unknownMs: 3_600_000 });
  outage(cluster, 15);
  expect(cluster.spans()).toEqual(['passing 60', 'unknown 3600', 'critical 15', 'passing 60']);
});

test('restoring an older snapshot of the same cluster keeps what has happened since', () => {
  const cluster = shop();
  const snapshot = cluster.save();
  cluster.target('blog', 'critical');
  outage(cluster, 15);
  cluster.restore(snapshot);
  cluster.pass(10);
  expect(cluster.spans()).toEqual(['passing 60', 'critical 15', 'passing 70']);
  expect(cluster.report({ names: ['blog'] }).rows).toMatchObject([
    { isRemoved: true, figures: { downMs: 75_000 } },
  ]);
});

test('a new cluster gets the past from snapshots in any order, and keeps its own time', () => {
  const old = shop();
  old.fsm.state.events.logId = 'old log';
  for (let n = 0; n < 20; n++) outage(old, 100);
  old.target('gone', 'critical');
  outage(old, 15);
  old.apply({ kind: 'catalog.deregister', node: 'gone', serviceId: '', checkId: '' });
  const older = old.save();
  outage(old, 20);
  old.target('blog', 'passing');
  const newer = old.save();
  for (const snapshots of [[newer], [older, newer], [newer, older, newer]]) {
    const cluster = new AvailabilityHarness();
    cluster.wallMs = old.wallMs + 1_000_000;
    cluster.register('web-1', 'a', 'passing');
    outage(cluster, 5);
    for (const snapshot of snapshots) cluster.restore(snapshot);
    cluster.loadOwnSnapshot();
    expect(cluster.spans()).toEqual([...old.spans(), 'unknown 1000', 'critical 5', 'passing 60']);
    expect(cluster.report().recordedSinceWallMs).toBe(startMs);
    expect(cluster.read('gone', 'node').figures).toMatchObject({ downMs: 75_000, unknownMs: 0 });
  }
});

test('a critical check of a target that does not affect discovery is no down time', () => {
  const cluster = new AvailabilityHarness();
  cluster.target('blog', 'passing');
  cluster.target('blog', 'critical', 'certificate', { AffectsDiscovery: false });
  cluster.pass(10);
  expect(cluster.spans('blog', 'node')).toEqual(['passing 10']);
});

test.each([
  ['left', 'agent_restarted', 10, 'unknown'],
  ['left', undefined, 10, 'unknown'],
  ['failed', 'agent_killed', 10, 'unknown'],
  ['left', 'agent_restarted', 61, 'critical'],
  ['left', 'host_rebooted', 10, 'critical'],
  ['failed', 'unreachable', 10, 'critical'],
  ['failed', undefined, 10, 'critical'],
] as const)(
  'a host that has %s for the reason %s and returns after %i s is %s',
  (state, Absence, seconds, status) => {
    const evidence = Absence === undefined ? null : { Absence };
    const seen = shop();
    if (state === 'left') seen.shutDown('web-1');
    else seen.fail('web-1');
    seen.pass(seconds);
    seen.apply({ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 2, evidence });
    seen.register('web-1', 'a', 'passing');
    const loggedLate = shop();
    const goneWallMs = loggedLate.wallMs;
    loggedLate.pass(seconds);
    const absence = { node: 'web-1', nodeId: 'id-web-1', state, evidence, goneWallMs };
    loggedLate.apply({ kind: 'node.absence', ...absence, returnedWallMs: loggedLate.wallMs });
    for (const cluster of [seen, loggedLate]) {
      cluster.pass(5);
      for (const spans of [cluster.spans(), cluster.spans('web-1', 'node')])
        expect(spans).toEqual(['passing 60', `${status} ${seconds}`, 'passing 5']);
      expect(cluster.read().figures.incidents).toBe(status === 'critical' ? 1 : 0);
    }
  },
);

test('a restart of the agent does not interrupt the down time of a failing instance', () => {
  const cluster = shop();
  cluster.set('web-1', 'a', 'critical');
  cluster.pass(20);
  cluster.shutDown('web-1');
  cluster.pass(10);
  cluster.alive('web-1');
  cluster.register('web-1', 'a', 'critical');
  cluster.pass(5);
  expect(cluster.read().figures).toMatchObject({ unknownMs: 0, incidents: 1 });
});
