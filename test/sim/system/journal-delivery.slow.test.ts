import { describe, expect, test } from 'vitest';
import { withoutProblems } from '../../server/fsm-harness.ts';
import { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

async function start(skewMs = 0) {
  const system = await WholeSystem.create({ seed: 'delivery', servers: 3, agents: 1 });
  const agent = system.hosts[3]!;
  agent.host.shiftWallClock(skewMs);
  system.start();
  await system.clock.settleFor(20_000);
  return { system, agent, checks: agent.api!.local.agentChecks };
}

const pausedServers: Record<string, (system: WholeSystem, agent: SystemHost) => SystemHost[]> = {
  'in a socket': ({ servers }) => servers,
  'on a server without a leader': ({ servers }, { api }) =>
    servers.filter(({ name }) => name !== api!.linkStatus()!.used!.name),
};

describe.each([0, 3_000, -3_600_000])('with a clock that is wrong by %i ms', (skewMs) => {
  test.each(Object.keys(pausedServers))('ObservedAt is right after a wait %s', async (where) => {
    const { system, agent, checks } = await start(skewMs);
    const { clock } = system;
    const paused = pausedServers[where]!(system, agent);
    for (const { host } of paused) host.pause();
    await clock.settleFor(2_500);
    const failedMs = clock.wallMs();
    checks.report('config', 'invalid');
    await clock.settleFor(4_000);
    checks.report('config', null);
    await clock.settleFor(1_500);
    for (const { host } of paused) host.resume();
    await clock.settleFor(20_000);
    const seconds = withoutProblems(system.referenceLog.events)
      .filter(({ Check, To }) => Check === '_agent_config' && To !== 'pending')
      .map(({ ObservedAt }) => (Date.parse(ObservedAt) - failedMs) / 1_000);
    expect(seconds).toEqual([expect.closeTo(0, 0), expect.closeTo(4, 0)]);
  });
});

test('a record that the servers refuse is reported, and does not block those after it', async () => {
  const { system, agent, checks } = await start();
  const before = system.referenceLog.events.length;
  checks.report('config', 'invalid', 'cr1tical' as never);
  checks.report('config', 'invalid');
  const reportedMs = system.clock.wallMs();
  await system.clock.settleFor(2_000);
  const events = withoutProblems(system.referenceLog.events.slice(before)).filter(
    ({ To }) => To !== 'pending',
  );
  expect(events).toMatchObject([
    { Kind: 'journal.lost', Evidence: { Count: 1 } },
    { Check: '_agent_config', To: 'critical' },
    { Check: '_agent_data', To: 'warning' },
  ]);
  expect(agent.api!.journalLength()).toBe(0);
  expect(agent.api!.syncStatus().comparedAtWallMs).toBeGreaterThan(reportedMs);
});

test.each([
  ['fails', true],
  ['recovers', false],
])('a check that %s while the disk is full has no further change after a restart', async (_, wasUp) => {
  const system = await WholeSystem.create({ seed: 'full disk', servers: 3, agents: 6 });
  const { clock, clients } = system;
  const setPrograms = (isUp: boolean) => {
    for (const program of clients.flatMap(({ programs }) => programs)) program.isUp = isUp;
  };
  setPrograms(wasUp);
  system.start();
  await clock.settleFor(30_000);
  for (const { host } of clients) host.disk.isFull = true;
  setPrograms(!wasUp);
  await clock.settleFor(10_000);
  const changes = () =>
    system.referenceLog.events.filter(
      ({ Kind, Check }) => Kind === 'check.changed' && !Check.startsWith('_'),
    );
  const before = changes();
  expect(before.filter(({ From }) => From === (wasUp ? 'passing' : 'critical'))).toHaveLength(12);
  for (const client of clients) {
    client.end('kill');
    client.host.disk.isFull = false;
    client.start();
  }
  await clock.settleFor(30_000);
  expect(changes()).toEqual(before);
});
