/** A target at the address of a gossip member depends on that member. */
import { expect, test } from 'vitest';
import { AvailabilityHarness } from '../../../state/fsm/availability/harness.ts';
import { Fleet, type HostOptions } from '../../fleet.ts';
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

test('the maintenance of a member holds the target at its address back for 24 hours, which count as down', () => {
  const run = started();
  run.fleet.setMaintenance('db', true);
  run.fleet.setTarget('ping', 'critical');
  run.seconds(86_300);
  expect(titles(run)).toEqual([]);
  run.seconds(200);
  expect(titles(run)).toEqual([down]);

  // The uptime of `blog`, which is behind the target, must not read the member either.
  const harness = new AvailabilityHarness();
  const fleet = new Fleet(harness);
  harness.define({ targets: [targetOf()] });
  fleet.addHost('db', { address });
  fleet.addTarget('blog', [], { depends_on: [{ node: 'ping' }] });
  fleet.setMaintenance('db', true);
  for (const name of ['ping', 'blog']) fleet.setTarget(name, 'critical');
  harness.pass(60);
  expect(harness.spans('ping', 'node').at(-1)).toBe('critical 60');
  expect(harness.fsm.state.failingDependents.get('blog')!.nodes).not.toContain('db');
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
