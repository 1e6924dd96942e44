/** What `test/sim/long/absences/` does not draw. */
import { expect, test } from 'vitest';
import { nodeMaintenance } from '../../../../../proto/schema/constants.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { estimateOf } from '../../../../../server/state/fsm/estimates.ts';
import { checkOf, identityOf, serviceOf } from '../../../fsm-harness.ts';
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
  [commandLevels.supported, 660, ['passing 20', 'critical 660', 'passing 3010']],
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

/** Returns the start and the end of each down time of `shop`, and of each of its problems, in seconds. */
function timesOf(cluster: AvailabilityHarness, startWallMs: number) {
  const secondsOf = (...timesWallMs: Array<number | null | undefined>) =>
    timesWallMs
      .map((wallMs) => wallMs && (wallMs - startWallMs) / 1_000)
      .join(' ')
      .trim();
  const { incidents } = cluster.report({ names: ['shop'], withIncidents: true }).rows[0]!;
  return {
    report: incidents.map(({ fromWallMs, untilWallMs }) => secondsOf(fromWallMs, untilWallMs)),
    problems: cluster
      .list('service')
      .map(({ sinceWallMs, ended }) => secondsOf(sinceWallMs, ended?.atWallMs)),
  };
}

test('each down time within an absence ends with its recovery, also after the history was packed', () => {
  const cluster = new AvailabilityHarness();
  const { wallMs } = cluster;
  cluster.register('web-1', 'a', 'passing');
  cluster.pass(20);
  stopServers(cluster, 600);
  const agesS = Array.from({ length: 10 }, (_, at) => 590 - 50 * at);
  cluster.send('web-1', ...agesS.flatMap((s) => [late('a', 'critical', s), late('a', 'passing', s - 10)]));
  const expected = agesS.map((agoS) => `${620 - agoS} ${630 - agoS}`);
  expect(timesOf(cluster, wallMs).report).toEqual(expected);
  cluster.pass(3_600);
  cluster.set('web-1', 'a', 'critical');
  cluster.pass(1);
  expect(timesOf(cluster, wallMs).report).toEqual([...expected, '4220']);
  expect(cluster.spans().filter((span) => span.startsWith('unknown'))).toEqual(['unknown 10']);
});

// The servers are down from 100 s to 130 s. The check changes at 110 s, and the agent ends at 120 s.
// It registers its instance a second after its return.
test.each<[string, 'left' | 'failed', string, awayS: number, 'critical' | 'passing', string[], string[]]>([
  ['a restart', 'left', 'agent_restarted', 30, 'passing', ['0 110'], ['0 110']],
  ['a slow restart', 'left', 'agent_restarted', 55, 'passing', ['0 110'], ['0 110']],
  ['a reboot', 'left', 'host_rebooted', 90, 'passing', ['0 110', '120 211'], ['0 110']],
  ['a crash', 'failed', 'agent_killed', 30, 'passing', ['0 110'], ['0 150']],
  ['a restart', 'left', 'agent_restarted', 30, 'critical', ['110'], ['110']],
  ['a crash', 'failed', 'agent_killed', 30, 'critical', ['110'], ['120']],
])('a result from before %s (%s, %s, %i s) counts from its time: %s', (...row) => {
  const [, state, Absence, awayS, status, report, problems] = row;
  const cluster = new AvailabilityHarness();
  const { wallMs } = cluster;
  cluster.register('web-1', 'a', status === 'passing' ? 'critical' : 'passing');
  cluster.wait(100);
  stopServers(cluster, 30);
  const exit = { node: 'web-1', life: 1, observedWallMs: wallMs + 120_000 };
  cluster.apply(
    state === 'left'
      ? { kind: 'node.left', ...exit, cause: 'leave' }
      : { kind: 'node.failed', ...exit, evidence: null },
  );
  cluster.wait(awayS - 10);
  const evidence = { Absence, AbsentMs: awayS * 1_000 };
  cluster.apply({ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 1, evidence });
  cluster.loadOwnSnapshot();
  cluster.send('web-1', { ...late('a', status, awayS + 10), service: { id: 'a', name: 'shop' } });
  cluster.wait(1);
  cluster.apply({
    ...{ kind: 'sync', identity: identityOf('web-1'), journalId: 'j', revision: 3 },
    services: [serviceOf('a', { name: 'shop' })],
    checks: [checkOf('a', { name: 'http', serviceId: 'a', status })],
  });
  cluster.wait(10);
  expect(timesOf(cluster, wallMs)).toEqual({ report, problems });
});

