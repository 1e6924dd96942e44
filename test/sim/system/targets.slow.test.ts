/** Targets without an agent, checked by whole agents in virtual time. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { forwarded } from '../../server/api/rpc/forwarded.ts';
import { withoutProblems } from '../../server/fsm-harness.ts';
import { toldOf } from '../checkers/targets.ts';
import { apply, callLeader, targetIntervalMs, targetOf } from './applying.ts';
import { WholeSystem, type WholeSystemOptions } from './cluster.ts';
import type { SystemHost } from './host.ts';

/** Client agents have the metadata `role: probe`, and a zone. */
const onClients = (agents = 3) => ({ from: { agents, select: { meta: { role: 'probe' } } } });

async function started(options: Partial<WholeSystemOptions> = {}): Promise<WholeSystem> {
  const system = await WholeSystem.create({ seed: 'targets', servers: 3, agents: 4, ...options });
  for (const host of system.clients)
    host.configure = (config) => ({ ...config, nodeMeta: { role: 'probe' } });
  system.start();
  await system.clock.settleFor(10_000);
  return system;
}

async function withPrinter(more: object, check: object = {}, options: Partial<WholeSystemOptions> = {}) {
  const system = await started(options);
  await apply(system, { targets: [targetOf(system, 'printer', more, check)] });
  await system.clock.settleFor(10_000);
  const checkers = () => system.devices.checkers('printer', system.hosts, targetIntervalMs);
  const statuses = () =>
    withoutProblems(system.referenceLog.events)
      .filter(({ Node, Check }) => Node === 'printer' && Check === 'port')
      .map(({ To }) => To);
  const notified = () =>
    system.receivers.arrivals
      .filter(({ notification }) => notification.receiver === 'steady')
      .flatMap(({ notification: { kind, alerts } }) =>
        alerts.filter(({ node }) => node === 'printer').map(({ check }) => `${kind} ${check}`),
      );
  return { system, checkers, statuses, notified, wait: (ms: number) => system.clock.settleFor(ms) };
}

test('a failure and its end are one event and one notification each, with what each agent saw', async () => {
  const { system, checkers, statuses, notified, wait } = await withPrinter({});
  const names = checkers().map(({ name }) => name);
  system.devices.set('printer', false);
  await wait(15_000);
  const { Evidence, Output } = withoutProblems(system.referenceLog.events).findLast(
    ({ Node }) => Node === 'printer',
  )!;
  const { Agents } = Evidence as { Agents: Array<{ Node: string; Status: string; Output: string }> };
  expect(Agents.map(({ Node }) => Node).sort()).toEqual(names.sort());
  expect(
    Agents.filter((agent) => agent.Status === 'critical' && agent.Output.includes('ECONNREFUSED')),
  ).toHaveLength(2);
  expect(Output).toMatch(/^connect ECONNREFUSED printer:9100.*\n2 of 3 agents: /);
  system.devices.set('printer', true);
  await wait(15_000);
  expect(statuses()).toEqual(['pending', 'passing', 'critical', 'passing']);
  expect(notified()).toEqual(['firing port', 'resolved port']);
});

test('agents that cannot check are replaced; if none can, the status is unknown and never critical', async () => {
  const thresholds = { success_before_passing: 3 };
  const { system, checkers, statuses, wait } = await withPrinter({}, thresholds);
  await wait(15_000);
  for (const host of checkers().slice(0, 2)) system.devices.unable.add(host);
  await wait(20_000);
  expect([checkers().length, statuses()]).toEqual([3, ['pending', 'passing']]);
  for (const host of system.hosts) system.devices.unable.add(host);
  await wait(60_000);
  expect(
    withoutProblems(system.referenceLog.events).findLast(({ Node }) => Node === 'printer'),
  ).toMatchObject({
    To: 'stale',
    Output: expect.stringContaining('too many open files'),
  });
  system.devices.unable.clear();
  await wait(30_000);
  expect(statuses()).toEqual(['pending', 'passing', 'stale', 'passing']);
});

test('a dissenting agent is shown, and changes nothing even if it is the first to report to a new leader', async () => {
  const { system, checkers, statuses, notified, wait } = await withPrinter(onClients());
  const [dissenting, ...others] = checkers() as [SystemHost, ...SystemHost[]];
  system.devices.blocked.add(dissenting);
  await wait(30_000);
  const target = await callLeader(system, 'GET /v1/targets/{target}', forwarded('', 'printer'));
  const critical = target.Checks[0]!.Agents.filter(({ Status }) => Status === 'critical');
  expect(critical.map(({ Node }) => Node)).toEqual([dissenting.name]);
  const repair = system.cut(others, system.servers, { traffic: ['rpc'] });
  system.transferLeadership(system.servers.find(({ isLeader }) => !isLeader)!);
  await wait(6_000);
  repair();
  await wait(30_000);
  expect([statuses(), notified()]).toEqual([['pending', 'passing'], []]);
});

