import { afterEach, beforeEach, expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { RemoteRow } from '../../../../proto/schema/catalog.ts';
import { nodeLimitsDefault } from '../../../../proto/schema/node-limits.ts';
import type { RemoteContact, RunReport } from '../../../../proto/schema/rpc/liveness.ts';
import { leaveCommand } from '../../../../server/leader/liveness/commands.ts';
import type { LivenessContext } from '../../../../server/leader/liveness/context.ts';
import { Liveness } from '../../../../server/leader/liveness/liveness.ts';
import { RemoteLiveness } from '../../../../server/leader/liveness/remote/remote-liveness.ts';
import { allowedMs } from '../../../../server/leader/liveness/remote/rules.ts';
import { RateLimits } from '../../../../server/leader/rate-limits.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { FakeGossip } from '../../fakes.ts';
import { type FsmHarness, membershipOf } from '../../fsm-harness.ts';
import { contextOf } from './fixtures.ts';
import { addRemote, harnessAtLevel2, remoteIdentityOf } from './remote-fixtures.ts';

/**
 * A server's memory. An agent is heard until the time in `heardUntilMs`, which is Infinity while the agent is
 * connected.
 */
interface FakeServer {
  startedMs: number;
  delayMs: number | null;
  readonly heardUntilMs: Map<string, number>;
  readonly leftMs: Map<string, number>;
}

let clock: VirtualClock;
let harness: FsmHarness;
let term: AbortController;
let servers: Record<'s1' | 's2' | 's3', FakeServer>;
let report: RunReport;
let proposed: string[];
let questions: number;

const newServer = (): FakeServer => ({
  startedMs: clock.nowMs(),
  delayMs: 0,
  heardUntilMs: new Map(),
  leftMs: new Map(),
});

beforeEach(() => {
  clock = new VirtualClock();
  harness = harnessAtLevel2();
  harness.commitMembership(membershipOf(['s1', 's2', 's3']));
  term = new AbortController();
  servers = { s1: newServer(), s2: newServer(), s3: newServer() };
  report = { recordedForMs: 1e9, gaps: [] };
  proposed = [];
  questions = 0;
});
afterEach(() => term.abort());

function context(gossip = new FakeGossip()): LivenessContext {
  return {
    ...contextOf(clock, harness, gossip),
    runHistory: async () => report,
    async propose(body) {
      proposed.push(body.kind);
      harness.wallMs = clock.wallMs() - 1_000;
      harness.commit(body);
    },
    async contacts(name, { hosts }, timeoutMs) {
      const { startedMs, delayMs, heardUntilMs, leftMs } = servers[name as 's1'];
      const contacts = hosts.map(({ node, forgetLeaveAgoMs }): RemoteContact => {
        if (forgetLeaveAgoMs !== undefined) leftMs.delete(node);
        const agoMs = (times: Map<string, number>) =>
          times.has(node) ? Math.max(0, clock.nowMs() - times.get(node)!) : undefined;
        return { contactAgoMs: agoMs(heardUntilMs), leaveAgoMs: agoMs(leftMs), leaveLife: 1 };
      });
      questions += hosts.length;
      if (delayMs !== 0) await new Promise<void>((resolve) => clock.after(delayMs ?? timeoutMs, resolve));
      if (delayMs === null) throw new ExpectedError('TIMEOUT');
      return { server: name, upMs: clock.nowMs() - startedMs, contacts, leaving: [...leftMs.keys()] };
    },
  };
}

function lead(): RemoteLiveness {
  term.abort();
  term = new AbortController();
  return new RemoteLiveness(context(), term.signal);
}

function connect(node: string, settings = {}, site?: string): void {
  addRemote(harness, remoteIdentityOf(node, settings), site);
  servers.s2.heardUntilMs.set(node, Infinity);
  harness.newEvents();
}

const silence = (node: string) => servers.s2.heardUntilMs.set(node, clock.nowMs());
const stateOf = (node: string) => harness.fsm.state.catalog.node(node)?.state;

/**
 * Returns the seconds until the node is no longer alive, rounded up. The leader looks about once a second, so a
 * limit of 60 s gives 61. `everySecond` gets the seconds so far.
 */
async function secondsUntilGone(node: string, everySecond = (_seconds: number) => {}): Promise<number> {
  let seconds = 0;
  while (stateOf(node) === 'alive' && seconds < 2_000) {
    await clock.settleFor(1_000);
    everySecond(++seconds);
  }
  return seconds;
}

test('a host that is heard costs no Raft entry, and three questions a minute to each server', async () => {
  connect('r1');
  lead();
  await clock.settleFor(600_000);
  expect(proposed).toEqual([]);
  expect(questions).toBeLessThanOrEqual(3 * 31);
});

test('a silent host fails after failed_after, with its last contact and the hosts of its site that answer', async () => {
  for (const node of ['r1', 'r2', 'r3']) connect(node, {}, 'lisbon');
  connect('other', {}, 'porto');
  lead();
  await clock.settleFor(33_000);
  silence('r1');
  const LastContact = new Date(clock.wallMs()).toISOString();
  expect(await secondsUntilGone('r1')).toBe(61);
  expect(harness.events).toMatchObject([
    { Kind: 'node.failed', Evidence: { LastContact, Server: 's2', Site: 'lisbon', ReachedInSite: 2 } },
  ]);
  expect(harness.events[0]!.Output).toContain('2 other hosts of site lisbon answered');
  expect(harness.fsm.state.remoteSilentMs.size).toBe(0);
});

test.each([
  { link: 'returns at the last moment', isUp: (now: number) => now >= 58, seconds: 79, site: 'alive' },
  { link: 'returns for 6 s', isUp: (now: number) => now >= 30 && now < 36, seconds: 66, site: 'failed' },
  { link: 'keeps returning for 2 s', isUp: (now: number) => now % 27 >= 25, seconds: 91, site: 'alive' },
  { link: 'has long been back', isUp: (now: number) => now >= 30, seconds: 61, site: 'alive' },
])('if the link of its site $link, a silent host fails after $seconds s', async ({ isUp, seconds, site }) => {
  for (const node of ['r1', 'r2']) connect(node, {}, 'lisbon');
  lead();
  await clock.settleFor(33_000);
  for (const node of ['r1', 'r2']) silence(node);
  const hearOtherHost = (now: number) => {
    if (isUp(now)) servers.s2.heardUntilMs.set('r2', clock.nowMs());
  };
  expect([await secondsUntilGone('r1', hearOtherHost), stateOf('lisbon')]).toEqual([seconds, site]);
});

test('the hosts of a server that stops replying are silent from then on', async () => {
  connect('r1');
  lead();
  await clock.settleFor(39_500);
  servers.s2.delayMs = null;
  expect(await secondsUntilGone('r1')).toBeOneOf([60, 61, 62]);
});

test('a slow server keeps its hosts alive, and one server of three fails nobody', async () => {
  connect('r1');
  servers.s2.delayMs = 5_000;
  lead();
  await clock.settleFor(200_000);
  servers.s2.delayMs = null;
  servers.s3.delayMs = null;
  await clock.settleFor(200_000);
  expect(harness.newEvents()).toEqual([]);
});

test.each([
  { count: 960, perSecond: 12, seconds: 98, failed: 1 },
  { count: 2_400, perSecond: 12, seconds: 183, failed: 1 + 2_400 - 182 * 12 },
  { count: 50, perSecond: 1, seconds: 61, failed: 1 },
])('while $count agents return, $perSecond a second, a dead host fails after $seconds s', async (row) => {
  const nodes = Array.from({ length: row.count }, (_, n) => `r${n}`);
  for (const node of ['dead', ...nodes]) connect(node);
  servers.s2 = newServer();
  lead();
  const seconds = await secondsUntilGone('dead', () => {
    for (const node of nodes.splice(0, row.perSecond)) servers.s2.heardUntilMs.set(node, Infinity);
  });
  expect(seconds).toBe(row.seconds);
  expect(harness.newEvents().filter((line) => line.startsWith('node.failed'))).toHaveLength(row.failed);
});

test('busy servers are asked about the missing hosts every four seconds', async () => {
  const nodes = Array.from({ length: 1_500 }, (_, n) => `r${n}`);
  for (const node of nodes) connect(node);
  servers.s2 = newServer();
  lead();
  await clock.settleFor(40_000);
  for (const node of nodes.splice(0, 500)) servers.s2.heardUntilMs.set(node, Infinity);
  await clock.settleFor(1_500);
  questions = 0;
  await clock.settleFor(12_000);
  // Each round asks three servers, also about a few hosts that have returned.
  expect(Math.round(questions / (3 * nodes.length))).toBe(3);
});

test('hosts that have returned in time do not make the servers busy, even if the leader learns of them late', async () => {
  const nodes = Array.from({ length: 200 }, (_, n) => `r${n}`);
  for (const node of ['dead', ...nodes]) connect(node);
  servers.s2 = newServer();
  lead();
  const seconds = await secondsUntilGone('dead', (now) => {
    if (now === 46) for (const node of nodes) servers.s2.heardUntilMs.set(node, clock.nowMs() - 18_000);
    if (now === 48) for (const node of nodes) servers.s2.heardUntilMs.set(node, Infinity);
  });
  expect(seconds).toBe(61);
});

test('busy servers get more time with 20,000 hosts, but only while they are busy', () => {
  connect('r1');
  const row = harness.fsm.state.catalog.node('r1') as RemoteRow;
  expect([0, 1_000, 20_000].map((hosts) => allowedMs(row, hosts))).toEqual([60_000, 180_000, 1_000_000]);
});

test('a server that keeps restarting does not hide a dead host', async () => {
  connect('r1');
  lead();
  await clock.settleFor(5_000);
  silence('r1');
  const restart = () => {
    servers.s3 = newServer();
  };
  expect(await secondsUntilGone('r1', restart)).toBeLessThanOrEqual(81);
});

test.each([15, 60, 600])('with failed_after %d s, all servers restart every 40 s', async (failedAfter) => {
  connect('r1', { failedAfterMs: failedAfter * 1_000 });
  lead();
  silence('r1');
  const seconds = await secondsUntilGone('r1', (now) => {
    if (now % 40 === 5) term.abort();
    if (now % 40 !== 10) return;
    servers = { s1: newServer(), s2: newServer(), s3: newServer() };
    lead();
  });
  expect(seconds).toBeGreaterThanOrEqual(failedAfter);
  expect(seconds).toBeLessThan(3 * failedAfter);
});

test.each(['election', 'pause'])(
  'a host that was silent before a long %s gets time to connect',
  async (fault) => {
    connect('r1');
    let pausedMs = 0;
    const nowMs = () => clock.nowMs() + pausedMs;
    const pausable = { nowMs, wallMs: () => clock.wallMs(), after: clock.after.bind(clock) };
    new RemoteLiveness({ ...context(), clock: pausable }, term.signal);
    silence('r1');
    await clock.settleFor(55_000);
    servers.s2.heardUntilMs.clear();
    if (fault === 'pause') pausedMs = 600_000;
    else lead();
    await clock.settleFor(25_000);
    servers.s2.heardUntilMs.set('r1', Infinity);
    await clock.settleFor(100_000);
    expect(harness.newEvents()).toEqual([]);
    expect(harness.fsm.state.remoteSilentMs.size).toBe(0);
  },
);

test('a failed host that is heard again returns without a call, and says why it was gone', async () => {
  connect('r1');
  lead();
  silence('r1');
  await clock.settleFor(100_000);
  servers.s3.heardUntilMs.set('r1', Infinity);
  await clock.settleFor(6_000);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.recovered',
    Evidence: { Absence: 'unreachable' },
  });
});

