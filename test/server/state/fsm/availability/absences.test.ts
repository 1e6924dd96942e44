/** What `test/sim/long/absences/` does not draw. */
import { expect, test } from 'vitest';
import { nodeMaintenance } from '../../../../../proto/schema/constants.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { checkOf, identityOf } from '../../../fsm-harness.ts';
import { AvailabilityHarness } from './harness.ts';

function stopServers(cluster: AvailabilityHarness, seconds: number): void {
  cluster.wallMs += seconds * 1_000;
  cluster.elect(cluster.wallMs - seconds * 1_000);
}

const skip = { kind: 'events.skip', to: 1_000, reason: 'restored' } as const;

test.each<[string, (cluster: AvailabilityHarness) => void, string[], level?: number]>([
  ['the servers are stopped', (cluster) => stopServers(cluster, 25), ['critical 57']],
  [
    'the servers are stopped before the upgrade is finalized',
    (cluster) => stopServers(cluster, 25),
    ['critical 20', 'unknown 25', 'critical 12'],
    commandLevels.previous,
  ],
  [
    'the only server is paused',
    (cluster) => {
      cluster.pass(25);
      cluster.apply({ kind: 'availability.gap', ageMs: 25_000 });
    },
    ['critical 57'],
  ],
  [
    'the clock is set ahead just before the servers are stopped',
    (cluster) => {
      cluster.wallMs += 3_600_000;
      cluster.apply({ kind: 'clock.step', stepMs: 3_600_000 });
      stopServers(cluster, 25);
    },
    ['critical 20', 'unknown 3600', 'critical 37'],
  ],
  [
    'the servers find after their start that they have lost events',
    (cluster) => {
      stopServers(cluster, 25);
      cluster.apply(skip);
    },
    ['critical 20', 'unknown 25', 'critical 12'],
  ],
  [
    'the servers start from an older copy',
    (cluster) => {
      const lostWallMs = cluster.wallMs;
      cluster.wallMs += 25_000;
      cluster.apply(skip);
      cluster.elect(lostWallMs);
    },
    ['critical 20', 'unknown 25', 'critical 12'],
  ],
])('the down time of a service when %s', (_, act, expected, level) => {
  const cluster = new AvailabilityHarness(level);
  cluster.register('web-1', 'a', 'critical');
  cluster.pass(20);
  act(cluster);
  cluster.pass(12);
  expect(cluster.spans()).toEqual(expected);
});

test.each([
  [commandLevels.supported, 'host_crashed', ['passing 20', 'critical 3720', 'passing 10']],
  [
    commandLevels.supported,
    'unreachable',
    ['passing 20', 'unknown 3600', 'passing 60', 'critical 60', 'passing 10'],
  ],
  [
    commandLevels.previous,
    'host_crashed',
    ['passing 20', 'unknown 3600', 'passing 60', 'critical 60', 'passing 10'],
  ],
])(
  'at level %i, the down time of a host that returns after the servers, and says %s',
  (level, Absence, expected) => {
    const cluster = new AvailabilityHarness(level);
    cluster.register('web-1', 'a', 'passing');
    cluster.pass(20);
    const earliestWallMs = cluster.wallMs - 10_000;
    stopServers(cluster, 3_600);
    cluster.pass(60);
    const estimate = { earliestWallMs, latestWallMs: cluster.wallMs };
    cluster.apply({ kind: 'node.failed', node: 'web-1', life: 1, evidence: null, estimate });
    cluster.pass(60);
    const evidence = { Absence, AbsentMs: 3_720_000 };
    cluster.apply({ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 1, evidence });
    cluster.pass(10);
    expect([cluster.spans(), cluster.spans('web-1', 'node')]).toEqual([expected, expected]);
  },
);

test.each([
  [commandLevels.supported, 660, ['passing 20', 'critical 660', 'unknown 3000', 'passing 10']],
  [commandLevels.previous, 3_660, ['passing 20', 'critical 3660', 'passing 10']],
])('at level %i, a host that returns before the servers was down for %i s', (level, downS, expected) => {
  const cluster = new AvailabilityHarness(level);
  cluster.register('web-1', 'a', 'passing');
  cluster.pass(20);
  cluster.fail('web-1');
  cluster.pass(60);
  stopServers(cluster, 3_600);
  cluster.apply({
    ...{ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 1 },
    evidence: { Absence: 'host_crashed', AbsentMs: 660_000 },
    observedWallMs: cluster.wallMs - 3_000_000,
  });
  cluster.pass(10);
  expect([cluster.spans(), cluster.spans('web-1', 'node')]).toEqual([expected, expected]);
  const lengthsS = cluster.list().map(({ sinceWallMs, ended }) => (ended!.atWallMs - sinceWallMs) / 1_000);
  expect(lengthsS).toEqual([downS, downS]);
  expect(cluster.lasting()).toHaveLength(2);
});

const late = (check: string, status: 'critical' | 'warning' | 'passing', agoS: number) =>
  ({ kind: 'check.status', check, status, output: '', cause: 'check', ageMs: agoS * 1_000 }) as const;

test.each<[string, (cluster: AvailabilityHarness) => void, agoS: number]>([
  [
    'the last instance fails, and later a check of its host',
    (cluster) => cluster.send('web-2', late('b', 'critical', 50), late('disk', 'critical', 20)),
    50,
  ],
  [
    'the last instance has a warning first',
    (cluster) => cluster.send('web-2', late('b', 'warning', 50), late('b', 'critical', 20)),
    20,
  ],
  [
    'the healthy instance is deregistered',
    (cluster) =>
      cluster.send('web-2', late('disk', 'warning', 50), {
        kind: 'service.remove',
        service: 'b',
        ageMs: 20_000,
      }),
    20,
  ],
  [
    'the healthy instance goes into maintenance',
    (cluster) =>
      cluster.send('web-2', {
        kind: 'check.put',
        check: checkOf(nodeMaintenance, { status: 'critical' }),
        ageMs: 20_000,
      }),
    20,
  ],
  [
    'the last host fails',
    (cluster) =>
      cluster.apply({
        kind: 'node.failed',
        node: 'web-2',
        life: 1,
        evidence: null,
        observedWallMs: cluster.wallMs - 20_000,
      }),
    20,
  ],
  [
    'the last host is shut down, and then missing',
    (cluster) => {
      cluster.set('web-1', 'a', 'passing');
      cluster.deregister('web-1', 'a');
      cluster.pass(5);
      cluster.shutDown('web-2');
      cluster.wait(600);
    },
    600,
  ],
])('the problem of a service has the time of its cause when %s', (_, act, agoS) => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-2', 'b', 'passing');
  cluster.addCheck('web-2', 'disk');
  cluster.register('web-1', 'a', 'critical');
  cluster.pass(3_600);
  stopServers(cluster, 60);
  act(cluster);
  expect(cluster.open('service').map(({ sinceWallMs }) => (cluster.wallMs - sinceWallMs) / 1_000)).toEqual([
    agoS,
  ]);
});