test.each([
  ['is killed', (_: WholeSystem, host: SystemHost) => host.end('kill')],
  ['is paused', (_: WholeSystem, host: SystemHost) => host.pause()],
  ['is cut off', (system: WholeSystem, host: SystemHost) => void system.split([host])],
  [
    'loses only RPC',
    (system: WholeSystem, host: SystemHost) => void system.split([host], { traffic: ['rpc'] }),
  ],
])(
  'when the only agent of a target %s, another one checks within 15 s, and the status stays',
  async (_, fail) => {
    const { system, checkers, statuses, wait } = await withPrinter(onClients(1));
    const [first] = checkers() as [SystemHost];
    fail(system, first);
    await wait(15_000);
    expect(checkers().filter((host) => host !== first)).toHaveLength(1);
    await wait(30_000);
    expect(statuses()).toEqual(['pending', 'passing']);
  },
);

test('one bad result of an agent that has just taken over does not get around failures_before_critical', async () => {
  const { system, checkers, statuses, wait } = await withPrinter(onClients(1), {
    failures_before_critical: 3,
  });
  const [first] = checkers() as [SystemHost];
  first.end('kill');
  system.devices.set('printer', false);
  while (checkers().every((host) => host === first)) await wait(100);
  system.devices.set('printer', true);
  await wait(20_000);
  expect(statuses()).toEqual(['pending', 'passing']);
  system.devices.set('printer', false);
  await wait(20_000);
  expect(statuses()).toEqual(['pending', 'passing', 'critical']);
});

test.each([
  ['only its first request fails', 3_000, ['pending', 'passing'], []],
  [
    'it is down, and is checked again within a minute',
    65_000,
    ['pending', 'critical', 'passing'],
    ['firing port', 'resolved port'],
  ],
])('a new target with a long interval: %s', async (_, downMs, expected, messages) => {
  const system = await started({ agents: 1 });
  const target = targetOf(system, 'printer', onClients(1), { interval: '5m', failures_before_critical: 2 });
  system.devices.set('printer', false);
  await apply(system, { targets: [target] });
  await system.clock.settleFor(downMs);
  system.devices.set('printer', true);
  await system.clock.settleFor(130_000 - downMs);
  const events = withoutProblems(system.referenceLog.events).filter(({ Check }) => Check === 'port');
  expect(events.map(({ To }) => To)).toEqual(expected);
  const sent = system.receivers.arrivals.map(({ notification }) => notification);
  expect(
    sent
      .filter(({ receiver }) => receiver === 'steady')
      .map(({ kind, alerts }) => `${kind} ${alerts[0]!.check}`),
  ).toEqual(messages);
});