test.each<[string, (cluster: AvailabilityHarness) => void, Parameters<typeof late>, string[]]>([
  [
    'another check still fails',
    (cluster) => {
      cluster.set('web-1', 'a', 'critical');
      cluster.addCheck('web-1', 'disk', { status: 'critical' });
    },
    ['a', 'passing', 40],
    ['critical 150'],
  ],
  [
    'the check only notifies',
    (cluster) => cluster.addCheck('web-1', 'disk', { definition: { AffectsDiscovery: false } }),
    ['disk', 'critical', 40],
    ['passing 120', 'unknown 30', 'passing 0'],
  ],
])('a result from before a restart changes nothing if %s', (_, prepare, result, expected) => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing');
  prepare(cluster);
  cluster.pass(120);
  cluster.fail('web-1');
  cluster.pass(30);
  const evidence = { Absence: 'agent_killed', AbsentMs: 30_000 };
  cluster.apply({ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 1, evidence });
  cluster.send('web-1', late(...result));
  expect(cluster.spans()).toEqual(expected);
});

test('a service that went down unseen has a problem since the last of its hosts really went down', () => {
  const cluster = new AvailabilityHarness();
  const { wallMs } = cluster;
  const hosts = ['web-1', 'web-2'];
  for (const node of hosts) cluster.register(node, 'a', 'passing');
  cluster.pass(100);
  stopServers(cluster, 100);
  cluster.pass(60);
  const estimate = { earliestWallMs: wallMs + 70_000, latestWallMs: cluster.wallMs };
  for (const node of hosts) cluster.apply({ kind: 'node.failed', node, life: 1, evidence: null, estimate });
  cluster.pass(40);
  const times = hosts.map((node, at) => {
    const evidence = { Absence: 'host_crashed', AbsentMs: [150_000, 200_000][at]! };
    cluster.apply({ kind: 'node.alive', identity: identityOf(node), incarnation: 1, evidence });
    cluster.pass(at);
    return timesOf(cluster, wallMs).problems;
  });
  expect(times).toEqual([['260 300'], ['150 300']]);
  expect(timesOf(cluster, wallMs).report).toEqual(['150 300']);
  const { state } = cluster.fsm;
  expect(cluster.list().map((each) => estimateOf(state, each, each.sinceWallMs) !== undefined)).toEqual([
    true,
    true,
    true,
  ]);
  expect(cluster.log.findLast(({ Kind }) => Kind === 'node.recovered')!.Output).toMatch(
    /^Gone for about 3 min/,
  );
});

test('a service that is repaired in maintenance recovers when that ends, also after a reboot', () => {
  const cluster = new AvailabilityHarness();
  const { wallMs } = cluster;
  cluster.register('web-1', 'a', 'critical');
  cluster.wait(100);
  cluster.addCheck('web-1', nodeMaintenance, { status: 'critical' });
  cluster.wait(10);
  cluster.set('web-1', 'a', 'passing');
  cluster.wait(10);
  const absence = { kind: 'node.absence', node: 'web-1', nodeId: 'id-web-1', state: 'failed' } as const;
  cluster.apply({
    ...absence,
    goneWallMs: wallMs + 112_000,
    returnedWallMs: wallMs + 118_000,
    evidence: null,
  });
  cluster.wait(10);
  cluster.send('web-1', { kind: 'check.remove', check: nodeMaintenance });
  expect(timesOf(cluster, wallMs).problems).toEqual(['0 130']);
});

