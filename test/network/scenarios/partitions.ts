/** No packets pass between some hosts. */
import { setTimeout as pause } from 'node:timers/promises';
import { clients, except, hosts, servers, zoneB } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';

export const partitions: Record<string, Scenario> = {
  async 'stale-leader'({ faults, expect, leader, followers: [follower] }) {
    faults.isolate(follower, ...zoneB);
    await Promise.all([expect.nodeFailed('a6'), pause(50_000)]);
    faults.repairNetwork();
    await pause(2_000);
    await faults.transferLeadership(leader, follower);
  },

  async 'leader-in-minority'({ faults, expect, leader }) {
    faults.isolate(leader, ...zoneB);
    await Promise.all([...[leader, ...zoneB].map((host) => expect.nodeFailed(host)), pause(50_000)]);
  },

  async 'leader-without-clients'({ faults, expect, leader, followers: [follower] }) {
    faults.cut([leader], clients);
    await pause(60_000);
    await expect.output(follower, `why ${leader}`, /cannot reach/);
    await faults.powerOff('a6');
    await expect.nodeFailed('a6');
  },

  async 'short-splits'({ faults, leader, followers }) {
    for (const [round, seconds] of [4, 8, 12, 6, 10, 7].entries()) {
      faults.isolate(round < 4 ? followers[0] : leader, ...zoneB);
      await pause(seconds * 1_000);
      faults.repairNetwork();
      await pause(5_000);
    }
  },

  async 'rejecting-firewall'({ faults, expect }) {
    faults.cut(zoneB, except(clients, ...zoneB), { reject: true });
    await Promise.all([expect.warning(/cannot reach/), pause(60_000)]);
    await expect.output('s1', 'why a6', /cannot reach/);
  },

  async 'zone-without-host'({ faults, expect }) {
    faults.cut(zoneB, ['a1']);
    await Promise.all([expect.warning(/cannot reach a1/), pause(60_000)]);
    await expect.output('s1', 'why a1', /cannot reach a1/);
  },

  async 'one-way-host'({ faults, expect }) {
    // It still sends, and tells the others that it suspects them.
    faults.block(hosts, ['a6']);
    await Promise.all([expect.nodeFailed('a6'), pause(50_000)]);
  },

  async 'one-way-leader'({ faults, expect, leader }) {
    faults.block(hosts, [leader]);
    faults.setCheck('a1', 'critical');
    await Promise.all([expect.serviceFailed('a1'), expect.nodeFailed(leader), pause(50_000)]);
  },

  async 'host-and-server-lost'({ cluster, faults, expect }) {
    const used = except(clients, 'a6').flatMap((host) => cluster.network.serversOf(host));
    const load = (server: string) => used.filter((other) => other === server).length;
    faults.isolate(servers.toSorted((a, b) => load(b) - load(a))[0]!);
    await faults.kill('a6');
    await expect.nodeFailed('a6');
    await expect.output('a1', 'why a6', /failed/);
  },

  async 'result-waits'({ cluster, faults }) {
    faults.cut(['a1'], cluster.network.serversOf('a1').slice(0, 1));
    faults.setCheck('a1', 'critical');
    await pause(4_000);
    faults.setCheck('a1', 'passing');
    await pause(20_000);
  },

  async 'server-without-peers'({ cluster, faults, expect }) {
    const server = cluster.network.serversOf('a1')[0]!;
    faults.cut([server], except(servers, server));
    await pause(5_000);
    faults.setCheck('a2', 'critical');
    await Promise.all([expect.serviceFailed('a2'), pause(70_000)]);
    await expect.notification(new RegExp(`Server ${server} gets no answer from 2 of the 3 servers`));
  },
};