test('with the recipe of the guide, an outage of the uplink of any length notifies no website', async () => {
  const guide = readFileSync('docs/how-to/monitor-a-website-or-device.md', 'utf8');
  const [internet, website] = parse(/# websites.yaml\n(.*?)```/s.exec(guide)![1]!).targets;
  const system = await started({ servers: 1, agents: 0 });
  const timingOf = ({ checks: [{ id: _, tcp: _tcp, http: _http, ...timing }] }: typeof internet) => timing;
  await apply(system, {
    targets: [
      targetOf(system, 'internet', {}, timingOf(internet)),
      targetOf(system, 'blog', { depends_on: website.depends_on }, timingOf(website)),
    ],
  });
  // The outages begin at different points of the intervals.
  for (const downMs of [...Array<number>(20).fill(5_000), 12_000, 25_000, 90_000]) {
    await system.clock.settleFor(62_000);
    for (const name of ['internet', 'blog']) system.devices.set(name, false);
    await system.clock.settleFor(downMs);
    for (const name of ['internet', 'blog']) system.devices.set(name, true);
  }
  await system.clock.settleFor(60_000);
  const alerts = system.receivers.arrivals.flatMap(({ notification }) => notification.alerts);
  expect([...new Set(alerts.map(({ node }) => node))]).toEqual(['internet']);
});

test('a tie keeps the status, and is a problem from three intervals on until it ends', async () => {
  const { system, checkers, notified, wait } = await withPrinter(onClients(2));
  const told = () => toldOf(withoutProblems(system.referenceLog.events), 'printer', 'port');
  system.devices.blocked.add(checkers()[0]!);
  await wait(3 * targetIntervalMs - 500);
  expect(told()).toEqual({ status: 'passing', hasTie: false });
  await wait(2 * targetIntervalMs);
  expect(told()).toEqual({ status: 'passing', hasTie: true });
  system.devices.blocked.clear();
  await wait(2 * targetIntervalMs);
  expect(told()).toEqual({ status: 'passing', hasTie: false });
  expect(notified()).toEqual(['firing _agent_disagreement', 'resolved _agent_disagreement']);
});

test('the dissenting one of two agents does not decide while the other restarts, but does if that stays away', async () => {
  const { system, checkers, statuses, wait } = await withPrinter(onClients(), {}, { agents: 2 });
  const [dissenting, other] = checkers() as [SystemHost, SystemHost];
  system.devices.blocked.add(dissenting);
  await wait(30_000);
  other.stop();
  await wait(15_000);
  other.start();
  await wait(40_000);
  expect(statuses()).toEqual(['pending', 'passing']);
  other.end('kill');
  await wait(45_000);
  expect(statuses()).toEqual(['pending', 'passing', 'critical']);
  const ends = system.receivers.arrivals.flatMap(({ notification: { kind, alerts } }) =>
    kind === 'resolved' ? alerts : [],
  );
  // With `passing`, it would read "has recovered".
  expect(new Set(ends.filter(({ node }) => node === 'printer').map(({ status }) => status))).toEqual(
    new Set(['']),
  );
});

test('the output of a failing target follows its agents and its definition, without another event', async () => {
  const { system, statuses, wait } = await withPrinter({});
  const output = async () => {
    const { rows } = await callLeader(system, 'catalog.query', {
      query: { of: 'all' },
      mode: 'default',
      maxStaleMs: null,
    });
    return rows.checks.find(({ node }) => node === 'printer')!.output;
  };
  system.devices.set('printer', false);
  await wait(15_000);
  expect(await output()).toMatch(/printer:9100.*\n3 of 3 agents/);
  await apply(system, {
    targets: [{ name: 'printer', checks: [{ id: 'port', tcp: 'printer:631', interval: '5s' }] }],
  });
  await wait(10_000);
  expect(await output()).toMatch(/printer:631.*\n3 of 3 agents/);
  expect(statuses()).toEqual(['pending', 'passing', 'critical']);
});

test('a restart of the only possible agent changes nothing; without it the status is unknown, and its failure is notified', async () => {
  const { system, statuses, notified, wait } = await withPrinter(onClients(), {}, { agents: 1 });
  const [host] = system.clients as [SystemHost];
  host.stop();
  await wait(5_000);
  host.start();
  await wait(30_000);
  expect(statuses()).toEqual(['pending', 'passing']);
  host.end('kill');
  await wait(30_000);
  expect(
    withoutProblems(system.referenceLog.events).findLast(({ Node }) => Node === 'printer')!.Output,
  ).toContain('The status is unknown: none of its agents has a result (a1 has failed)');
  host.start();
  await wait(30_000);
  expect(statuses()).toEqual(['pending', 'passing', 'stale', 'passing']);
  expect(notified()).toEqual(['firing port', 'resolved port']);
  const told = system.receivers.arrivals.map(({ notification }) => notification);
  expect(told.map(({ kind, alerts }) => `${kind} ${alerts[0]?.node}`)).toContain('firing a1');
});

test('nothing is written to Raft while nothing changes, and a new leader moves no target', async () => {
  const system = await started();
  const names = Array.from({ length: 14 }, (_, n) => `printer-${n}`);
  await apply(system, { targets: names.map((name) => targetOf(system, name)) });
  await system.clock.settleFor(20_000);
  const index = () => system.leader!.api!.raftStatus()!.last_log_index;
  const checkers = () =>
    names.map((name) =>
      system.devices.checkers(name, system.hosts, targetIntervalMs).map((host) => host.name),
    );
  const before = { index: index(), checkers: checkers() };
  expect(
    system.hosts.map(({ name }) => before.checkers.filter((hosts) => hosts.includes(name)).length),
  ).toEqual(Array(7).fill(6));
  await system.clock.settleFor(80_000);
  expect(index()).toBe(before.index);
  system.transferLeadership(system.servers.find(({ isLeader }) => !isLeader)!);
  await system.clock.settleFor(80_000);
  expect(checkers()).toEqual(before.checkers);
});

test('an agent with the name of a target does not replace it, and the target says so', async () => {
  const { system, statuses, notified, wait } = await withPrinter({}, {}, { agents: 0 });
  system.addHost('printer', false).start();
  await wait(20_000);
  system.devices.set('printer', false);
  await wait(15_000);
  expect(statuses()).toEqual(['pending', 'passing', 'critical']);
  expect(notified()).toEqual(['firing _agent_name_conflict', 'firing port']);
  expect(system.violations.list).toEqual([]);
});
