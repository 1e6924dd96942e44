/** A target at the address of a gossip member depends on that member. */
import { describe, expect, test } from 'vitest';
import { fullAccess } from '../../../../../proto/acl/access.ts';
import { hostsOf, nodeStatus } from '../../../../../server/api/lists/hosts.ts';
import { statusNow } from '../../../../../server/state/fsm/availability/track.ts';
import type { HostOptions } from '../../fleet.ts';
import { Scenario } from '../../scenario.ts';

const address = '192.0.2.7';
const down = 'ops ping has a problem';
const failed = 'ops db has failed';
const website = [{ http: `http://${address}/` }];

/** The first check has the id `port`. */
const targetOf = (checks: object[] = [{ icmp: address }], keys: object = {}) => ({
  name: 'ping',
  checks: checks.map((check, at) => ({ id: at === 0 ? 'port' : `c${at}`, interval: '1m', ...check })),
  ...keys,
});

/** The host `db` joins after the target was stored. */
function started(target = targetOf(), host: HostOptions = {}, run = new Scenario()) {
  run.fsm.define({ targets: [target] });
  run.fleet.setTarget('ping', 'passing');
  run.seconds(10);
  run.fleet.addHost('db', { address, ...host });
  run.seconds(10);
  return run;
}

const titles = (run: Scenario) => run.titles().sort();

/** The target notices the power cut before gossip does. */
function cutPower(run: Scenario): string[] {
  run.fleet.setTarget('ping', 'critical');
  run.seconds(8);
  run.fleet.fail('db');
  run.seconds(50);
  return titles(run);
}

test.each([
  [targetOf(), {}],
  [targetOf([{ tcp: `${address}:22` }, { icmp: address }]), {}],
  [targetOf([{ http: `http://${address}/` }, { tls: address }, { icmp: address }]), {}],
  [targetOf([{ http: 'http://[2001:db8:1:2:3:4:5:6]/' }]), { address: '2001:db8:1:2:3:4:5:6' }],
  [targetOf([{ tcp: '[2001:DB8:0::7]:22' }]), { address: '2001:db8::7' }],
])('the member is notified in place of %j', (target, host) => {
  expect(cutPower(started(target, host))).toEqual([failed]);
});

test.each([
  [targetOf([{ icmp: address }, { http: 'http://db/' }]), {}],
  [targetOf([{ http: `http://${address}/`, proxy: 'http://proxy/' }]), {}],
  [targetOf([{ icmp: address }, { icmp: '192.0.2.8' }]), {}],
  [targetOf([{ icmp: 'db' }], { address }), {}],
  [targetOf(undefined, { depends_on: [] }), {}],
  [targetOf([{ icmp: address, depends_on: [{ node: 'web' }] }]), {}],
  [targetOf(), { site: '' }],
])('%j does not depend on the host with %j', (target, host) => {
  expect(cutPower(started(target, host))).toEqual([failed, expect.stringMatching(/^ops ping /)]);
});

test('a member that depends on the target is still held back by it', () => {
  expect(cutPower(started(targetOf(), { meta: { depends_on: 'ping' } }))).toEqual([down]);
});

test('the target is notified once a second member has the address', () => {
  const run = started();
  cutPower(run);
  run.fleet.addHost('db-2', { address });
  run.seconds(40);
  expect(titles(run)).toEqual([down]);
});

test('the receiver of a target that is stored during the failure is told about the member', () => {
  const run = new Scenario(
    { receiver: 'ops', match: { node: 'db' } },
    { receiver: 'boss', match: { node: 'ping' } },
  );
  run.fleet.addHost('db', { address });
  run.fleet.fail('db');
  run.seconds(60);
  run.fsm.define({ targets: [targetOf()] });
  run.fleet.setTarget('ping', 'critical');
  run.seconds(90);
  expect(titles(run)).toEqual(['boss db has failed', failed]);
});

test.each(['fail', 'shutDown'] as const)('nothing is sent if the member is in maintenance: %s', (how) => {
  const run = started(targetOf(website));
  run.fleet.setMaintenance('db', true);
  run.fleet[how]('db');
  run.fleet.setTarget('ping', 'critical');
  run.seconds(3_600);
  expect(titles(run)).toEqual([]);
});

/** The status of the target in its row, and the health that its history has from each change on. */
function shown(run: Scenario): string {
  const { state } = run.fsm.fsm;
  const [host] = hostsOf(state, { node: 'ping', service: '', kind: '' }, fullAccess);
  const { recent } = state.tracks.node.present.get('ping')!;
  const history = recent.map((row) => statusNow({ past: null, recent: [row], missed: null }));
  const changes = history.filter((each, at) => each !== history[at - 1]);
  return `${nodeStatus(host!)}: ${changes.slice(changes.indexOf('up') + 1).join(', ')}`;
}