test('a host that sleeps leaves instead of failing', async () => {
  connect('r1', { sleeps: true });
  const liveness = lead();
  silence('r1');
  await clock.settleFor(200_000);
  await liveness.ensureNode(remoteIdentityOf('r1', { sleeps: true }));
  expect(harness.events).toMatchObject([{ Kind: 'node.left' }, { Kind: 'node.joined' }]);
});

test('an announced leave is logged, and only a new run of the agent brings the node back', async () => {
  connect('r1');
  const liveness = lead();
  await clock.settleFor(5_000);
  servers.s2.leftMs.set('r1', clock.nowMs());
  silence('r1');
  expect(await secondsUntilGone('r1')).toBeLessThanOrEqual(2);
  await expect(liveness.ensureNode(remoteIdentityOf('r1'))).rejects.toMatchObject({ code: 'BUSY' });
  const restart = { state: 'left', reason: 'agent_restarted', kill: null, isStartKnown: true } as const;
  report = { ...report, gaps: [{ ...restart, fromAgoMs: 2_000, untilAgoMs: 100, ranForMs: 100 }] };
  await liveness.ensureNode(remoteIdentityOf('r1'));
  expect(harness.newEvents()).toEqual(['node.left alive>left', 'node.joined left>alive']);
});

test('leaves and returns count against the rate limit of the node, which never delays a recovery', async () => {
  connect('r1');
  const limits = new RateLimits({ ...context(), retention: { eventsMax: 8 } } as never, {
    ...nodeLimitsDefault,
    rowsMax: 2,
    eventsPerSecond: 0.001,
  });
  const liveness = new RemoteLiveness(
    { ...context(), chargeNode: (node, cost) => limits.take({ kind: 'node', node }, cost) },
    term.signal,
  );
  const comeBack = () => liveness.ensureNode(remoteIdentityOf('r1'));
  const leave = async () => {
    silence('r1');
    await context().propose(leaveCommand(harness.fsm.state.catalog.node('r1')!, 'leave'));
    await clock.settleFor(60_000);
  };
  for (let count = 0; count < 2; count++) {
    await leave();
    await comeBack();
  }
  harness.failed('r1');
  await comeBack();
  await leave();
  await expect(comeBack()).rejects.toMatchObject({ code: 'RATE_LIMITED' });
  await clock.settleFor(1_000_000);
  await comeBack();
  expect(stateOf('r1')).toBe('alive');
});

test('a leave after which the agent has run does not turn a later crash into a shutdown', async () => {
  connect('r1');
  servers.s3.leftMs.set('r1', clock.nowMs());
  await clock.settleFor(20_000);
  lead();
  await clock.settleFor(5_000);
  expect(servers.s3.leftMs.size).toBe(0);
  silence('r1');
  await secondsUntilGone('r1');
  expect(harness.newEvents()).toEqual(['node.failed alive>failed']);
});

test('gossip neither fails a remote host nor brings it back, and a failed remote host is reaped', async () => {
  connect('r1');
  const gossip = new FakeGossip();
  const limits = { reconnectTimeoutMs: 200_000 };
  const clusterMs = () => harness.clusterMs + clock.nowMs();
  new Liveness({ ...context(gossip), limits, clusterMs }, term.signal);
  gossip.setMember('r1', { state: 'failed' });
  await clock.settleFor(70_000);
  expect(stateOf('r1')).toBe('alive');
  harness.failed('r1');
  gossip.setMember('r1');
  await clock.settleFor(70_000);
  expect(stateOf('r1')).toBe('failed');
  gossip.setMember('r1', { state: 'failed' });
  await clock.settleFor(120_000);
  expect(stateOf('r1')).toBeUndefined();
});
