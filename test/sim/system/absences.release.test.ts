/**
 * What the event log says about hosts that were gone. Most scenarios are the causes of seeds that once
 * failed.
 */
import { expect, test } from 'vitest';
import { ExpectedError } from '../../../proto/errors.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { wallStartMs } from '../machine/clock.ts';
import { WholeSystem } from './cluster.ts';

async function start() {
  const system = await WholeSystem.create({ seed: 'absences', servers: 3, agents: 4 });
  system.start();
  await system.clock.settleFor(15_000);
  const exitsOfClients = () =>
    system.referenceLog.events
      .filter(({ Kind, Node }) => Node.startsWith('a') && (Kind === 'node.failed' || Kind === 'node.left'))
      .map(({ Node, To }) => `${Node} ${To}`)
      .sort();
  return { system, clock: system.clock, exitsOfClients };
}

test('a clean stop is no failure while UDP is blocked', async () => {
  const { system, clock, exitsOfClients } = await start();
  system.network.firewall.add({ traffic: ['gossip-udp'] });
  system.clients[0]!.stop();
  await clock.settleFor(40_000);
  expect(exitsOfClients()).toEqual(['a1 left']);
});

test('programs that end while their host shuts down do not make their checks fail', async () => {
  const { system, clock } = await start();
  // The checks run every 5 s. With a shutdown each second, some check is due while its agent leaves the
  // cluster.
  for (const host of system.clients) {
    host.shutDown();
    for (const program of host.programs) program.isUp = false;
    await clock.settleFor(1_000);
  }
  await clock.settleFor(10_000);
  expect(system.referenceLog.events.filter(({ To }) => To === 'critical')).toEqual([]);
});

test('after all servers were down, the log gets a stop and a pause, and no host that was only cut off from its observer', async () => {
  const { system, clock, exitsOfClients } = await start();
  const [stopped, paused, isolated] = system.clients;
  for (const server of system.servers) server.end('kill');
  await clock.settleFor(20_000);
  stopped!.stop();
  await clock.settleFor(5_000);
  paused!.pause();
  const repair = system.split([isolated!]);
  await clock.settleFor(60_000);
  repair();
  paused!.resume();
  for (const host of [stopped!, ...system.servers]) host.start();
  await clock.settleFor(60_000);
  expect(exitsOfClients()).toEqual(['a1 left', 'a2 failed']);
});

test('a server that restarts while only Raft gets through, and then leads, joins gossip after the repair', async () => {
  const { system, clock } = await start();
  const server = system.servers[0]!;
  server.stop();
  await clock.settleFor(10_000);
  const repair = system.split([server], { traffic: ['gossip-udp', 'gossip-tcp'] });
  server.start();
  await clock.settleFor(10_000);
  system.transferLeadership(server);
  await clock.settleFor(20_000);
  expect(server.isLeader).toBe(true);
  repair();
  await clock.settleFor(60_000);
  expect(system.clients[0]!.api!.gossip!.membership.member(server.name)?.state).toBe('alive');
});

test('servers that restart on both sides of a split find each other soon after the repair', async () => {
  const system = await WholeSystem.create({ seed: 'restarts', servers: 4, agents: 0 });
  const { clock, servers } = system;
  system.start();
  await clock.settleFor(15_000);
  for (const server of servers) server.end('kill');
  const repair = system.split(servers.slice(0, 2), { traffic: ['gossip-udp', 'gossip-tcp'] });
  for (const server of servers) server.start();
  await clock.settleFor(40_000);
  const sizes = () => servers.map(({ api }) => api!.gossip!.membership.members().length);
  expect(sizes()).toEqual([2, 2, 2, 2]);
  repair();
  await clock.settleFor(10_000);
  expect(sizes()).toEqual([4, 4, 4, 4]);
});

test('a host that stops during a split stays failed, and is not logged as removed by an operator', async () => {
  const { system, clock, exitsOfClients } = await start();
  const repair = system.split(system.clients.slice(0, 2));
  await clock.settleFor(20_000);
  system.clients[0]!.stop();
  await clock.settleFor(10_000);
  repair();
  await clock.settleFor(90_000);
  expect(system.leader!.api!.gossip!.membership.member('a1')?.state).toBe('left');
  expect(exitsOfClients()).toEqual(['a1 failed', 'a2 failed']);
});

