import { expect, test } from 'vitest';
import { blockerOf, isAlone, turnOf } from '../../../../../server/state/fsm/catalog/turns.ts';
import { silence } from '../../../notify/commands.ts';
import type { HostOptions } from '../../../notify/fleet.ts';
import { Scenario } from '../../../notify/scenario.ts';

/** `w1`, `w2` and `w3` have the service `shop`. */
class Hosts extends Scenario {
  constructor(options: Record<string, HostOptions> = {}) {
    super();
    for (const node of ['w1', 'w2', 'w3']) this.add(node, 'shop', options[node]);
  }

  add(node: string, service: string, options?: HostOptions): void {
    this.fleet.addHost(node, options);
    this.fleet.addService(node, service);
    this.fleet.setCheck(node, 'port', 'passing', { service });
  }

  /** Asks for a turn, and returns `admitted` or what the host waits for. */
  ask(node: string, onePer = '', id = 1): string {
    const request = { node, id, durationMs: 600_000, onePer };
    this.write({ kind: 'maintenance.beginTurn', ...request });
    if (turnOf(this.fsm.fsm.state, node)?.id === id) return 'admitted';
    const blocker = blockerOf(this.fsm.fsm.state, request, this.fsm.wallMs)!;
    return `${blocker.node} ${blocker.reason}`;
  }

  endTurn(node: string): void {
    this.write({ kind: 'maintenance.endTurn', node, id: 1 });
  }

  makeServers(...nodes: string[]): void {
    const voters = nodes.map((node) => this.fsm.fsm.state.catalog.node(node)!.id);
    const addresses = Object.fromEntries(voters.map((id) => [id, '192.0.2.1:8300']));
    this.fsm.commitMembership({ voters, learners: [], outgoing: null, addresses });
  }

  plan(...nodes: string[]): void {
    const plans = nodes.map((node) => ({
      node,
      reason: 'patch day',
      by: 'ann',
      untilWallMs: this.fsm.wallMs + 60_000,
    }));
    this.write({ kind: 'maintenance.setPlanned', nodes: plans });
  }
}

test('the hosts of a service take turns, and a host of another service does not wait', () => {
  const run = new Hosts();
  run.add('db1', 'db');
  expect(['w2', 'w1', 'w2', 'db1'].map((node) => run.ask(node))).toEqual([
    'admitted',
    'w2 has its turn',
    'admitted',
    'admitted',
  ]);
  expect(run.ask('w2', '', 2)).toBe('w2 has its turn');
  run.endTurn('w2');
  expect(run.ask('w1')).toBe('admitted');
  const alone = (node: string) =>
    isAlone(run.fsm.fsm.state, { node, id: 1, durationMs: 1, onePer: '' }, run.fsm.wallMs);
  expect([alone('w1'), alone('db1')]).toEqual([false, true]);
});

test.each<[string, (run: Hosts) => void, string]>([
  ['has failed', (run) => run.fleet.fail('w2'), 'w2 is down'],
  ['was shut down', (run) => run.fleet.shutDown('w2'), 'w2 is down'],
  ['is in maintenance', (run) => run.fleet.setMaintenance('w2', true), 'w2 is in maintenance'],
  ['is in planned maintenance', (run) => run.plan('w2'), 'w2 is in maintenance'],
  ['shares its planned maintenance', (run) => run.plan('w1', 'w2', 'w3'), 'admitted'],
  [
    'has a critical check outside of DNS',
    (run) => run.fleet.setCheck('w2', 'disk', 'critical', { affects_discovery: false }),
    'w2 has a critical check',
  ],
  [
    'has no result yet',
    (run) => run.fleet.setCheck('w2', 'disk', 'pending'),
    'w2 has a check without a result',
  ],
  ['has a warning', (run) => run.fleet.setCheck('w2', 'disk', 'warning'), 'admitted'],
])('a host asks while another one %s', (_, happen, answer) => {
  const run = new Hosts();
  happen(run);
  expect(run.ask('w1')).toBe(answer);
});

const onlyNotifies = { affects_discovery: false };
const failedUpgrade = { ...onlyNotifies, labels: { blocks_turns: 'always' } };