const atLocalhost = targetOf([{ http: 'http://localhost:3000/' }]);

function withAgents(target: ReturnType<typeof targetOf>, agents = ['db']) {
  const run = started(target);
  run.fleet.addHost('other');
  run.write({ kind: 'targets.assign', moves: [['ping', agents]] });
  return run;
}

describe.each([
  ['at its address', targetOf(website)],
  ['at its localhost', atLocalhost],
  ['with depends_on', targetOf([{ http: 'http://blog/' }], { depends_on: [{ node: 'db' }] })],
])('during the maintenance of a host, a target %s', (_, target) => {
  const set = (run: Scenario, status: 'critical' | 'passing', seconds: number) => {
    run.fleet.setTarget('ping', status);
    run.seconds(seconds);
  };

  test('counts as in maintenance until it has noticed the recovery', () => {
    const run = withAgents(target);
    run.fleet.setMaintenance('db', true);
    set(run, 'critical', 300);
    expect(shown(run)).toBe('maintenance: maintenance');
    run.fleet.setMaintenance('db', false);
    run.seconds(20);
    set(run, 'passing', 300);
    expect([shown(run), titles(run)]).toEqual(['passing: maintenance, up', []]);
  });

  test('is down once it is told, after 24 hours', () => {
    const run = withAgents(target);
    run.fleet.setMaintenance('db', true);
    set(run, 'critical', 86_300);
    expect([shown(run), titles(run)]).toEqual(['maintenance: maintenance', []]);
    run.seconds(200);
    expect([shown(run), titles(run).length]).toEqual(['critical: maintenance, down', 1]);
  });

  test('is down if it goes on failing afterwards', () => {
    const run = withAgents(target);
    run.fleet.setMaintenance('db', true);
    set(run, 'critical', 300);
    run.fleet.setMaintenance('db', false);
    run.seconds(300);
    expect(titles(run)).toHaveLength(1);
    set(run, 'passing', 10);
    expect(shown(run)).toBe('passing: maintenance, down, up');
  });

  test.each([2, 3_600])('stays down if it has failed %i s before', (seconds) => {
    const run = withAgents(target);
    set(run, 'critical', seconds);
    run.fleet.setMaintenance('db', true);
    run.seconds(5);
    run.fleet.setMaintenance('other', true);
    run.check('disk', { status: 'warning' }, 'db');
    run.seconds(300);
    expect(shown(run)).toBe('critical: down');
  });
});

test.each([
  [atLocalhost, ['db', 'other']],
  [targetOf([{ http: 'http://localhost/' }, { http: 'http://blog/' }]), ['db']],
  [{ ...atLocalhost, depends_on: [] }, ['db']],
])('the maintenance of one agent does not hold back %j with the agents %j', (target, agents) => {
  const run = withAgents(target, agents);
  run.fleet.setMaintenance('db', true);
  run.fleet.setTarget('ping', 'critical');
  run.seconds(100);
  expect([shown(run), titles(run).length]).toEqual(['critical: down', 1]);
});

function shutDown(run: Scenario, seconds: number, targets = ['ping']): string[] {
  run.fleet.shutDown('db');
  for (const name of targets) run.fleet.setTarget(name, 'critical');
  run.seconds(seconds);
  return titles(run);
}

test('the ping of a member that reboots tells nobody, unless it goes on failing', () => {
  const run = started();
  for (const [status, told] of [
    ['passing', []],
    ['critical', [down]],
  ] as const) {
    expect(shutDown(run, 590)).toEqual([]);
    run.fleet.start('db');
    run.seconds(10);
    run.fleet.setTarget('ping', status);
    run.seconds(100);
    expect(titles(run)).toEqual(told);
  }
});

test('the receiver of a ping is told of the member when that is missing', () => {
  const routes = [
    { receiver: 'ops', match: { node: 'db' } },
    { receiver: 'boss', match: { node: 'ping' } },
  ];
  const run = started(targetOf(), {}, new Scenario(...routes));
  expect(shutDown(run, 590)).toEqual([]);
  run.seconds(100);
  expect(titles(run)).toEqual(['boss db is missing', 'ops db is missing']);
});

test('a shutdown holds back neither a website, nor the ping of a host that is not expected back', () => {
  expect(shutDown(started(targetOf(website)), 60)).toEqual([down]);
  expect(shutDown(started(targetOf(), { missingAfterMs: null }), 60)).toEqual([down]);
});

test.each([
  [false, ['ops blog has a problem']],
  [true, []],
])('what depends on the ping of a member that is shut down, in maintenance: %s', (isPlanned, told) => {
  const run = started();
  run.fleet.addTarget('blog', [], { depends_on: [{ node: 'ping' }] });
  if (isPlanned) run.fleet.setMaintenance('db', true);
  expect(shutDown(run, 60, ['ping', 'blog'])).toEqual(told);
});
