/**
 * What receivers are told when a site or a remote host fails, and with it a cron job, a target or another
 * site. `test/sim/remote/` tests with whole agents how the leader finds these failures.
 */
import { describe, expect, test } from 'vitest';
import { type Route, Scenario } from '../../../notify/scenario.ts';

const minutes = 60;

/** The site `lisbon` has two hosts, and the remote host `r1` has no site. */
function started(...routes: Route[]): Scenario {
  const run = new Scenario(...routes);
  for (const node of ['lisbon-1', 'lisbon-2']) run.fleet.addHost(node, { site: 'lisbon' });
  run.fleet.addHost('r1', { site: '' });
  run.seconds(2 * minutes);
  return run;
}

/** All notifications so far, as `kind node/check`. */
function told({ sent }: Scenario): string[] {
  return sent.map(({ kind, alerts }) =>
    [kind, ...alerts.map(({ node, check }) => (check === '' ? node : `${node}/${check}`))].join(' '),
  );
}

describe('a late cron job', () => {
  test('is notified while its remote host answers', () => {
    const run = started();
    run.fleet.addJob('backup', {}, 'r1');
    run.fleet.miss('backup');
    run.seconds(2 * minutes);
    expect(told(run)).toEqual(['firing backup/run']);
  });

  test('waits behind its failed host', () => {
    const run = started();
    run.fleet.addJob('backup', {}, 'r1');
    run.fleet.fail('r1');
    run.fleet.miss('backup');
    run.seconds(3 * minutes);
    expect(told(run)).toEqual(['firing r1']);
  });

  test('is notified after the return of its site', () => {
    const run = started();
    run.fleet.addJob('backup', {}, 'lisbon-1');
    run.fleet.failSite('lisbon');
    run.fleet.miss('backup');
    run.seconds(3 * minutes);
    expect(told(run)).toEqual(['firing lisbon']);
    run.fleet.recoverSite('lisbon');
    run.seconds(2 * minutes);
    expect(told(run)).toEqual(['firing lisbon', 'resolved lisbon', 'firing backup/run']);
  });

  test('waits behind the site in its metadata until it reports a failure', () => {
    const run = started();
    run.fleet.addJob('backup', { meta: { site: 'lisbon' } });
    run.fleet.failSite('lisbon');
    run.fleet.miss('backup');
    run.seconds(3 * minutes);
    expect(told(run)).toEqual(['firing lisbon']);
    run.fleet.report('backup', 'critical');
    run.seconds(1 * minutes);
    expect(told(run)).toEqual(['firing lisbon', 'firing backup/run']);
  });

  test('makes its receiver hear of the site', () => {
    const run = started({ receiver: 'ops', match: { node: 'backup' } });
    run.fleet.addJob('backup', {}, 'lisbon-1');
    run.fleet.failSite('lisbon');
    run.fleet.miss('backup');
    run.seconds(3 * minutes);
    expect(told(run)).toEqual(['firing lisbon']);
  });
});

describe('a target that depends on a site', () => {
  function withTarget() {
    const run = started();
    run.fleet.addTarget('vpn', ['web'], { depends_on: [{ node: 'lisbon' }] });
    const set = (status: 'passing' | 'critical', seconds: number) => {
      run.fleet.setTarget('vpn', status);
      run.seconds(seconds);
    };
    return { run, set };
  }

  test('is not notified for a short outage, but for a lasting failure', () => {
    const { run, set } = withTarget();
    set('critical', 35);
    set('passing', 80);
    expect(told(run)).toEqual([]);
    const problems = run.fsm.log.filter(({ Kind, Node }) => Kind.startsWith('problem.') && Node === 'vpn');
    expect(problems).toHaveLength(2);
    set('critical', 90);
    expect(told(run)).toEqual(['firing vpn/port']);
  });

  test('is notified if it keeps failing for less than the wait', () => {
    const { run, set } = withTarget();
    for (let count = 0; count < 3; count++) {
      expect(told(run)).toEqual([]);
      set('critical', 50);
      set('passing', 80);
    }
    expect(told(run)).toEqual(['firing vpn/port', 'resolved vpn/port']);
  });
});

test.each([
  [['shop'], 70],
  [['hub', 'shop'], 0],
])(
  'of the failed sites %j, only the root is notified, after %i s of waiting for its parent',
  (down, waitS) => {
    const run = new Scenario();
    run.fleet.addHost('r1', { site: 'hub' });
    run.fleet.addHost('r2', { site: 'shop', meta: { depends_on: 'hub' } });
    run.seconds(2 * minutes);
    for (const site of down) run.fleet.failSite(site);
    run.settle();
    let seconds = 0;
    for (; run.sent.length === 0 && seconds < 3 * minutes; seconds++) run.seconds(1);
    expect(seconds).toBe(waitS);
    run.seconds(3 * minutes);
    expect(told(run)).toEqual([`firing ${down[0]}`]);
  },
);

test('a site that fails for 20 s in every 4 minutes is flapping, and its hosts are never notified', () => {
  const run = started();
  for (let count = 0; count < 5; count++) {
    run.fleet.failSite('lisbon');
    run.seconds(20);
    run.fleet.recoverSite('lisbon');
    run.seconds(220);
  }
  expect(told(run).filter((line) => !/^\w+ lisbon$/.test(line))).toEqual([]);
  expect(told(run).at(-1)).toBe('flapping lisbon');
});

test('without routes, each severity of a remote host, a site and a service is sent within 20 minutes', () => {
  const run = new Scenario();
  const { fleet } = run;
  for (const node of ['dead', 'stopped', 'cache', 'queue', 'pair', 'spare'])
    fleet.addHost(node, { site: '' });
  for (const site of ['cut', 'dark']) fleet.addHost(`${site}-1`, { site });
  for (const node of ['pair', 'spare']) fleet.addService(node, 'pair', { minPassing: 2 });
  for (const name of ['cache', 'queue']) {
    fleet.addService(name, name);
    fleet.setCheck(name, name, 'passing', { service: name });
  }
  run.seconds(2 * minutes);
  fleet.setCheck('cache', 'cache', 'warning', { service: 'cache' });
  fleet.setCheck('queue', 'queue', 'critical', { service: 'queue' });
  fleet.fail('dead');
  fleet.failSite('cut');
  for (const node of ['stopped', 'dark-1', 'spare']) fleet.shutDown(node);
  run.seconds(20 * minutes);
  const alerts = run.sent.flatMap((queued) => queued.alerts);
  expect(
    new Set(alerts.map(({ node, check, service, status }) => `${node}/${check || service} ${status}`)),
  ).toEqual(
    new Set([
      'dead/ failed',
      'stopped/ missing',
      'spare/ missing',
      'cut/ failed',
      'dark/ failed',
      'cache/cache warning',
      'queue/queue critical',
      '/pair critical',
    ]),
  );
});
