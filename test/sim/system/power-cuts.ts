import { expect } from 'vitest';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import type { Notification } from '../../../server/notify/notification.ts';
import { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

/** Starts a cluster with a webhook. */
export async function start(hosts: number, servers = 3) {
  const system = await WholeSystem.create({ seed: 1, servers, agents: hosts - servers });
  const sent: Notification[] = [];
  system.receivers.make = (name) => ({
    name,
    send: async (notification) => {
      sent.push(notification);
      return { kind: 'delivered', detail: 'HTTP 200' };
    },
  });
  const notify = notifyConfigOf({
    receivers: [{ type: 'webhook', name: 'ops', url: 'https://example.com' }],
  });
  for (const host of system.hosts) host.programs = [];
  for (const server of system.servers) server.configure = (config) => ({ ...config, notify });
  system.start();
  await system.clock.settleFor(20_000);
  /**
   * The host is silent at once: it does not even close its connections. It boots after `forMs`, if that is
   * given.
   */
  const cutPower = (host: SystemHost, forMs?: number) => {
    const repair = system.split([host]);
    host.end('power');
    if (forMs === undefined) return;
    system.clock.after(forMs, () => {
      repair();
      host.start();
    });
  };
  const runFor = async (ms: number) => {
    await system.clock.settleFor(ms);
    expect(system.violations.list).toEqual([]);
    expect(system.referenceLog.events.filter(({ Check }) => Check === '_agent_reachability')).toEqual([]);
  };
  return { system, sent, cutPower, runFor };
}
