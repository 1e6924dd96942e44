/** The hosts, services and routes of the simulation with a lying host, and who must be told about what. */
import type { Notification } from '../../../server/notify/notification.ts';
import { RemoteCluster, type RemoteHostOptions } from '../remote/cluster.ts';
import { apply, targetOf } from '../system/applying.ts';
import { WholeSystem } from '../system/cluster.ts';
import { startEnrolled } from '../system/enrollment.ts';
import type { SystemHost } from '../system/host.ts';

export interface Service {
  readonly name: string;
  /** The honest hosts with an instance. */
  readonly nodes: readonly string[];
  /** The value of its label, tag and meta key, and the start of the names of its receivers. */
  readonly team: string;
  /** The service or the node in `depends_on`. */
  readonly parent?: { readonly service: string } | { readonly node: string };
}

/** Sorts before all other names, so that the liar wins wherever the first row decides. */
export const liarName = 'a0';
/** The services that the liar may register, if its join token has a list. */
export const liarServices = ['cache', 'own'];
/** The site of the liar, if it is a remote host. */
export const liarSite = 'lisbon';
/** The honest remote hosts, if the liar is a remote host. */
export const remoteHosts: Readonly<Record<string, RemoteHostOptions>> = {
  neighbor: { site: liarSite },
  unlisted: { site: liarSite },
  p1: { site: 'porto' },
};
/**
 * What a remote liar does not know and must never read: the host `unlisted`, and the outputs of the checks of
 * other nodes.
 */
export const secrets = /unlisted|\.a\d:80|printer:9100/;
/** A device that only the servers check. */
export const targetName = 'printer';
export const services: readonly Service[] = [
  { name: 'shop', nodes: ['a1'], team: 'red' },
  { name: 'queue', nodes: ['a2', 'a3'], team: 'blue' },
  { name: 'cache', nodes: ['a3'], team: 'green' },
  { name: 'report', nodes: ['a2'], team: 'red', parent: { node: liarName } },
  { name: 'mail', nodes: ['a1'], team: 'blue', parent: { service: 'queue' } },
];

const teams = {
  red: { labels: { team: 'red' } },
  blue: { tag: 'blue' },
  green: { meta: { team: 'green' } },
};
const routes = [
  { receiver: 'hosts', match: { kind: 'node' } },
  { receiver: 'services', match: { kind: 'service' } },
  // Also gets the warnings, and the problems of checks that do not exist.
  { receiver: 'everything' },
  ...Object.entries(teams).flatMap(([team, match]) =>
    ['check', 'service'].map((kind) => ({ receiver: `${team}-${kind}s`, match: { kind, ...match } })),
  ),
];
const notify = {
  routes: routes.map((route) => ({ ...route, flapping: false })),
  receivers: routes.map(({ receiver }) => ({ type: 'webhook', name: receiver, url: 'https://example.com' })),
  // Three client hosts, one server, the target and the liar can fail together, so a seventh failure is false.
  outage: { min: 7 },
  on_quorum_loss: ['everything'],
};

/** The name under which `Devices` has the program of an instance. */
export function programOf(service: string, node: string): string {
  return `${service}.${node}`;
}

export interface Fleet {
  readonly system: WholeSystem;
  /** Null if the liar is a client host. */
  readonly remote: RemoteCluster | null;
}

/**
 * Creates three servers, three honest client hosts and the host of the liar. With `isRemote`, the liar is one
 * of four remote hosts.
 */
export async function createFleet(seed: number | string, isRemote: boolean): Promise<Fleet> {
  const hosts = { ...remoteHosts, [liarName]: { site: liarSite, services: liarServices } };
  // The remote hosts can fail in addition.
  const serverFile = { notify: { ...notify, outage: { min: 13 } }, performance: { raft_multiplier: 4 } };
  const remote = isRemote ? await RemoteCluster.create({ seed, clients: 3, hosts, serverFile }) : null;
  const system = remote?.system ?? (await WholeSystem.create({ seed, servers: 3, agents: 3 }));
  if (!isRemote) system.addHost(liarName, false);
  for (const { name, nodes } of services) for (const node of nodes) system.devices.add(programOf(name, node));
  return { system, remote };
}

/** With `isLimited`, the liar may register only `liarServices`. A remote liar is always limited. */
export async function startFleet(
  { system, remote }: Fleet,
  isLimited: boolean,
  receive: (notification: Notification) => void,
): Promise<void> {
  for (const host of system.hosts) {
    host.programs = [];
    host.serverPorts = (process) => ({
      makeReceiver: async ({ name }) => ({
        name,
        send: async (notification) => {
          await new Promise<void>((resolve) => void process.after(10, resolve));
          receive(notification);
          return { kind: 'delivered', detail: 'HTTP 200' };
        },
      }),
    });
  }
  // Most seeds save the CPU time for encryption and for frequent Raft heartbeats. The liar has the key
  // anyway.
  const isEncrypted = system.random.chance(0.1);
  const performance = { raft_multiplier: system.random.chance(0.1) ? 1 : 4 };
  if (remote !== null) await remote.start(clientFile);
  else
    await startEnrolled(system, {
      isEncrypted,
      fileOf: (host) => (host.isServer ? { notify, performance } : clientFile(host)),
      services: isLimited ? { [liarName]: liarServices } : {},
    });
  const target = targetOf(system, targetName, {
    labels: { team: 'red' },
    from: { select: { node: ['s*'] } },
  });
  await apply(system, { targets: [target] });
}

function clientFile(host: SystemHost): object {
  return {
    services: services
      .filter(({ nodes }) => nodes.includes(host.name))
      .map(({ name, team, parent }) => ({
        name,
        tags: [team],
        meta: { team },
        ...(parent && { depends_on: [parent] }),
        checks: [
          {
            id: `${name}-port`,
            tcp: `${programOf(name, host.name)}:80`,
            interval: '5s',
            start_period: '0s',
            labels: { team },
          },
        ],
      })),
  };
}
