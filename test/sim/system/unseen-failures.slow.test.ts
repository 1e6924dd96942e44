/** Hosts that go down while the servers are down too. The timeline must agree with what was done to them. */
import { expect, test } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { wallStartMs } from '../machine/clock.ts';
import { configOf, WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';
import { checkOf } from './planned-work.ts';

async function start(servers: number, agents: number) {
  const system = await WholeSystem.create({ seed: 'unseen', servers, agents, settings: { notify: null } });
  system.start();
  const { clock } = system;
  await clock.settleFor(40_000);
  const newest = (kind: string, node = '') =>
    system.referenceLog.events.findLast(({ Kind, Node }) => Kind === kind && Node === node)!;
  /** Returns a function that checks that the logged failure of the host has the present moment in its limits. */
  const end = (host: SystemHost, how: 'kill' | 'power') => {
    const endedWallMs = wallStartMs + clock.nowMs();
    host.end(how);
    return () => {
      const failed = newest('node.failed', host.name);
      const { Earliest = '', Latest = '' } = failed.Estimate ?? {};
      for (const wallMs of [endedWallMs, timeOf(failed)]) {
        expect(wallMs).toBeGreaterThanOrEqual(Date.parse(Earliest));
        expect(wallMs).toBeLessThanOrEqual(Date.parse(Latest));
      }
      return failed;
    };
  };
  /** Returns the down times of a host or service in the report. */
  const downTimes = async (name: string) => {
    const all = { kind: '', text: '', offset: 0, limit: null, sinceWallMs: 0, untilWallMs: null } as const;
    const query = { ...all, names: [name], dayStartsWallMs: [], withIncidents: true };
    const report = system.servers[0]!.api!.rpc.call('availability.report', query);
    await clock.settleFor(1_000);
    return (await report).rows[0]!.incidents;
  };
  return { system, clock, newest, end, downTimes };
}

function timeOf({ ObservedAt, Time }: HealthEvent): number {
  return Date.parse(ObservedAt || Time);
}

test.each([
  [1, 'kill'],
  [1, 'power'],
  [3, 'power'],
] as const)('of %i servers, a majority fails after its notes: %s', async (servers, how) => {
  const { system, clock, newest, end } = await start(servers, 0);
  const hosts = system.servers.slice(0, 2);
  for (const text of ['one', 'two', 'three']) {
    await clock.settleFor(1_000);
    void hosts[0]!.api!.rpc.call('note.add', { text, by: 'ann', node: '', service: '' });
  }
  await clock.settleFor(300);
  const failures = hosts.map((host) => end(host, how));
  await clock.settleFor(50_000);
  for (const host of hosts) host.start();
  await clock.settleFor(40_000);
  expect(newest('note.added').Output).toBe('three');
  for (const failure of failures)
    expect(timeOf(failure())).toBeGreaterThanOrEqual(timeOf(newest('note.added')));
});

test('an agent that is killed while the server is down fails after its last result', async () => {
  const { system, clock, end } = await start(1, 1);
  const [server, client] = system.hosts as [SystemHost, SystemHost];
  server.end('kill');
  client.programs[0]!.isUp = false;
  while (client.api!.journalLength() === 0) await clock.settleFor(100);
  await clock.settleFor(300);
  const failure = end(client, 'kill');
  await clock.settleFor(40_000);
  for (const host of system.hosts) host.start();
  await clock.settleFor(40_000);
  const result = system.referenceLog.events.find(
    ({ Kind, To }) => Kind === 'check.changed' && To === 'critical',
  )!;
  expect(timeOf(failure())).toBeGreaterThan(timeOf(result));
});

test('an agent that nobody saw go, and that stays away, fails at an estimated time', async () => {
  const { system, clock, end } = await start(1, 1);
  system.servers[0]!.end('kill');
  await clock.settleFor(10_000);
  const failure = end(system.clients[0]!, 'kill');
  await clock.settleFor(40_000);
  system.servers[0]!.start();
  await clock.settleFor(80_000);
  expect(failure().Output).not.toContain('no answer');
});

test('an agent that another one saw go has an observed time, and a closed port as its reason', async () => {
  const { system, clock, newest } = await start(1, 2);
  const [server, , client] = system.hosts as [SystemHost, SystemHost, SystemHost];
  for (const host of [server, client]) host.end('kill');
  await clock.settleFor(70_000);
  server.start();
  await clock.settleFor(20_000);
  const failed = newest('node.failed', client.name);
  expect(failed).toMatchObject({ Cause: 'late', Evidence: { Reason: 'refused' } });
  expect(failed.Estimate).toBeUndefined();
});

test('an agent that returns while the server is down has recovered at that time', async () => {
  const { system, clock, newest } = await start(1, 1);
  const [server, client] = system.hosts as [SystemHost, SystemHost];
  client.end('kill');
  await clock.settleFor(30_000);
  server.end('kill');
  await clock.settleFor(30_000);
  const startedWallMs = wallStartMs + clock.nowMs();
  client.start();
  await clock.settleFor(90_000);
  server.start();
  await clock.settleFor(40_000);
  const lateMs = timeOf(newest('node.recovered', client.name)) - startedWallMs;
  // An agent that finds no server waits a few seconds before its run begins.
  expect(lateMs).toBeGreaterThanOrEqual(0);
  expect(lateMs).toBeLessThan(10_000);
});

test.each([
  ['kill', 'the agent crashed or was killed, and the host has rebooted since'],
  ['power', 'the host lost power or crashed, and has booted again'],
] as const)(
  'a host that boots long after the server was down for the whole time: %s',
  async (how, reason) => {
    const { system, clock, newest, end, downTimes } = await start(1, 1);
    const [server, client] = system.hosts as [SystemHost, SystemHost];
    await clock.settleFor(120_000);
    const endedWallMs = wallStartMs + clock.nowMs();
    server.end('kill');
    const failure = end(client, how);
    await clock.settleFor(15_000);
    server.start();
    await clock.settleFor(85_000);
    failure();
    client.host.crash('all');
    client.start();
    await clock.settleFor(20_000);
    const recovered = newest('node.recovered', client.name);
    expect(recovered.Output).toBe(`Gone for about 2 min: ${reason}.`);
    const [down] = await downTimes(client.name);
    expect(Math.abs(down!.fromWallMs - endedWallMs)).toBeLessThan(5_000);
    expect(down!.untilWallMs).toBe(timeOf(recovered));
  },
);

test('a service that recovers before its agent stops, while the server is down, has recovered then', async () => {
  const { system, clock, downTimes } = await start(1, 2);
  const [server, , client] = system.hosts as [SystemHost, SystemHost, SystemHost];
  const { services, checks } = await configOf({}, { services: [{ name: 'db', checks: [checkOf('db')] }] });
  client.configure = (config) => ({ ...config, services, checks });
  system.devices.add('db');
  void client.reload();
  await clock.settleFor(20_000);
  system.devices.set('db', false);
  await clock.settleFor(90_000);
  server.stop();
  await clock.settleFor(6_000);
  system.devices.set('db', true);
  await clock.settleFor(15_000);
  client.stop();
  await clock.settleFor(8_000);
  server.start();
  await clock.settleFor(45_000);
  client.start();
  await clock.settleFor(20_000);
  const ends = system.referenceLog.events.filter(
    ({ Kind, ServiceName }) => Kind === 'problem.resolved' && ServiceName === 'db',
  );
  const downs = await downTimes('db');
  expect(downs).toHaveLength(1);
  expect(ends.map(timeOf)).toEqual([downs[0]!.untilWallMs, downs[0]!.untilWallMs]);
});
