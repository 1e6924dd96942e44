import { expect, test } from 'vitest';
import { WholeSystem } from './cluster.ts';

async function started(seed: string): Promise<WholeSystem> {
  const system = await WholeSystem.create({ seed, servers: 3, agents: 1 });
  system.clients[0]!.programs = [{ name: 'web', port: 80, isUp: true }];
  system.start();
  await system.clock.settleFor(40_000);
  return system;
}

/** Lets the program of the client agent fail, and returns what a receiver is told in the next 90 s. */
async function notifiedAfterFailure({ clients, clock, receivers }: WholeSystem): Promise<string[]> {
  clients[0]!.programs[0]!.isUp = false;
  await clock.settleFor(90_000);
  return receivers.arrivals
    .filter(({ notification }) => notification.receiver === 'steady')
    .flatMap(({ notification }) => notification.alerts.map(({ node, status }) => `${node} ${status}`));
}

test.each([700, 2_000, 5_000])('with flushes of %i ms on all servers, a failure is notified', async (ms) => {
  const system = await started(`slow disks ${ms}`);
  for (const { host } of system.servers) host.disk.slowFlushMs = ms;
  expect(await notifiedAfterFailure(system)).toEqual(['a1 critical']);
  const { leader } = system;
  const elections = () => system.timeline.filter((line) => line.includes('leader.elected')).length;
  const before = elections();
  system.clients[0]!.programs[0]!.isUp = true;
  await system.clock.settleFor(60_000);
  expect([system.leader, elections()]).toEqual([leader, before]);
  expect(system.receivers.arrivals.at(-1)!.notification.title).toMatch(/web( on a1)? has recovered/);
});

test.each([
  [2_000, 2_000],
  [0, 5_000],
])('servers with flushes of %i and %i ms replace a leader that was killed', async (...flushesMs) => {
  const system = await started(`slow election ${flushesMs}`);
  const leader = system.leader!;
  for (const [n, { host }] of system.servers.filter((each) => each !== leader).entries())
    host.disk.slowFlushMs = flushesMs[n]!;
  leader.end('kill');
  const notified = await notifiedAfterFailure(system);
  expect(notified).toContain('a1 critical');
});

test.each([5_000, 40_000])('with flushes of %i ms, the alarm names the slow disk', async (ms) => {
  const system = await started(`very slow disks ${ms}`);
  for (const { host } of system.servers) host.disk.slowFlushMs = ms;
  await notifiedAfterFailure(system);
  const alarm = system.receivers.arrivals.find(({ notification }) => notification.kind === 'quorum_lost');
  expect(alarm?.notification.text).toMatch(/The disk of server s\d is slow.*raft_multiplier/);
});
