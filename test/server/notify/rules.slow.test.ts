import { expect, test } from 'vitest';
import { notifySettings } from '../../sim/system/receivers.ts';
import { startSystem } from '../leader/self-monitoring/system.ts';
import { apply, noRules, steady } from './applied-rules.ts';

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
