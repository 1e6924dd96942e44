/**
 * Gossip events about stalls, in the simulation of the whole system. For `_agent_sync` see
 * test/sim/system/blocked-port.release.test.ts.
 */
import { expect, test } from 'vitest';
import { stalledEvent } from '../../../agent/gossip/runtime/main-thread-watchdog.ts';
import { WholeSystem } from '../../sim/system/cluster.ts';

const root = '5b1f0c52-8f0e-4d55-9c3a-0f6a1d2e7b44';
/** The leader has no token for its calls, which must work with default deny. */
const settings = {
  acl: { defaultPolicy: 'deny', downPolicy: 'extend-cache', tokenTtlMs: 30_000, keepsTokens: false },
  aclTokens: { initialManagement: root, agent: root, default: '', dns: '', agentRecovery: '' },
} as const;

async function start() {
  const system = await WholeSystem.create({ seed: 'stall', servers: 3, agents: 3, settings });
  system.start();
  await system.clock.settleFor(20_000);
  const sendHint = (Node: string) => {
    const payload = Buffer.from(JSON.stringify({ Node, Ms: 5_000 }));
    void system.leader!.api!.gossip!.membership.fireEvent({ name: stalledEvent, payload, coalesce: false });
  };
  const events = () =>
    system.referenceLog.events
      .filter(({ Check }) => Check === '_agent_stalled')
      .map(({ Kind, Node, To }) => [Kind, Node, To]);
  return { system, sendHint, events };
}

test('a false gossip event writes no check for an agent that answers, has no connection, or is unknown', async () => {
  const { system, sendHint, events } = await start();
  const unconnected = system.hosts.at(-1)!;
  system.tcp.blocked.add(unconnected.host.site);
  unconnected.end('kill');
  unconnected.start();
  await system.clock.settleFor(30_000);
  for (const { name } of [...system.hosts, { name: 'unknown' }]) sendHint(name);
  await system.clock.settleFor(20_000);
  expect(events()).toEqual([]);
});

test('followers and client agents that do not answer get one critical check, until they sync again', async () => {
  const { system, sendHint, events } = await start();
  for (const host of system.hosts.filter(({ isLeader }) => !isLeader)) {
    // Shorter than failure detection, so the host stays alive in gossip.
    host.pause();
    sendHint(host.name);
    sendHint(host.name);
    await system.clock.settleFor(4_200);
    host.resume();
    await system.clock.settleFor(130_000);
    expect(events().filter(([, node]) => node === host.name)).toEqual([
      ['check.added', host.name, 'critical'],
      ['problem.opened', host.name, 'critical'],
      ['alert.opened', host.name, 'critical'],
      ['check.removed', host.name, ''],
      ['problem.resolved', host.name, 'passing'],
      ['alert.resolved', host.name, 'passing'],
    ]);
  }
});

test('a server that does not answer does not make its client agents count as stalled', async () => {
  const { system, sendHint, events } = await start();
  for (const follower of system.servers.filter(({ isLeader }) => !isLeader)) {
    follower.pause();
    for (const { name, isServer } of system.hosts) if (!isServer) sendHint(name);
    await system.clock.settleFor(4_200);
    follower.resume();
    await system.clock.settleFor(10_000);
  }
  expect(events()).toEqual([]);
});
