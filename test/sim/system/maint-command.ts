/** Web hosts that run `rollcall maint -- COMMAND`. The test plays the caller. */
import type { MaintRequest } from '../../../agent/local/maint-commands.ts';
import { callLeader } from './applying.ts';
import { WholeSystem } from './cluster.ts';
import { startEnrolled } from './enrollment.ts';
import type { SystemHost } from './host.ts';
import { checkOf } from './planned-work.ts';

/** Each of the hosts `a1`, `a2` … has the service `shop`, whose check connects to the device `web-a1` … */
export async function webHosts(servers: number, agents: number, checkKeys = {}, more: object[] = []) {
  const system = await WholeSystem.create({ seed: 'work', servers, agents });
  const { clock, devices } = system;
  const messages: string[] = [];
  for (const host of system.hosts) {
    host.programs = [];
    devices.add(`web-${host.name}`);
    host.serverPorts = () => ({
      makeReceiver: async ({ name }) => ({
        name,
        async send({ title, text }) {
          messages.push(`${title}\n${text}`);
          return { kind: 'delivered', detail: '' };
        },
      }),
    });
  }
  const fileOf = ({ name, isServer }: SystemHost) =>
    isServer
      ? { notify: { receivers: [{ type: 'webhook', name: 'ops', url: 'https://example.com' }] } }
      : {
          services: [
            { name: 'shop', checks: [checkOf(`web-${name}`, { id: 'port', ...checkKeys }), ...more] },
          ],
        };
  await startEnrolled(system, { isEncrypted: false, fileOf });
  await clock.settleFor(10_000);

  const caller = (host: SystemHost, more: Partial<MaintRequest> = {}) => {
    const request = { id: 1, services: [''], reason: 'apt upgrade', durationMs: 300_000, ...more };
    const report = (command: 'waiting' | 'running' | 'finished' | 'cancelled') =>
      host.api!.works.report(request, command);
    return {
      report,
      /** Starts the command of work that waits for no turn. */
      start: () => [report('waiting'), report('running')],
    };
  };
  const seconds = (count: number) => clock.settleFor(count * 1_000);
  /** The reasons of the host's maintenance that the leader has stored. */
  const maintenanceOf = async ({ name: node }: SystemHost) =>
    (await callLeader(system, 'maintenance.list', { node })).rows.map(({ reason }) => reason);
  return { system, devices, messages, caller, seconds, maintenanceOf, host: system.clients[0]! };
}