test('a copy that takes a new node id is back at once, and does not wait for the servers with its gossip port closed', async () => {
  const { system, clock } = await start();
  const copy = system.addHost('copy', false);
  copy.host.disk.copyFrom(system.clients[0]!.host.disk);
  const repair = system.split([copy], { traffic: ['rpc'] });
  copy.start();
  await clock.settleFor(5_000);
  const copiedId = copy.api!.facts.nodeId;
  const ended = copy.apiEnd;
  ended.addEventListener('abort', () => system.split([copy], { traffic: ['rpc'] }));
  repair();
  while (!ended.aborted && clock.nowMs() < 60_000) await clock.settleFor(100);
  await clock.settleFor(500);
  expect(copy.api?.facts.nodeId ?? copiedId).not.toBe(copiedId);
});

test('a killed agent is found by its closed port although the first helpers do not answer', async () => {
  const { system, clock, exitsOfClients } = await start();
  system.clients[0]!.end('kill');
  await clock.settleFor(600);
  const repair = system.cut(system.hosts, system.hosts, { traffic: ['gossip-udp'] });
  await clock.settleFor(1_100);
  repair();
  await clock.settleFor(700);
  expect(exitsOfClients()).toEqual(['a1 failed']);
});

test('a suspicion that times out during a probe of the closed port still ends in a failure', async () => {
  const { system, clock } = await start();
  const [killed] = system.clients;
  killed!.end('kill');
  await clock.settleFor(600);
  system.cut(system.hosts, system.hosts, { traffic: ['gossip-udp'] });
  await clock.settleFor(70_000);
  const states = system.hosts
    .filter(({ up }) => up)
    .map(({ api }) => api!.gossip!.membership.member('a1')?.state);
  expect(new Set(states)).toEqual(new Set(['failed']));
});

test('a clean stop is no failure while UDP is blocked and there is no quorum', async () => {
  const { system, clock, exitsOfClients } = await start();
  const killed = system.servers.slice(1);
  const repair = system.cut(system.hosts, system.hosts, { traffic: ['gossip-udp'] });
  for (const server of killed) server.end('kill');
  system.clients[0]!.stop();
  await clock.settleFor(20_000);
  repair();
  for (const server of killed) server.start();
  await clock.settleFor(40_000);
  expect(exitsOfClients()).toEqual(['a1 left']);
});

test('absences that no running member has seen are logged once, and a quick restart after them is not', async () => {
  const { system, clock, exitsOfClients } = await start();
  const stopped = system.clients[0]!;
  for (const host of system.hosts) if (host !== stopped) host.end('power');
  stopped.stop();
  await clock.settleFor(30_000);
  stopped.start();
  await clock.settleFor(25_000);
  stopped.end('kill');
  for (const host of system.hosts) host.start();
  await clock.settleFor(60_000);
  expect(exitsOfClients()).toEqual(['a1 left', 'a2 failed', 'a3 failed', 'a4 failed']);
});

test('a host that was only cut off without a leader has not failed, although it restarts before the election', async () => {
  const { system, clock, exitsOfClients } = await start();
  const host = system.clients[0]!;
  for (const server of system.servers) server.end('kill');
  await clock.settleFor(20_000);
  const repair = system.split([host]);
  await clock.settleFor(60_000);
  repair();
  await clock.settleFor(90_000);
  host.end('kill');
  for (const each of [host, ...system.servers]) each.start();
  await clock.settleFor(60_000);
  expect(exitsOfClients()).toEqual([]);
});

test('a clean stop that only servers with full disks have seen is no failure after their restart', async () => {
  const { system, clock, exitsOfClients } = await start();
  for (const { host } of system.servers) host.disk.isFull = true;
  for (const host of system.clients) host.stop();
  await clock.settleFor(20_000);
  for (const { host } of system.servers) host.disk.isFull = false;
  await clock.settleFor(20_000);
  expect(exitsOfClients()).toEqual(['a1 left', 'a2 left', 'a3 left', 'a4 left']);
});

