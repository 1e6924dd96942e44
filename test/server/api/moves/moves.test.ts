import { expect, test } from 'vitest';
import type { ServerLoad } from '../../../../proto/rpc/rpc.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { type DrainPorts, drain } from '../../../../server/api/moves/drain.ts';
import { rebalance } from '../../../../server/api/moves/rebalance.ts';
import type { MovableAgent } from '../../../../server/host.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

/** Servers with so many remote agents. All servers together accept 50 connections a second. */
function fleetOf(...counts: number[]) {
  const clock = new VirtualClock();
  const random = new SeededRandom('moves');
  const end = new AbortController();
  const servers = counts.map(() => new Set<MovableAgent>());
  const othersOf = (own: number) => [...servers.keys()].filter((server) => server !== own);
  let busyUntilMs = 0;
  const connect = (server: number) => {
    const agent: MovableAgent = {
      isRemote: true,
      receivedMs: () => 0,
      move: async () => {
        fleet.attempts += 1;
        busyUntilMs = Math.max(busyUntilMs, clock.nowMs()) + fleet.handshakeMs;
        fleet.longestWaitMs = Math.max(fleet.longestWaitMs, busyUntilMs - clock.nowMs());
        await sleep(clock, busyUntilMs - clock.nowMs());
        const next = fleet.route(server);
        servers[server]!.delete(agent);
        connect(next);
        return next !== server;
      },
    };
    servers[server]!.add(agent);
  };
  const loadOf = (server: number): ServerLoad => ({
    name: `s${server}`,
    state: 'serving',
    clientAgents: 0,
    remoteAgents: servers[server]!.size,
    ...(server > 0 && fleet.others),
  });
  const portsOf = (server: number): DrainPorts => ({
    clock,
    logger: { debug() {}, info() {}, warn() {}, error() {} },
    agents: () => [...servers[server]!],
    ownLoad: () => loadOf(server),
    connectedServers: () => othersOf(server).map(String),
    rpc: (id) => ({ call: async () => loadOf(Number(id)) as never }),
    leaderlessMs: () => fleet.leaderlessMs,
    giveUpLeadership: async () => {},
    closeRemotePort() {},
  });
  const fleet = {
    clock,
    end,
    portsOf,
    attempts: 0,
    longestWaitMs: 0,
    handshakeMs: 20,
    leaderlessMs: 0,
    others: {} as Partial<ServerLoad>,
    route: (from: number) => random.pick(othersOf(from)),
    counts: () => servers.map(({ size }) => size),
    /** Drains the first server, and returns the seconds that it took. */
    async drain() {
      const startMs = clock.nowMs();
      const ended = drain(portsOf(0), end.signal).then(() => clock.nowMs());
      await clock.settleFor(200_000);
      return ((await ended) - startMs) / 1_000;
    },
    rebalance() {
      for (const server of servers.keys()) void rebalance(portsOf(server), end.signal);
    },
  };
  for (const [server, count] of counts.entries()) for (let n = 0; n < count; n++) connect(server);
  return fleet;
}
type Fleet = ReturnType<typeof fleetOf>;

test('a stopping server moves 5,000 agents as fast as the others accept them, without a long queue', async () => {
  const fleet = fleetOf(5_000, 0, 0);
  expect([await fleet.drain(), fleet.counts()[0]]).toEqual([100, 0]);
  expect(fleet.longestWaitMs).toBeLessThan(1_500);
});

test.each([
  [10, 2.5],
  [5_000, 120],
])('a server whose %i agents do not answer stops after %d s', async (count, seconds) => {
  expect(await Object.assign(fleetOf(count, 0, 0), { handshakeMs: 1e6 }).drain()).toBe(seconds);
});

test('a client agent that cannot move to the emptiest server may then choose any', async () => {
  const { portsOf, end } = fleetOf(0, 0, 0);
  const advice: Array<string | undefined> = [];
  const move = async (to?: string) => {
    advice.push(to);
    return false;
  };
  await drain({ ...portsOf(0), agents: () => [{ isRemote: false, receivedMs: () => 0, move }] }, end.signal);
  expect(advice).toEqual(['s1', undefined]);
});

test('a server asks no agent if there is nowhere to go', async () => {
  const changes = [
    { others: { state: 'stopping' } },
    { others: { remoteAgents: null } },
    { leaderlessMs: 1 },
  ];
  for (const fleet of [fleetOf(100), ...changes.map((each) => Object.assign(fleetOf(100, 0, 0), each))])
    expect([await fleet.drain(), fleet.attempts]).toEqual([0, 0]);
});

test.each<[string, (fleet: Fleet) => unknown]>([
  ['a second signal arrives', ({ end }) => end.abort()],
  ['the other servers stop too', ({ others }) => Object.assign(others, { state: 'stopping' })],
  ['the quorum is lost', (fleet) => Object.assign(fleet, { leaderlessMs: 11_000 })],
])('the moves end when %s', async (_, change) => {
  const fleet = fleetOf(5_000, 0, 0);
  fleet.clock.after(4_500, () => void change(fleet));
  expect(await fleet.drain()).toBeLessThanOrEqual(5);
});

test.each([[[6_250, 3_750, 0]], [[10_000, 0, 0]], [[4_000, 3_000, 2_000, 1_000, 0]]])(
  'the agents %j are balanced within five minutes, and then stay',
  async (counts) => {
    const fleet = fleetOf(...counts);
    fleet.rebalance();
    await fleet.clock.settleFor(300_000);
    expect(Math.max(...fleet.counts())).toBeLessThanOrEqual((1.2 * 10_000) / counts.length);
    await fleet.clock.settleFor(120_000);
    const { attempts } = fleet;
    await fleet.clock.settleFor(300_000);
    expect(fleet.attempts).toBe(attempts);
  },
);

test.each<[string, Fleet['route']]>([
  ['is sticky', (from) => from],
  ['lacks a server', (from) => 1 - from],
])('the attempts become rare behind a load balancer that %s', async (_, route) => {
  const fleet = Object.assign(fleetOf(150, 150, 0), { route });
  fleet.rebalance();
  await fleet.clock.settleFor(40 * 60_000);
  const { attempts } = fleet;
  await fleet.clock.settleFor(20 * 60_000);
  expect([attempts > 0, fleet.attempts]).toEqual([true, attempts]);
});
