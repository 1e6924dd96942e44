/** Loads the code of a check type when a check first uses it. */

import type { Dialer, HostFacts, Http2Client, HttpClient, Resolver } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { lazyImport } from '../../proto/runtime/lazy-import.ts';
import { factsOf } from '../../proto/schema/check-type-table.ts';
import type { CheckSpec, CheckTypeName, SpecOf } from '../../proto/schema/definitions.ts';
import type { KubernetesHost } from '../kubernetes/api.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { AliasSource } from './alias.ts';
import type { CheckType, CheckTypes } from './check-type.ts';
import type { LeaderClock } from './clock.ts';
import type { AddressesOf, PingService } from './icmp.ts';
import { withoutLinux } from './needs-linux.ts';
import { refusedCheck } from './refused.ts';
import { withCauses } from './with-causes.ts';

export interface CheckHost extends KubernetesHost {
  readonly clock: Clock;
  readonly sandbox: Sandbox;
  readonly http: HttpClient;
  readonly http2: Http2Client;
  readonly dialer: Dialer;
  readonly resolver: Resolver;
  readonly facts: HostFacts;
  readonly aliases: AliasSource;
  readonly leaderClock: LeaderClock;
  /** Path of the Docker engine's Unix socket. */
  readonly dockerSocket: string;
  /** Only set if the agent runs in a container. */
  readonly adaptHostCheck?: HostCheckAdapter;
  /** Whether the system lacks the /proc of Linux, as macOS does. Default: false. */
  readonly lacksLinux?: boolean;
  /** Default: none. */
  readonly pingService?: PingService;
  readonly addressesOf?: AddressesOf;
  /** Whether the environment names a proxy for this URL. */
  hasProxyFor?(url: string): boolean;
  /** Returns network clients that only connect to the addresses that `filter` allows. */
  restrictedTo(filter: AddressFilter): Partial<CheckHost>;
}

/**
 * Called with the resolved IP addresses before each connection, and returns the addresses that the check may
 * use. If it returns none, the connection fails.
 */
export type AddressFilter = (addresses: readonly string[], port: number | undefined) => readonly string[];

/** Creates a check type with `create`, so that it examines the host instead of the agent's container. */
export type HostCheckAdapter = (
  create: (ports: CheckHost) => Promise<CheckType<CheckSpec>>,
  ports: CheckHost,
) => Promise<CheckType<CheckSpec>>;

/** The check types that the agent runs. TTL checks are not run; API clients update them. */
type RunnableName = Exclude<CheckTypeName, 'ttl'>;

type Loader<Spec extends CheckSpec> = (host: CheckHost) => Promise<CheckType<Spec>>;

/**
 * The imported module is cached, because a loader is called many times: every check distributed with
 * `rollcall apply` creates its own instance of the check type.
 */
function loader<Module, Spec extends CheckSpec>(
  load: () => Promise<Module>,
  create: (module: Module, host: CheckHost) => CheckType<Spec>,
): Loader<Spec> {
  const module = lazyImport(load);
  return async (host) => create(await module(), host);
}

// biome-ignore format: one line for each type
const loaders: { readonly [Name in RunnableName]: Loader<SpecOf<Name>> } = {
  script: loader(() => import('./script.ts'), (m, host) => m.scriptCheck(host.sandbox)),
  docker: loader(() => import('./docker.ts'), (m, host) => m.dockerCheck(host.http, host.clock, host.dockerSocket, m.showWithSystemctl(host.sandbox))),
  container: loader(() => import('./container.ts'), (m, host) => m.containerCheck(host.http, host.clock, [host.dockerSocket, m.ownPodmanSocket, m.podmanSocket], m.showWithSystemctl(host.sandbox))),
  os_service: loader(() => import('./os-service.ts'), (m, host) => m.osServiceCheck(host.sandbox, host.clock, host.facts)),
  kubernetes: loader(() => import('./kubernetes.ts'), (m, host) => m.kubernetesCheck(host)),
  http: loader(() => import('./http.ts'), (m, host) => m.httpCheck(host.http, host.clock)),
  tcp: loader(() => import('./tcp.ts'), (m, host) => m.tcpCheck(host.dialer, host.clock)),
  udp: loader(() => import('./udp.ts'), (m, host) => m.udpCheck(host.dialer, host.clock)),
  grpc: loader(() => import('./grpc.ts'), (m, host) => m.grpcCheck(host.http2)),
  h2ping: loader(() => import('./h2ping.ts'), (m, host) => m.h2pingCheck(host.http2)),
  dns: loader(() => import('./dns.ts'), (m, host) => m.dnsCheck(host.resolver)),
  tls: loader(() => import('./tls.ts'), (m, host) => m.tlsCheck(host.dialer, host.clock)),
  icmp: loader(() => import('./icmp.ts'), (m, host) => m.icmpCheck(host.sandbox, host.clock, host.pingService, host.addressesOf)),
  snmp: loader(() => import('./snmp.ts'), (m, host) => m.snmpCheck(host.dialer, host.clock)),
  alias: loader(() => import('./alias.ts'), (m, host) => m.aliasCheck(host.aliases)),
  disk: loader(() => import('./disk.ts'), (m, host) => m.diskCheck(host)),
  memory: loader(() => import('./memory.ts'), (m, host) => m.memoryCheck(host.facts, host.clock)),
  load: loader(() => import('./load.ts'), (m, host) => m.loadCheck(host.facts)),
  bond: loader(() => import('./bond.ts'), (m, host) => m.bondCheck(host.facts)),
  listeners: loader(() => import('./listeners.ts'), (m, host) => m.listenersCheck(host)),
  listening: loader(() => import('./listening.ts'), (m, host) => m.listeningCheck(host.facts)),
  process: loader(() => import('./process.ts'), (m, host) => m.processCheck(host.facts, host.clock)),
  file_age: loader(() => import('./file-age.ts'), (m, host) => m.fileAgeCheck(host.facts, host.clock)),
  clock: loader(() => import('./clock.ts'), (m, host) => m.clockCheck(host.leaderClock)),
  refused: async () => refusedCheck,
};

/**
 * Whether this version of rollcall knows the check type. A definition written by a newer version may use an
 * unknown type.
 */
export function isKnownType(name: string): boolean {
  return name === 'ttl' || Object.hasOwn(loaders, name);
}

export function checkTypes(ports: CheckHost): CheckTypes {
  const cache = new Map<CheckTypeName, Promise<CheckType<CheckSpec>>>();
  return {
    classOf: (name) => factsOf(name).runClass,
    load(name) {
      if (name === 'ttl') return Promise.reject(new Error('the agent does not run TTL checks'));
      const cached = cache.get(name);
      if (cached !== undefined) return cached;
      // The cast is needed because each loader only accepts the spec of its own check type, which the type of
      // the whole table cannot express.
      const create = loaders[name] as Loader<CheckSpec>;
      const adapt = factsOf(name).examines === 'host' ? ports.adaptHostCheck : undefined;
      const created = adapt ? adapt(create, ports) : create(ports);
      const usable = ports.lacksLinux ? created.then(withoutLinux) : created;
      // An alias has no cause if the check that it follows has none.
      const loading = name === 'alias' ? usable : usable.then(withCauses);
      cache.set(name, loading);
      // Do not cache a failed load, so that the next run tries again.
      loading.catch(() => cache.delete(name));
      return loading;
    },
  };
}
