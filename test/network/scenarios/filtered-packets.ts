/** Only some packets pass, so every running agent can still exchange messages with the servers. */
import { setTimeout as pause } from 'node:timers/promises';
import { clients, hosts, servers } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';

/** Filters the packets between all hosts for some time, and then one host dies. */
function hostDiesWith(match: string, afterMs: number): Scenario {
  return async ({ faults, expect }) => {
    faults.block(hosts, hosts, { match });
    await pause(afterMs);
    await faults.powerOff('a6');
    await expect.nodeFailed('a6');
    await expect.output('s1', 'why a6', /failed/);
  };
}

export const filteredPackets: Record<string, Scenario> = {
  'udp-blocked': hostDiesWith('meta l4proto udp', 20_000),

  'packet-loss': hostDiesWith('numgen random mod 100 < 30', 60_000),

  async 'tcp-blocked'({ faults, expect }) {
    faults.cut(['a6'], hosts, { match: 'meta l4proto tcp' });
    faults.setCheck('a6', 'critical');
    await Promise.all([expect.notification(/a6/), pause(60_000)]);
  },

  async 'rpc-port-blocked'({ faults, expect }) {
    faults.block(clients, servers, { match: 'tcp dport 8300' });
    faults.setCheck('a6', 'critical');
    await Promise.all([expect.notification(/a6|and 3 more/), pause(60_000)]);
  },

  async 'gossip-port-blocked'({ faults, expect }) {
    for (const match of ['th dport 8301', 'th sport 8301']) faults.cut(['a6'], hosts, { match });
    await Promise.all([expect.warning(/cannot reach a6/), pause(60_000)]);
    await expect.output('s1', 'why a6', /cannot reach/);
    // Gossip already has the host as failed, and will not report it again.
    await faults.powerOff('a6');
    await expect.nodeFailed('a6');
  },
};