const between = (min: number, max: number) => expect.toSatisfy((ms: number) => ms >= min && ms <= max);

/** The servers date a power cut by their last contact with the host, and an idle connection is silent for 10 s. */
const fromLastContact = (trueMs: number) => between(trueMs, trueMs + 10_500);

/** The evidence of the last return of each host. */
function returnsOf({ referenceLog }: WholeSystem): Record<string, AbsenceEvidence | null> {
  const returns = referenceLog.events.filter(({ To, From }) => To === 'alive' && From !== '');
  return Object.fromEntries(returns.map(({ Node, Evidence }) => [Node, Evidence as AbsenceEvidence | null]));
}

/** The different durations in the titles with which hosts were notified as recovered. */
function recoveryDurations({ receivers }: WholeSystem): Set<string> {
  const resolved = receivers.arrivals.filter(({ notification }) => notification.kind === 'resolved');
  return new Set(
    resolved.map(({ notification }) => notification.title.replace(/.* recovered after (up to )?/, '')),
  );
}

test('each host that returns says why it was gone, unless its disk was full', async () => {
  const system = await WholeSystem.create({ seed: 'reasons', servers: 3, agents: 7 });
  const { clock } = system;
  system.start();
  await clock.settleFor(15_000);
  const [crashed, rebooted, killed, restarted, paused, isolated, full] = system.clients;
  full!.host.disk.isFull = true;
  crashed!.end('power');
  rebooted!.shutDown();
  killed!.end('kill');
  for (const host of [restarted!, full!]) host.stop();
  paused!.pause();
  const repair = system.split([isolated!]);
  await clock.settleFor(40_000);
  full!.host.disk.isFull = false;
  for (const host of [crashed, rebooted, killed, restarted, full]) host!.start();
  paused!.resume();
  repair();
  await clock.settleFor(30_000);
  expect(returnsOf(system)).toEqual({
    a1: { Absence: 'host_crashed', AbsentMs: between(40_000, 45_500) },
    a2: { Absence: 'host_rebooted', AbsentMs: between(40_000, 40_500) },
    a3: { Absence: 'agent_killed', AbsentMs: between(38_000, 40_500) },
    a4: { Absence: 'agent_restarted', AbsentMs: between(40_000, 40_500) },
    a5: { Absence: 'paused', AbsentMs: between(39_000, 40_500) },
    a6: { Absence: 'unreachable', AbsentMs: between(40_000, 55_000) },
    a7: null,
  });
});

// The servers do not record less than 5 s without a leader, so a shorter cut of a client may have no duration.
test.each([5_000, 600_000])('a power cut of all hosts for %i ms is logged with its times', async (offMs) => {
  const { system, clock } = await start();
  await clock.settleFor(3_000);
  const cutMs = clock.nowMs();
  for (const host of system.hosts) host.end('power');
  await clock.settleFor(offMs);
  for (const host of system.hosts) host.start();
  // After a long stop, the servers first give NTP two minutes to set their clocks.
  await clock.settleFor(offMs > 60_000 ? 150_000 : 30_000);
  for (const { name } of system.hosts) {
    const events = system.referenceLog.events.filter(({ Node, Cause }) => Node === name && Cause === 'late');
    expect(events.map(({ Kind }) => Kind)).toEqual(['node.failed', 'node.recovered']);
    const [goneMs, returnedMs] = events.map(({ ObservedAt }) => Date.parse(ObservedAt) - wallStartMs - cutMs);
    expect(goneMs).toBeGreaterThanOrEqual(-5_000);
    expect(goneMs).toBeLessThan(100);
    expect(Math.abs(returnedMs! - offMs)).toBeLessThan(500);
    expect(events[1]!.Evidence).toEqual({
      Absence: 'host_crashed',
      AbsentMs: expect.closeTo(returnedMs! - goneMs!, -1),
    });
  }
  expect(system.violations.list).toEqual([]);
  if (offMs > 60_000) expect(recoveryDurations(system)).toEqual(new Set(['about 10 min']));
});

