/** A service whose hosts are shut down, as on a patch day. */
import { expect, test } from 'vitest';
import { silenceNodes } from '../../commands.ts';
import type { HostOptions } from '../../fleet.ts';
import { sites, Teams } from '../../teams.ts';

const down = ['ops: shop is down'];

function boot({ fleet }: Teams, host: string, services = ['shop'], fields = {}): void {
  for (const service of services) {
    fleet.addService(host, service, fields);
    fleet.setCheck(host, service, 'passing', { service });
  }
}

function started(
  hosts: Record<string, HostOptions> = { w1: {}, w2: {} },
  services = ['shop'],
  fields = {},
): Teams {
  const run = new Teams();
  for (const [host, options] of Object.entries(hosts)) {
    run.fleet.addHost(host, options);
    boot(run, host, services, fields);
  }
  run.seconds(100);
  return run;
}

function afterShutdown(run: Teams, seconds: number, hosts = ['w1', 'w2']): string[] {
  for (const host of hosts) run.shutDown(host);
  run.seconds(seconds);
  return run.firstLines();
}

test.each([{}, { minPassing: 2 }])(
  'a service with %j is told after a minute, and recovers with its instances',
  (fields) => {
    const run = started(undefined, undefined, fields);
    expect(afterShutdown(run, 55)).toEqual([]);
    expect(afterShutdown(run, 10, [])).toEqual(down);
    run.fleet.start('w1');
    expect(afterShutdown(run, 60, [])).toEqual([]);
    run.fleet.start('w2');
    for (const host of ['w1', 'w2']) boot(run, host, undefined, fields);
    expect(afterShutdown(run, 10, [])).toEqual(['ops: shop has recovered after 2 min']);
  },
);

test('a reboot of 40 s tells nobody', () => {
  const run = started();
  afterShutdown(run, 40);
  for (const host of ['w1', 'w2']) {
    run.fleet.start(host);
    boot(run, host);
  }
  expect(afterShutdown(run, 300, [])).toEqual([]);
});

test('hosts that return without the service end its problem', () => {
  const run = started();
  afterShutdown(run, 100);
  for (const host of ['w1', 'w2']) run.fleet.start(host);
  expect(afterShutdown(run, 60, [])).toEqual([expect.stringContaining('shop was removed')]);
});

test('the message about a missing host does not stand for the later shutdown of the last one', () => {
  const run = started();
  expect(afterShutdown(run, 700, ['w1'])).toEqual(['ops: w1 is missing']);
  expect(afterShutdown(run, 70, ['w2'])).toEqual(down);
});

test('twelve services are one message', () => {
  expect(afterShutdown(started(undefined, sites(12)), 90)).toEqual([
    expect.stringContaining('9 more are down'),
  ]);
});

test.each<[string, (run: Teams, host: string) => void]>([
  ['maintenance', (run, host) => run.fleet.setMaintenance(host, true)],
  ['a silence', (run, host) => run.write(silenceNodes(host))],
  [
    'planned maintenance',
    (run, node) =>
      run.write({
        kind: 'maintenance.setPlanned',
        nodes: [{ node, reason: 'patches', by: 'ann', untilWallMs: run.fsm.wallMs + 3_600_000 }],
      }),
  ],
])('%s holds the service back if it covers all hosts', (_, begin) => {
  const told = [['w1'], ['w1', 'w2']].map((hosts) => {
    const run = started();
    for (const host of hosts) begin(run, host);
    return afterShutdown(run, 300);
  });
  expect(told).toEqual([down, []]);
});

test('the closing hours of a site hold the service back', () => {
  const run = started({ w1: { site: 'lisbon' }, w2: { site: 'lisbon' } });
  run.write({
    kind: 'site.closed',
    site: 'lisbon',
    reason: 'closed',
    untilWallMs: run.fsm.wallMs + 3_600_000,
  });
  expect(afterShutdown(run, 300)).toEqual([]);
});

test.each<[string, HostOptions]>([
  ['is retired by its shutdown', { missingAfterMs: null }],
  ['may be off for two hours', { missingAfterMs: 7_200_000 }],
  ['sleeps', { site: '', sleeps: true }],
])('the other host counts as the only one if a host %s', (_, options) => {
  expect(afterShutdown(started({ w1: options, w2: {} }), 300)).toEqual([]);
});

test('the reboot of the only host tells nobody, even with two instances', () => {
  const run = started({ w1: {} });
  run.instance('second', 'passing', 'w1');
  expect(afterShutdown(run, 300, ['w1'])).toEqual([]);
});

test('a host that is often off need not be silenced with the others', () => {
  const run = started({ w1: {}, w2: {}, pc: { missingAfterMs: 7_200_000 } });
  run.write(silenceNodes('w1'), silenceNodes('w2'));
  expect(afterShutdown(run, 300, ['pc', 'w1', 'w2'])).toEqual([]);
});

test('the message about a missing host says since when it is off', () => {
  const run = started();
  const time = new Date(run.fsm.wallMs).toISOString().slice(11, 16);
  run.shutDown('w1');
  run.seconds(610);
  expect(run.messages()).toEqual([expect.stringContaining(`Since ${time} UTC (10 min)`)]);
});
