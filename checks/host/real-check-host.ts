/**
 * Gives the check types access to this host: network, processes and files. The agent adds the rest of
 * `CheckHost`: the catalog reads for alias checks, and the leader's clock.
 */

import { NetworkError } from '../../proto/runtime/check-host.ts';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../proto/runtime/host-random.ts';
import { lazyImport } from '../../proto/runtime/lazy-import.ts';
import { hasLinuxProc } from '../../proto/runtime/linux.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import type { IpVersion } from '../../proto/schema/definitions.ts';
import { Sandbox, type SandboxOptions } from '../script/sandbox.ts';
import type { AddressFilter, CheckHost } from '../types/index.ts';
import { hostLookup, type Lookup } from './dns/lookup.ts';
import { hostResolver } from './dns/resolver.ts';
import { hostFacts } from './host-facts.ts';
import { isInImage, prefixOf, systemctlVariables } from './image.ts';
import { type Deadline, withinDeadline } from './network/deadline.ts';
import { hostDialer } from './network/dialer.ts';
import { hostHttp } from './network/http.ts';
import { type ProxyFor, proxyFromEnvironment } from './network/http-proxy.ts';
import { hostHttp2 } from './network/http2.ts';
import { pingServiceAt } from './ping-service.ts';
import { hostControlGroup } from './process/cgroup.ts';
import { hostProcesses } from './process/processes.ts';
import { hostSpawner } from './process/spawner.ts';

const dockerSocket = '/var/run/docker.sock';
const loadKubernetesApi = lazyImport(() => import('../kubernetes/api.ts'));

/**
 * Creates the parts of `CheckHost` that access this host. `owner` is a string that identifies this agent
 * across restarts. `onUnmarkedOrphan` reports certain processes that scripts have left behind, see
 * `OrphanReaperOptions`. `hostRoot` is the setting `host_root`.
 */
export function realCheckHost(
  owner: string,
  hostRoot: string | null = null,
  onUnmarkedOrphan: NonNullable<SandboxOptions['onUnmarkedOrphan']> = () => {},
): Omit<CheckHost, 'aliases' | 'leaderClock'> {
  const clock = hostClock();
  const processes = hostProcesses();
  const facts = hostFacts(processes);
  const lookup = hostLookup();
  const proxyFor = proxyFromEnvironment(process.env);
  const root = prefixOf(hostRoot);
  const isInContainer = root !== '' || (hostRoot === null && isInImage());
  const adapter = lazyImport(async () => (await import('./host-root/host-checks.ts')).hostCheckAdapter(root));
  const sandbox = new Sandbox({
    spawner: hostSpawner(),
    facts,
    processes,
    group: hostControlGroup(owner),
    clock,
    random: hostRandom(),
    owner,
    // Copy the environment once, because every access to `process.env` searches it again.
    environment: { ...process.env },
    systemToolEnvironment: systemctlVariables(root),
    uid: process.getuid?.() ?? 0,
    isInit: process.pid === 1,
    onUnmarkedOrphan,
  });
  return {
    clock,
    sandbox,
    facts,
    ...networkClients(lookup, proxyFor),
    dockerSocket,
    lacksLinux: !hasLinuxProc,
    ...(isInContainer && { adaptHostCheck: async (create, ports) => (await adapter())(create, ports) }),
    pingService: pingServiceAt(),
    hasProxyFor: (url) => proxyFor(new URL(url)) !== null,
    restrictedTo: (filter) => networkClients(filtered(lookup, filter), proxyFor),
  };
}

/**
 * Creates all clients through which checks open connections. Every client resolves its addresses with
 * `lookup`.
 */
function networkClients(lookup: Lookup, proxyFor: ProxyFor) {
  return {
    http: hostHttp(lookup, proxyFor),
    http2: hostHttp2(lookup),
    dialer: hostDialer(lookup),
    resolver: hostResolver(undefined, lookup),
    openKubernetes: async (kubeconfigFile: string, signal: LightAbortSignal) =>
      (await loadKubernetesApi()).openApi(kubeconfigFile, signal, { lookup, proxyFor }),
    addressesOf: async (host: string, limits: Deadline, version?: IpVersion) => {
      const timedOut = () => new NetworkError('ETIMEDOUT', `lookup ${host}: i/o timeout`);
      const found = await withinDeadline(limits, timedOut, (signal) => lookup(host, signal, 0, version));
      return found.map(({ address }) => address);
    },
  };
}

function filtered(lookup: Lookup, filter: AddressFilter): Lookup {
  return async (host, signal, port, version) => {
    const found = await lookup(host, signal, port, version);
    const addresses = found.map(({ address }) => address);
    const allowed = filter(addresses, port);
    if (allowed.length === 0) throw new NetworkError('EPERM', `connections to ${host} are not allowed`);
    return found.filter(({ address }) => allowed.includes(address));
  };
}