/** Shuts `web-1` down at 120 s, and lets it return 30 s later. */
function restartAgent(cluster: AvailabilityHarness): void {
  cluster.wait(120);
  cluster.shutDown('web-1');
  cluster.wait(30);
  const evidence = { Absence: 'agent_restarted', AbsentMs: 30_000 };
  cluster.apply({ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 1, evidence });
}

const lateOfShop = (...result: Parameters<typeof late>) => ({
  ...late(...result),
  service: { id: 'a', name: 'shop' },
});

test.each([
  ['passing', 'warning', false, ['passing 120', 'unknown 30']],
  ['critical', 'passing', false, ['critical 110', 'passing 10', 'unknown 30']],
  ['critical', 'passing', true, ['critical 150']],
] as const)(
  'a late change from %s to %s beside a failing check that the shutdown has removed (affects discovery: %s)',
  (before, after, AffectsDiscovery, expected) => {
    const cluster = new AvailabilityHarness();
    cluster.register('web-1', 'a', before);
    cluster.addCheck('web-1', 'disk', { status: 'critical', definition: { AffectsDiscovery } });
    restartAgent(cluster);
    cluster.loadOwnSnapshot();
    cluster.send('web-1', lateOfShop('a', after, 40));
    expect(cluster.spans().filter((span) => !span.endsWith(' 0'))).toEqual(expected);
  },
);

test('a failure is no down time if it follows a maintenance mode that is reported late too', () => {
  const cluster = new AvailabilityHarness();
  cluster.register('web-1', 'a', 'passing');
  restartAgent(cluster);
  const check = checkOf(nodeMaintenance, { status: 'critical' });
  cluster.send('web-1', { kind: 'check.put', check, ageMs: 90_000 }, lateOfShop('a', 'critical', 80));
  expect(cluster.spans().filter((span) => span.startsWith('critical'))).toEqual([]);
});

test('a service whose late failure was in maintenance has a problem only since the end of that', () => {
  const cluster = new AvailabilityHarness();
  const { wallMs } = cluster;
  cluster.register('web-1', 'a', 'passing');
  cluster.wait(10);
  cluster.addCheck('web-1', nodeMaintenance, { status: 'critical' });
  restartAgent(cluster);
  cluster.send('web-1', lateOfShop('a', 'critical', 40));
  cluster.addCheck('web-1', nodeMaintenance, { status: 'critical' });
  cluster.register('web-1', 'a', 'critical');
  cluster.wait(40);
  cluster.send('web-1', { kind: 'check.remove', check: nodeMaintenance });
  cluster.wait(10);
  expect(timesOf(cluster, wallMs)).toEqual({ report: ['200'], problems: ['200'] });
});

// The servers are down from 100 s to 700 s. The check recovers at 110 s, and the host loses power at 120 s.
test.each([
  [{ AbsentMs: 680_000 }, ['critical 110', 'passing 10', 'critical 680']],
  [{}, ['critical 800']],
])('a recovery does not hide the power cut after it, if the host reports %j', (length, expected) => {
  const cluster = new AvailabilityHarness();
  const { wallMs } = cluster;
  cluster.register('web-1', 'a', 'critical');
  cluster.pass(100);
  stopServers(cluster, 600);
  cluster.pass(60);
  const estimate = { earliestWallMs: wallMs + 70_000, latestWallMs: cluster.wallMs };
  cluster.apply({ kind: 'node.failed', node: 'web-1', life: 1, evidence: null, estimate });
  cluster.pass(40);
  const evidence = { Absence: 'host_crashed', ...length };
  cluster.apply({ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 1, evidence });
  cluster.send('web-1', late('a', 'passing', 690));
  expect(cluster.spans().filter((span) => !span.endsWith(' 0'))).toEqual(expected);
});
