/** A client agent that connects out, but to which no server can connect. */
import { expect, test } from 'vitest';
import { withoutProblems } from '../../server/fsm-harness.ts';
import { WholeSystem } from './cluster.ts';

/**
 * Starts a cluster whose servers test ports. The hosts in `closed` are behind a stateful firewall: they
 * answer no new socket, but gossip works, because their own pings keep the firewall open.
 */
async function start(servers: number, agents: number) {
  const system = await WholeSystem.create({ seed: 'closed port', servers, agents });
  const closed = new Set<string>();
  const blindServers = new Set<string>();
  for (const server of system.servers) {
    server.serverPorts = () => ({
      testPorts: async ({ name }) => {
        const isOpen = !closed.has(name) && !blindServers.has(server.name);
        if (!isOpen) await new Promise<void>((resolve) => system.clock.after(3_000, resolve));
        return { gossipTcp: isOpen, gossipUdp: isOpen, rpc: true };
      },
    });
  }
  const warningsAfter = async (ms: number) => {
    await system.clock.settleFor(ms);
    expect(system.violations.list).toEqual([]);
    return withoutProblems(system.referenceLog.events)
      .filter(({ Check }) => Check === '_agent_reachability')
      .map(({ Kind, Node, Output }) => `${Kind} ${Node} ${Kind === 'check.removed' ? '' : Output}`.trim());
  };
  return { system, closed, blindServers, warningsAfter, a1: system.clients[0]! };
}

const advice = (start: string) =>
  expect.stringMatching(`^${start}\\. Its agent is running\\. .*firewall.*join-token create --role remote`);

test.each([
  [1, 's1'],
  [3, 's1, s2, s3'],
])('with %i servers, the only client behind a firewall gets and logs the advice', async (servers, names) => {
  const { system, closed, warningsAfter, a1 } = await start(servers, 1);
  const logged: string[] = [];
  a1.logger = { ...a1.logger, warn: (text) => void logged.push(text) };
  closed.add('a1');
  system.start();
  const warning = advice(`check.added a1 ${names} cannot reach a1`);
  expect(await warningsAfter(45_000)).toEqual([warning]);
  expect(await warningsAfter(240_000)).toEqual([warning]);
  expect(logged.filter((text) => text.includes('cannot reach'))).toEqual([
    advice(`${names} cannot reach a1`),
  ]);
  closed.clear();
  expect(await warningsAfter(15_000)).toEqual([warning, 'check.removed a1']);
});

test('the only client of the only server keeps one warning while it answers no ping, as behind NAT', async () => {
  const { system, closed, warningsAfter, a1 } = await start(1, 1);
  closed.add('a1');
  system.start();
  await system.clock.settleFor(5_000);
  system.cut(system.servers, [a1], { traffic: ['gossip-udp', 'gossip-tcp'] });
  expect(await warningsAfter(180_000)).toEqual([advice('check.added a1 s1 cannot reach a1')]);
});

test('two clients behind a firewall get the warning, and not the server or the healthy client', async () => {
  const { system, closed, warningsAfter } = await start(1, 3);
  closed.add('a1').add('a2');
  system.start();
  expect((await warningsAfter(60_000)).sort()).toEqual([
    advice('check.added a1 s1 cannot reach a1'),
    advice('check.added a2 s1 cannot reach a2'),
  ]);
});

test('a new leader keeps the warning', async () => {
  const { system, closed, warningsAfter } = await start(3, 1);
  closed.add('a1');
  system.start();
  expect(await warningsAfter(45_000)).toHaveLength(1);
  system.leader!.end('power');
  expect((await warningsAfter(90_000)).slice(1)).toEqual([]);
});

test('a host to which only the leader cannot connect gets no advice, and neither does a dead host', async () => {
  const { system, closed, blindServers, warningsAfter, a1 } = await start(3, 1);
  for (const server of system.servers) server.start();
  await system.clock.settleFor(10_000);
  blindServers.add(system.leader!.name);
  a1.start();
  expect(await warningsAfter(60_000)).toEqual([]);
  a1.end('power');
  await system.clock.settleFor(30_000);
  a1.start();
  await system.clock.settleFor(2_000);
  closed.add('a1');
  a1.end('power');
  expect(await warningsAfter(60_000)).toEqual([]);
});

test('a server that can no longer connect to any of many clients puts no warning on them', async () => {
  const { system, closed, blindServers, warningsAfter, a1 } = await start(1, 11);
  system.start();
  await system.clock.settleFor(15_000);
  blindServers.add('s1');
  // The return of a host makes the leader test that host before the others.
  a1.end('power');
  await system.clock.settleFor(20_000);
  a1.start();
  expect(await warningsAfter(120_000)).toEqual([]);
  blindServers.clear();
  closed.add('a1');
  expect(await warningsAfter(20_000)).toEqual([advice('check.added a1 s1 cannot reach a1')]);
});