test.each([
  ['only notifies', onlyNotifies, 'admitted'],
  ['affects discovery', {}, 'w2 has a critical check'],
  ['reports a failed upgrade', failedUpgrade, 'w2 has a critical check'],
])('a host asks while another one has a silenced check that %s', (_, keys, answer) => {
  const run = new Hosts();
  run.fleet.setCheck('w2', 'job', 'critical', keys);
  run.write(silence('old', { node: 'w2' }));
  expect(run.ask('w1')).toBe(answer);
});

test('a failure that only notifies does not block a host that has it too', () => {
  const run = new Hosts();
  for (const node of ['w1', 'w2']) {
    run.fleet.setCheck(node, 'backup', 'critical', onlyNotifies);
    run.seconds(1);
  }
  expect([run.ask('w3'), run.ask('w1')]).toEqual(['w1 has a critical check', 'admitted']);
});

test('a host with a failed upgrade still waits for one in maintenance', () => {
  const run = new Hosts();
  run.fleet.setCheck('w1', 'patching', 'critical', failedUpgrade);
  run.fleet.setMaintenance('w2', true);
  expect(run.ask('w1')).toBe('w2 is in maintenance');
});

test('the check for a failed upgrade blocks until it has a result', () => {
  const run = new Hosts();
  run.fleet.setCheck('w2', 'patching', 'pending', failedUpgrade);
  expect(run.ask('w1')).toBe('w2 has a check without a result');
});

test.each([
  ['different failures', ['backup', onlyNotifies], ['report', onlyNotifies], 'w2'],
  ['a failed upgrade and a newer failure', ['patching', failedUpgrade], ['report', onlyNotifies], 'w1'],
  ['a failed upgrade and a broken service', ['patching', failedUpgrade], ['log', { service: 'logs' }], 'w1'],
  ['a failed upgrade and a host out of DNS', ['patching', failedUpgrade], ['disk', {}], 'w1'],
  ['failed upgrades', ['patching', failedUpgrade], ['patching', failedUpgrade], 'w2'],
  ['the same broken service', ['log', { service: 'logs' }], ['log', { service: 'logs' }], 'w2'],
  ['a broken service and a newer failure', ['log', { service: 'logs' }], ['report', onlyNotifies], 'w1'],
] as const)('of two hosts with %s, one goes first', (_, older, newer, first) => {
  const run = new Hosts();
  for (const [node, [id, keys]] of [
    ['w1', older],
    ['w2', newer],
  ] as const) {
    run.fleet.addService(node, 'logs');
    run.fleet.setCheck(node, id, 'critical', keys);
    run.seconds(1);
  }
  const second = first === 'w1' ? 'w2' : 'w1';
  expect([run.ask(second), run.ask(first)]).toEqual([`${first} has a critical check`, 'admitted']);
});

test('hosts without a service take turns among themselves, also around a reboot', () => {
  const run = new Hosts();
  run.fleet.shutDown('web');
  run.write({ kind: 'node.retire', node: 'web', isLeaving: false });
  for (const node of ['n1', 'n2']) run.fleet.addHost(node);
  run.fleet.addHost('r1', { site: 'lyon' });
  expect(['n1', 'n2', 'w1', 'r1'].map((node) => run.ask(node))).toEqual([
    'admitted',
    'n1 has its turn',
    'admitted',
    'admitted',
  ]);
  run.endTurn('n1');
  run.fleet.shutDown('n1');
  expect(run.ask('n2')).toBe('n1 is down');
  run.fleet.setCheck('n2', 'patching', 'passing', failedUpgrade);
  run.fleet.start('n1');
  expect(run.ask('n2')).toBe('n1 has a check without a result');
  run.fleet.setCheck('n1', 'patching', 'passing', failedUpgrade);
  expect(run.ask('n2')).toBe('admitted');
});

test('a host that does not return blocks the others after its turn has run out, until it is retired', () => {
  const run = new Hosts();
  run.ask('w2');
  run.fleet.shutDown('w2');
  expect(run.ask('w1')).toBe('w2 has its turn');
  run.seconds(601);
  run.write({ kind: 'maintenance.expire' });
  expect(run.ask('w1')).toBe('w2 is down');
  run.write({ kind: 'node.retire', node: 'w2', isLeaving: false });
  expect(run.ask('w1')).toBe('admitted');
});