test('after nine idle minutes, a kill and a power cut are dated within seconds, also without servers', async () => {
  const { system, clock } = await start();
  const [killed, crashed, later] = system.clients;
  await clock.settleFor(540_000);
  killed!.end('kill');
  crashed!.end('power');
  await clock.settleFor(40_000);
  for (const host of [killed!, crashed!]) host.start();
  await clock.settleFor(400_000);
  const near = (ms: number) => expect.closeTo(ms + 2_500, -4);
  expect(returnsOf(system)).toEqual({
    a1: { Absence: 'agent_killed', AbsentMs: near(40_000) },
    a2: { Absence: 'host_crashed', AbsentMs: fromLastContact(40_000) },
  });
  // One host outlasts the quorum by a minute.
  const others = system.hosts.filter((host) => host !== later && host !== system.servers[0]);
  for (const host of others) host.end('power');
  await clock.settleFor(60_000);
  later!.end('power');
  await clock.settleFor(30_000);
  for (const host of [...others, later!]) host.start();
  await clock.settleFor(150_000);
  expect(returnsOf(system)).toMatchObject({
    a3: { Absence: 'host_crashed', AbsentMs: near(30_000) },
    a4: { Absence: 'host_crashed', AbsentMs: near(90_000) },
  });
  expect(system.violations.list).toEqual([]);
});

test('an idle client agent makes at most 8 writes an hour', async () => {
  const system = await WholeSystem.create({ seed: 'idle', servers: 1, agents: 1 });
  system.start();
  await system.clock.settleFor(60_000);
  const names: string[] = [];
  system.clients[0]!.host.disk.onOperation = ({ name }) => names.push(name);
  await system.clock.settleFor(3_600_000);
  // Six durable writes of the run history, and two saves of the check states.
  expect(names.filter((name) => name === 'write').length).toBeLessThanOrEqual(8);
  expect(names.filter((name) => name.startsWith('sync')).length).toBeLessThanOrEqual(4);
});

test('a host that boots long after the others tells the whole length of the power cut', async () => {
  const { system, clock, exitsOfClients } = await start();
  const [late] = system.clients;
  for (const host of system.hosts) host.end('power');
  await clock.settleFor(300_000);
  for (const host of system.hosts) if (host !== late) host.start();
  await clock.settleFor(130_000);
  late!.start();
  await clock.settleFor(20_000);
  expect(exitsOfClients()).toEqual(['a1 failed', 'a2 failed', 'a3 failed', 'a4 failed']);
  expect(returnsOf(system).a1).toEqual({ Absence: 'host_crashed', AbsentMs: expect.closeTo(432_500, -4) });
  expect(recoveryDurations(system)).toEqual(new Set(['about 5 min', 'about 7 min']));
});

test('an agent that was killed before its host was rebooted does not blame the power', async () => {
  const { system, clock } = await start();
  const killed = system.clients[0]!;
  killed.end('kill');
  await clock.settleFor(10_000);
  killed.host.crash('all');
  killed.start();
  await clock.settleFor(5_000);
  expect(returnsOf(system)).toEqual({ a1: { Rebooted: true, AbsentMs: expect.closeTo(10_000, -4) } });
});

test('a host that boots with its clock a minute ahead gives no length that the servers know to be wrong', async () => {
  const { system, clock } = await start();
  const client = system.clients[0]!;
  client.end('power');
  await clock.settleFor(20_000);
  client.host.shiftWallClock(60_000);
  client.start();
  await clock.settleFor(5_000);
  // If the agent learns the time of the servers before the leader asks it, the agent gives the true length.
  expect(returnsOf(system).a1).toBeOneOf([
    { Absence: 'host_crashed' },
    { Absence: 'host_crashed', AbsentMs: fromLastContact(20_000) },
  ]);
});

test.each([60_000, -60_000])(
  'a power cut just after the correction of a clock that was wrong by %i ms is logged with its true length',
  async (offsetMs) => {
    const { system, clock } = await start();
    const client = system.clients[0]!;
    client.host.shiftWallClock(offsetMs);
    await clock.settleFor(11_000);
    client.host.shiftWallClock(-offsetMs);
    await clock.settleFor(1_500);
    client.end('power');
    await clock.settleFor(2_000);
    client.start();
    await clock.settleFor(20_000);
    // The time counts from the save after the correction.
    expect(returnsOf(system)).toEqual({
      a1: { Absence: 'host_crashed', AbsentMs: expect.closeTo(3_500, -3) },
    });
  },
);

