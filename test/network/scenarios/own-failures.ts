/** rollcall cannot record or deliver, or is close to that. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { servers } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';

export const ownFailures: Record<string, Scenario> = {
  async 'disk-full'({ faults, expect, leader, followers: [follower] }) {
    faults.fillDisk(follower, 4);
    await expect.notification(new RegExp(`${follower}.* has a warning.*(free|full)`, 's'));
    faults.fillDisk(follower);
    await faults.writeToCatalog(leader);
    await Promise.all([
      expect.notification(new RegExp(`${follower}.*(ENOSPC|no space|is full)`, 'is')),
      pause(30_000),
    ]);
    await expect.output(leader, `why ${follower}`, /ENOSPC|no space|is full/i);
  },

  async 'all-disks-full'({ faults, expect, leader }) {
    for (const server of servers) faults.fillDisk(server);
    await faults.writeToCatalog(leader);
    faults.setCheck('a1', 'critical');
    await Promise.all([expect.heartbeatStops(), pause(45_000)]);
    await expect.heartbeatStops();
  },

  async 'large-packets-dropped'({ faults, expect }) {
    faults.block(servers, servers, { match: 'meta length > 1000' });
    faults.setCheck('a1', 'critical', 'a long output '.repeat(200));
    await Promise.all([expect.notification(/^quorum_lost/), expect.heartbeatStops(), pause(90_000)]);
  },

  async 'no-quorum'({ faults, expect, followers }) {
    for (const follower of followers) await faults.kill(follower);
    await faults.powerOff('a6');
    await Promise.all([expect.notInDns('a6'), expect.notification(/^quorum_lost/), expect.heartbeatStops()]);
    await faults.resume(followers[0]);
    await Promise.all([expect.nodeFailed('a6'), expect.nodeFailed(followers[1])]);
  },

  async 'voter-shut-down'({ faults, expect, leader, followers: [follower] }) {
    await faults.kill(follower, 'SIGTERM');
    await Promise.all([expect.notification(/(more|further|other) servers?/i), pause(30_000)]);
    await expect.output(leader, 'operator raft list-peers', new RegExp(`${follower}.*(left|unreachable)`));
  },

  async 'leader-without-receiver'({ faults, expect, leader }) {
    faults.blockReceiver([leader], 'pager');
    faults.setCheck('a1', 'critical');
    await expect.serviceFailed('a1');
  },

  async 'receiver-unreachable'({ faults, expect }) {
    faults.blockReceiver(servers, 'pager');
    faults.setCheck('a1', 'critical');
    await expect.notification(/pager/, 'chat');
    faults.repairNetwork();
    await expect.serviceFailed('a1');
  },

  async 'all-receivers-unreachable'({ faults, expect }) {
    faults.blockReceiver(servers, 'pager');
    faults.blockReceiver(servers, 'chat');
    faults.setCheck('a1', 'critical');
    await expect.heartbeatStops();
    faults.repairNetwork();
    await expect.serviceFailed('a1');
  },

  async 'damaged-state-file'({ cluster, faults, expect }) {
    await faults.kill('a1');
    const file = join(cluster.dataDir('a1'), 'local/rows.state.json');
    const text = readFileSync(file, 'utf8');
    if (!text.includes('"id"')) throw new Error(`${file} has no id to change`);
    writeFileSync(file, text.replace('"id"', '"ie"'));
    await faults.resume('a1');
    await expect.warning(/rows\.state\.json/);
    faults.setCheck('a1', 'critical');
    await expect.serviceFailed('a1');
  },
};
