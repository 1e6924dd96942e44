/** All check types. Each is loaded when a check first uses it. */

import type { Dialer, HostFacts, Http2Client, HttpClient, Resolver } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import { loadSafely } from '../../proto/open-files.ts';
import type { CheckSpec, CheckTypeName, SpecOf } from '../../proto/schema/definitions.ts';
import type { RunClass } from '../concurrency-limiter.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { AliasSource } from './alias.ts';
import type { CheckType, CheckTypes } from './check-type.ts';
import type { LeaderClock } from './clock.ts';
import { refusedCheck } from './refused.ts';

export interface CheckHost {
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
  /** Clients that connect only to the addresses that `filter` returns. */
  restrictedTo(filter: AddressFilter): Partial<CheckHost>;
}

/** Gets the IP addresses of a name before each connection. If it returns none, the connection fails. */
export type AddressFilter = (addresses: readonly string[], port: number | undefined) => readonly string[];

/** The agent does not run TTL checks, clients update them. */
type RunnableName = Exclude<CheckTypeName, 'ttl'>;

type Entry<Name extends RunnableName> = readonly [
  runClass: RunClass,
  load: (ports: CheckHost) => Promise<CheckType<SpecOf<Name>>>,
];

const entries: { readonly [Name in RunnableName]: Entry<Name> } = {
  script: ['process', async ({ sandbox }) => (await import('./script.ts')).scriptCheck(sandbox)],
  docker: [
    'network',
    async (ports) => (await import('./docker.ts')).dockerCheck(ports.http, ports.clock, ports.dockerSocket),
  ],
  os_service: [
    'process',
    async ({ sandbox, clock }) => (await import('./os-service.ts')).osServiceCheck(sandbox, clock),
  ],
  http: ['network', async ({ http, clock }) => (await import('./http.ts')).httpCheck(http, clock)],
  tcp: ['network', async ({ dialer }) => (await import('./tcp.ts')).tcpCheck(dialer)],
  udp: ['network', async ({ dialer }) => (await import('./udp.ts')).udpCheck(dialer)],
  grpc: ['network', async ({ http2 }) => (await import('./grpc.ts')).grpcCheck(http2)],
  h2ping: ['network', async ({ http2 }) => (await import('./h2ping.ts')).h2pingCheck(http2)],
  dns: ['network', async ({ resolver }) => (await import('./dns.ts')).dnsCheck(resolver)],
  tls: ['network', async ({ dialer, clock }) => (await import('./tls.ts')).tlsCheck(dialer, clock)],
  icmp: ['process', async ({ sandbox }) => (await import('./icmp.ts')).icmpCheck(sandbox)],
  snmp: ['network', async ({ dialer, clock }) => (await import('./snmp.ts')).snmpCheck(dialer, clock)],
  alias: ['network', async ({ aliases }) => (await import('./alias.ts')).aliasCheck(aliases)],
  disk: ['host', async ({ facts, clock }) => (await import('./disk.ts')).diskCheck(facts, clock)],
  memory: ['host', async ({ facts }) => (await import('./memory.ts')).memoryCheck(facts)],
  load: ['host', async ({ facts }) => (await import('./load.ts')).loadCheck(facts)],
  process: ['host', async ({ facts }) => (await import('./process.ts')).processCheck(facts)],
  file_age: ['host', async ({ facts, clock }) => (await import('./file-age.ts')).fileAgeCheck(facts, clock)],
  clock: ['network', async ({ leaderClock }) => (await import('./clock.ts')).clockCheck(leaderClock)],
  refused: ['host', async () => refusedCheck],
};

/** False for a type that only a newer version has. */
export function isKnownType(name: string): boolean {
  return name === 'ttl' || Object.hasOwn(entries, name);
}

export function checkTypes(ports: CheckHost): CheckTypes {
  const cache = new Map<CheckTypeName, Promise<CheckType<CheckSpec>>>();
  return {
    classOf: (name) => (name === 'ttl' ? 'host' : entries[name][0]),
    load(name) {
      if (name === 'ttl') return Promise.reject(new Error('the agent does not run TTL checks'));
      const cached = cache.get(name);
      if (cached !== undefined) return cached;
      // Each entry takes the spec of its own check type, which the type of the whole table cannot express.
      const loading = loadSafely(() => entries[name][1](ports) as Promise<CheckType<CheckSpec>>);
      cache.set(name, loading);
      // The next run tries again after an error.
      loading.catch(() => cache.delete(name));
      return loading;
    },
  };
}
