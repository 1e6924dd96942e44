import { expect, test } from 'vitest';
import { callLeader } from '../../sim/system/applying.ts';
import type { WholeSystem } from '../../sim/system/cluster.ts';
import { notifySettings } from '../../sim/system/receivers.ts';
import { startSystem } from '../leader/self-monitoring/system.ts';

const steady = notifySettings.receivers![0]!;
const noRules = { receivers: [], routes: [], heartbeat: undefined };
const apply = (system: WholeSystem, notify: unknown) =>
  callLeader(system, 'fleet.put', {
    definitions: [],
    notify: JSON.stringify(notify),
    prune: false,
    dryRun: false,
    by: '',
  });

test('moving the rules from files to apply and back notifies no open problem again', async () => {
  const { system, wait, told, setShop } = await startSystem(1);
  setShop(false);
  await wait(70);
  for (const notify of [{ receivers: notifySettings.receivers }, 'files']) {
    expect((await apply(system, notify)).rerouted.count).toBe(0);
    await wait(20);
  }
  setShop(true);
  await wait(40);
  expect(told()).toEqual(['firing shop', 'resolved shop']);
});

test('a later server uses the applied rules, and so does a server that restarts alone', async () => {
  const { system, leader, wait, told, setShop } = await startSystem(3, noRules);
  await apply(system, { receivers: [steady], heartbeat: notifySettings.heartbeat });
  await wait(3);
  expect(system.receivers.heartbeatsMs).toHaveLength(1);
  const added = [system.addHost('later-1', true), system.addHost('later-2', true)];
  for (const host of added) host.start();
  await wait(40);
  system.transferLeadership(added[0]!);
  await wait(5);
  expect(added[0]!.isLeader).toBe(true);
  setShop(false);
  await wait(30);
  for (const host of system.servers) host.end('power');
  leader.start();
  await wait(100);
  expect(told()).toEqual(['firing shop', 'quorum_lost']);
});

test('a receiver that the servers do not allow is not used, and the other receivers are told', async () => {
  const { system, wait, told, setShop } = await startSystem(3, noRules);
  const { warnings } = await apply(system, {
    receivers: [steady, { name: 'run', type: 'exec', args: ['/bin/true'] }],
  });
  expect(warnings).toEqual([
    expect.stringMatching(/^on \S+, \S+ .*\S+, the receiver run cannot be used, .*allow: \[programs\]/),
  ]);
  setShop(false);
  await wait(150);
  expect(told()).toEqual(['firing shop', 'firing _server_delivery']);
  expect(system.receivers.arrivals).toHaveLength(2);
  const status = await callLeader(system, 'GET /v1/notify/status', { param: '', query: '' });
  expect(status.Warnings).toEqual(Array(3).fill(expect.stringContaining('the receiver run cannot be used')));
});
