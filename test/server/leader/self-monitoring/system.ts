/** A simulated cluster with default deny, whose only route matches critical problems. */

import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { WholeSystem } from '../../../sim/system/cluster.ts';
import { notifySettings, receiverNames } from '../../../sim/system/receivers.ts';

const root = '5b1f0c52-8f0e-4d55-9c3a-0f6a1d2e7b44';
const accessControl = {
  acl: { defaultPolicy: 'deny', downPolicy: 'extend-cache', tokenTtlMs: 30_000, keepsTokens: false },
  aclTokens: { initialManagement: root, agent: root, default: '', dns: '', agentRecovery: '' },
} as const;

export async function startSystem(servers = 3, changed: NotifySettings = {}, missingAfterMs = 600_000) {
  const routes = [
    { receiver: [...receiverNames], match: { severity: 'critical' as const } },
    { receiver: 'nobody' },
  ];
  const settings = {
    ...accessControl,
    missingAfterMs,
    notify: notifyConfigOf({ ...notifySettings, routes, ...changed }),
  };
  const system = await WholeSystem.create({ seed: 'self-monitoring', servers, agents: 1, settings });
  const wait = (seconds: number) => system.clock.settleFor(seconds * 1_000);
  system.start();
  await wait(30);
  const leader = system.leader!;
  /** What the receiver `steady` has got. */
  const received = () =>
    system.receivers.arrivals
      .map(({ notification }) => notification)
      .filter(({ receiver }) => receiver === 'steady');
  return {
    system,
    leader,
    followers: system.servers.filter((server) => server !== leader),
    wait,
    received,
    told: () => received().map(({ kind, alerts }) => `${kind} ${alerts[0]?.check ?? ''}`.trim()),
    setShop: (isUp: boolean) => {
      system.clients[0]!.programs[0]!.isUp = isUp;
    },
    /** Whether a heartbeat arrives within the next minute. */
    async hasHeartbeat() {
      const { length } = system.receivers.heartbeatsMs;
      await wait(61);
      return system.receivers.heartbeatsMs.length > length;
    },
  };
}