test('a host that has just returned keeps its groups until it has registered its services', () => {
  const run = new Hosts();
  run.ask('w2');
  run.fleet.shutDown('w1');
  run.fleet.start('w1');
  expect(run.ask('w1')).toBe('w2 has its turn');
  run.endTurn('w2');
  expect(run.ask('w3')).toBe('w1 is down');
  // The host no longer has the service.
  run.seconds(31);
  expect(run.ask('w3')).toBe('admitted');
});

test('retiring a host after a power cut ends its turn', () => {
  const run = new Hosts();
  run.ask('w2');
  run.fleet.fail('w2');
  run.write({ kind: 'node.retire', node: 'w2', isLeaving: false });
  expect(run.ask('w1')).toBe('admitted');
});

test('a turn lasts through the reboot of a host that nobody expects back', () => {
  const run = new Hosts({ w2: { missingAfterMs: null } });
  run.ask('w2');
  run.fleet.shutDown('w2');
  expect(run.ask('w1')).toBe('w2 has its turn');
});

test('a host that sleeps, or whose site is closed, blocks nobody', () => {
  const run = new Hosts({ w2: { site: '', sleeps: true }, w3: { site: 'lyon' } });
  run.fleet.fail('w2');
  run.fleet.shutDown('w3');
  expect(run.ask('w1')).toBe('w3 is down');
  run.write({
    kind: 'site.closed',
    site: 'lyon',
    reason: 'night',
    untilWallMs: run.fsm.wallMs + 60_000,
  });
  expect(run.ask('w1')).toBe('admitted');
});

test('broken hosts can be repaired one at a time, while a healthy host waits', () => {
  const run = new Hosts();
  for (const node of ['w1', 'w2']) run.fleet.setCheck(node, 'port', 'critical', { service: 'shop' });
  expect(['w3', 'w1', 'w2'].map((node) => run.ask(node))).toEqual([
    'w1 has a critical check',
    'admitted',
    'w1 has its turn',
  ]);
});

test('a key of node_meta is one more group, also for a host that does not name that key', () => {
  const run = new Hosts({ w1: { meta: { rack: 'a' } } });
  run.add('db1', 'db', { meta: { rack: 'a' } });
  run.add('mail1', 'mail', { meta: { rack: 'b' } });
  run.fleet.shutDown('db1');
  expect(run.ask('w1', 'rack')).toBe('db1 is down');
  run.add('db1', 'db', { meta: { rack: 'a' } });
  expect([run.ask('w1', 'rack'), run.ask('mail1', 'rack'), run.ask('db1')]).toEqual([
    'admitted',
    'admitted',
    'w1 has its turn',
  ]);
});

test('a server waits for a server that is down, even if its own services are out of DNS', () => {
  const run = new Hosts();
  for (const node of ['s1', 's2', 's3']) run.add(node, `app-${node}`, { missingAfterMs: null });
  run.makeServers('s1', 's2', 's3');
  run.fleet.setMaintenance('s1', true);
  run.fleet.shutDown('s3');
  expect([run.ask('s1'), run.ask('w1')]).toEqual(['s3 is down', 'admitted']);
});

test('the only server has its turn alone', () => {
  const run = new Hosts();
  run.add('s1', 'wiki');
  run.makeServers('s1');
  expect([run.ask('w1'), run.ask('s1')]).toEqual(['admitted', 'w1 has its turn']);
  run.endTurn('w1');
  expect([run.ask('s1'), run.ask('w1')]).toEqual(['admitted', 's1 has its turn']);
});

test('the metadata of a remote host counts only within its site', () => {
  const run = new Hosts();
  const meta = { role: 'db' };
  for (const [node, site] of [['db1'], ['r1', 'lisbon'], ['r2', 'lisbon'], ['r3', 'porto']])
    run.add(node!, node!, { meta, ...(site && { site }) });
  expect(['r1', 'r2', 'r3', 'db1'].map((node) => run.ask(node, 'role'))).toEqual([
    'admitted',
    'r1 has its turn',
    'admitted',
    'admitted',
  ]);
});
