/** Links and disks that work, but slowly. */
import { setTimeout as pause } from 'node:timers/promises';
import { servers, zoneB } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';

export const slowness: Record<string, Scenario> = {
  // Between two of these hosts, a round trip takes longer than the timeout of a probe.
  async 'slow-links'({ faults, expect, leader }) {
    for (const host of [leader, ...zoneB]) await faults.slowLink(host, 400);
    await pause(45_000);
    faults.setCheck('a5', 'critical');
    await expect.serviceFailed('a5');
    await faults.powerOff('a6');
    await expect.nodeFailed('a6');
  },

  async 'very-slow-links'({ faults, expect, leader }) {
    for (const host of [leader, 'a6']) await faults.slowLink(host, 2_000);
    await Promise.all([expect.warning(/cannot reach a6/), pause(60_000)]);
    faults.setCheck('a1', 'critical');
    await expect.serviceFailed('a1');
  },

  async 'slow-disks'({ faults, expect, leader }) {
    for (const host of [leader, 'a1']) await faults.slowDisk(host, 3_000);
    await pause(20_000);
    faults.setCheck('a1', 'critical');
    await expect.serviceFailed('a1');
    await faults.powerOff('a6');
    await Promise.all([expect.nodeFailed('a6'), pause(30_000)]);
  },

  async 'all-disks-slow'({ faults, expect }) {
    for (const server of servers) await faults.slowDisk(server, 5_000);
    faults.setCheck('a1', 'critical');
    // DNS is not expected in time: a write takes about a minute.
    await Promise.all([
      expect.notification(/^firing web on a1/),
      expect.notification(/The disk of server s\d is slow/),
    ]);
  },
};
