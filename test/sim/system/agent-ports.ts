/** The simulated host of an agent, in place of the real one of `openHost`. */

import type { HttpContext } from '../../../agent/api/http/context.ts';
import { loadGossipHost, startGossip } from '../../../agent/gossip/runtime/gossip-client.ts';
import { loadGossipCluster, loadRemoteCluster } from '../../../agent/run/agent.ts';
import type { AgentHost } from '../../../agent/run/start/context.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import type { Disk, Endpoint } from '../../../proto/runtime/host.ts';
import type { SimHost } from '../machine/host.ts';
import type { VirtualNetwork } from '../machine/network.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { VirtualTcp } from '../machine/tcp.ts';
import { VirtualTransport } from './gossip-transport.ts';

// The agent imports these when it needs them. They are loaded in advance, because virtual time does not wait
// for `import()`.
await Promise.all([loadGossipHost(), loadGossipCluster(), loadRemoteCluster()]);
await checkTypes({} as CheckHost).load('tcp');

export interface AgentPortsOptions {
  readonly host: SimHost;
  readonly process: VirtualProcess;
  readonly disk: Disk;
  /** Keeps its files until the host boots. */
  readonly memory: Disk;
  readonly random: SeededRandom;
  readonly network: VirtualNetwork;
  /** The agent has opened its gossip port, so other members can reach it. */
  onGossip?(): void;
  readonly tcp: VirtualTcp;
  /** Whether a program of this host, or a device, accepts a connection. */
  isListening(target: Endpoint): boolean;
  /** False if a fault of this host keeps it from even trying to connect. */
  canTry(to: Endpoint): boolean;
  /** The agent is ready to answer its HTTP API. */
  onApi(api: HttpContext): void;
}

/** Duration of a TCP check. */
const connectMs = 1;

export function agentPorts(options: AgentPortsOptions): AgentHost {
  const { host, process, disk, random, network, tcp, onApi } = options;
  const defer = (run: () => void) => void process.after(0, run);
  return {
    clock: process,
    random,
    disk,
    runtimeFolder: { disk: options.memory, path: '/run/rollcall' },
    bootId: `${host.name} ${host.boots}`,
    bootedMs: host.bootedMs,
    network: tcp.ofProcess(host, process),
    defer,
    checkHost: checkHost(options),
    startGossip: (settings) => {
      let transport: VirtualTransport;
      const ports = {
        clock: process,
        random: random.fork('gossip'),
        disk,
        openTransport: async (wanted: ConstructorParameters<typeof VirtualTransport>[2]) => {
          transport = new VirtualTransport(network, process, wanted);
          host.onEnd(() => void transport.close());
          options.onGossip?.();
          return transport;
        },
      };
      return startGossip(settings, { ports, defer });
    },
    startHttp: async (api, address) => {
      onApi(api);
      return { address, stop: async () => {} };
    },
    httpsCertificates: () => null,
    startDns: async (_context, address) => ({ address, stop: async () => {} }),
  };
}

/** TCP checks connect to simulated programs. The simulation has no other check types. */
function checkHost({ process, isListening, canTry }: AgentPortsOptions): AgentHost['checkHost'] {
  const dialer = {
    tcp: ({ target }: { readonly target: Endpoint }) =>
      new Promise((resolve, reject) => {
        process.after(connectMs, () => {
          if (!canTry(target)) reject(new NetworkError('EMFILE', 'too many open files', true));
          else if (isListening(target)) resolve({ certificate: null });
          else reject(new NetworkError('ECONNREFUSED', `connect ECONNREFUSED ${target.host}:${target.port}`));
        });
      }),
  };
  const sandbox = { killOrphans: async () => {}, stop: async () => {}, orphansKilled: 0 };
  return { clock: process, dialer, sandbox, restrictedTo: () => ({}) } as unknown as AgentHost['checkHost'];
}
