/** Agents that stop on a working network. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Scenario } from '../scenario.ts';

export const stoppedHosts: Record<string, Scenario> = {
  async 'agent-killed'({ faults, expect }) {
    await faults.kill('a6');
    await expect.nodeFailed('a6');
    await expect.output('a1', 'why a6', /refused/);
  },

  async 'silent-host'({ faults, expect }) {
    await faults.powerOff('a6');
    await expect.nodeFailed('a6');
    await expect.output('a1', 'why a6', /failed/);
  },

  async 'paused-leader'({ faults, expect, leader }) {
    faults.pause(leader);
    faults.setCheck('a1', 'critical');
    await Promise.all([expect.nodeFailed(leader), expect.serviceFailed('a1'), pause(40_000)]);
  },
};