test('a clock that is set to a wrong time after a boot does not make the power cut longer', async () => {
  const { system, clock } = await start();
  const client = system.clients[0]!;
  await clock.settleFor(500);
  client.end('power');
  await clock.settleFor(2_000);
  client.start();
  await clock.settleFor(3_000);
  client.host.shiftWallClock(60_000);
  await clock.settleFor(20_000);
  // No server has noticed this power cut, so nothing tells its length.
  expect(returnsOf(system)).toEqual({ a1: { Absence: 'host_crashed' } });
});

test.each(['after the boot', 'while the host is off'])(
  'a clock that is set %s does not log an earlier absence again',
  async (when) => {
    const stepMs = 600_000;
    const { system, clock } = await start();
    const client = system.clients[0]!;
    for (const host of system.hosts) host.end('power');
    await clock.settleFor(20_000);
    for (const host of system.hosts) host.start();
    // For the next two minutes, the clock of the servers is unconfirmed.
    await clock.settleFor(25_000);
    client.end('power');
    await clock.settleFor(15_000);
    client.start();
    // The leader has logged this absence, and the host goes off again before its agent reports the absence.
    await clock.settleFor(7_000);
    client.end('power');
    await clock.settleFor(15_000);
    if (when === 'while the host is off') client.host.shiftWallClock(stepMs);
    client.start();
    await clock.settleFor(3_000);
    if (when === 'after the boot') client.host.shiftWallClock(stepMs);
    await clock.settleFor(150_000);
    const failures = system.referenceLog.events.filter(
      ({ Kind, Node }) => Kind === 'node.failed' && Node === 'a1',
    );
    expect(failures.map(({ Cause }) => Cause)).toEqual(['late', 'probe', 'probe']);
  },
);

test.each([600_000, -60_000])(
  'after a power cut of all hosts, a host whose clock stays wrong by %i ms states no length',
  async (offsetMs) => {
    const { system, clock } = await start();
    for (const host of system.hosts) host.end('power');
    await clock.settleFor(40_000);
    system.clients[0]!.host.shiftWallClock(offsetMs);
    for (const host of system.hosts) host.start();
    await clock.settleFor(150_000);
    const returns = system.referenceLog.events.filter(
      ({ Kind, Node }) => Kind === 'node.recovered' && Node === 'a1',
    );
    expect(returns.map(({ Evidence }) => Evidence)).toEqual([null]);
  },
);

test('a power cut of all hosts has its true length if NTP corrects a host before the servers', async () => {
  const { system, clock } = await start();
  for (const host of system.hosts) host.end('power');
  await clock.settleFor(40_000);
  for (const host of system.hosts) {
    host.host.shiftWallClock(60_000);
    host.start();
  }
  await clock.settleFor(4_000);
  system.clients[0]!.host.shiftWallClock(-60_000);
  await clock.settleFor(26_000);
  for (const { host } of system.servers) host.shiftWallClock(-60_000);
  await clock.settleFor(30_000);
  expect(returnsOf(system).a1).toEqual({ Absence: 'host_crashed', AbsentMs: expect.closeTo(42_500, -4) });
});

test('a report that the network has delayed does not log its absence a second time', async () => {
  const { system, clock, exitsOfClients } = await start();
  const client = system.clients[0]!;
  client.end('power');
  await clock.settleFor(1_000);
  client.start();
  await clock.settleFor(2_000);
  const { rpc } = client.api!;
  const call = rpc.call.bind(rpc);
  // The first report times out for the agent, which repeats it, and reaches the leader 12 s late.
  rpc.call = (method, params, options) => {
    if (method !== 'liveness.reportGaps') return call(method, params, options);
    rpc.call = call;
    clock.after(12_000, () => void call(method, params).catch(() => {}));
    return Promise.reject(new ExpectedError('TIMEOUT'));
  };
  await clock.settleFor(40_000);
  expect(rpc.call).toBe(call);
  expect(exitsOfClients()).toEqual(['a1 failed']);
});
