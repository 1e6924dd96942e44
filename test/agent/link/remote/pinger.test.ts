import { expect, test } from 'vitest';
import { Pinger } from '../../../../agent/link/remote/pinger.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

function start() {
  const clock = new VirtualClock();
  const startMs = clock.nowMs();
  const server = { answers: true, hasLeader: true, answeredMs: startMs, ledMs: startMs };
  const changes: string[] = [];
  const ping = () => {
    if (!server.answers) return new Promise<never>(() => {});
    server.answeredMs = clock.nowMs();
    if (server.hasLeader) server.ledMs = clock.nowMs();
    return Promise.resolve({ hasLeader: server.hasLeader, leaderlessMs: clock.nowMs() - server.ledMs });
  };
  const onChange = (health: string) => changes.push(`${health} at ${(clock.nowMs() - startMs) / 1_000}`);
  new Pinger(
    { clock, intervalMs: 10_000, receivedMs: () => server.answeredMs, ping, onChange },
    { hasLeader: true },
  );
  return { clock, server, changes };
}

test('a connection is silent two intervals after its last data, and good again with the next answer', async () => {
  const { clock, server, changes } = start();
  await clock.settleFor(15_000);
  server.answers = false;
  await clock.settleFor(20_000);
  server.answers = true;
  await clock.settleFor(10_000);
  expect(changes).toEqual(['silent at 30', 'good at 40']);
});

test('a short election starts no search, but a server that stays without a leader does', async () => {
  const { clock, server, changes } = start();
  server.hasLeader = false;
  await clock.settleFor(11_000);
  server.hasLeader = true;
  await clock.settleFor(5_000);
  expect(changes).toEqual([]);
  server.hasLeader = false;
  await clock.settleFor(10_000);
  expect(changes).toEqual(['noLeader at 25']);
});

test('an election of 9 s starts no search, and a new leader ends a search before the next regular ping', async () => {
  const { clock, server, changes } = start();
  await clock.settleFor(9_000);
  Object.assign(server, { hasLeader: false, ledMs: clock.nowMs() });
  await clock.settleFor(12_000);
  server.hasLeader = true;
  await clock.settleFor(5_000);
  expect(changes).toEqual(['noLeader at 20', 'good at 22.5']);
});

test.each([
  { spreadMs: 0, pings: 8 },
  { spreadMs: 30_000, pings: 2 },
])('without a leader and with a spread of $spreadMs ms, an agent pings $pings times in 20 s', async (row) => {
  const clock = new VirtualClock();
  const answer = { hasLeader: false, spreadMs: row.spreadMs };
  let pings = 0;
  const ping = async () => {
    pings += 1;
    return answer;
  };
  new Pinger({ clock, intervalMs: 10_000, receivedMs: () => clock.nowMs(), ping, onChange() {} }, answer);
  await clock.settleFor(20_500);
  expect(pings).toBe(row.pings);
});
