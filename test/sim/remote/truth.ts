/**
 * Records which remote hosts ran and could reach the servers, from the processes and links of the simulator.
 * It asks no agent.
 */
import { Periods } from '../checkers/periods.ts';
import type { SystemHost } from '../system/host.ts';
import type { RemoteCluster } from './cluster.ts';
import type { SimProxy } from './proxy.ts';

const sampleMs = 250;

export interface HostTruth {
  readonly host: SystemHost;
  readonly name: string;
  /** '' if it has none. */
  readonly site: string;
  /** The agent ran, and its way to the servers worked. Faults of the servers themselves do not count. */
  readonly living: Periods;
  /** The agent did not run, or its way to the servers was broken. */
  readonly silent: Periods;
  /** The host was living, its link lost no packets, and the servers had no fault. */
  readonly undisturbed: Periods;
  /** The host was undisturbed, and no host behind its link tried to connect. */
  readonly settled: Periods;
}

export class RemoteTruth {
  readonly hosts: readonly HostTruth[];
  /** The servers had no fault, and kept their leader. */
  readonly calm = new Periods();
  /** A majority of the servers ran with working disks, and with no fault in the network. */
  readonly quorum = new Periods();
  /** The reverse proxy or the link of the servers was down. */
  readonly closed = new Periods();
  readonly #cluster: RemoteCluster;
  readonly #usesProxy: boolean;
  /** By host name: `Uplink.dials` at the last sample. */
  readonly #dials = new Map<string, number>();
  #term: unknown;

  constructor(cluster: RemoteCluster, usesProxy: boolean) {
    this.#cluster = cluster;
    this.#usesProxy = usesProxy;
    this.hosts = cluster.remotes.map((host) => ({
      host,
      name: host.name,
      site: cluster.siteOf(host),
      living: new Periods(),
      silent: new Periods(),
      undisturbed: new Periods(),
      settled: new Periods(),
    }));
    for (const proxy of [...cluster.httpProxies.values(), ...(usesProxy ? [cluster.proxy] : [])])
      proxy.onLateDelivery = () => this.#noteContact(proxy);
  }

  get sites(): string[] {
    return [...new Set(this.hosts.map(({ site }) => site))].filter((site) => site !== '');
  }

  /** The hosts of a site, or the host with this name. */
  hostsOf(node: string): HostTruth[] {
    return this.hosts.filter(({ name, site }) => node !== '' && (name === node || site === node));
  }

  start(): void {
    this.sample();
    this.#cluster.system.clock.after(sampleMs, () => this.start());
  }

  /** Call it after each fault and each repair. */
  sample(): void {
    const { system, internet, proxy } = this.#cluster;
    const { servers, network } = system;
    const nowMs = system.clock.nowMs();
    const isMajority = (some: readonly SystemHost[]) => some.length > servers.length / 2;
    const working = servers.filter(
      (each) => runs(each) && !each.host.disk.isFull && each.host.disk.slowFlushMs === 0,
    );
    const hasQuorum = isMajority(working) && network.firewall.rules.length === 0;
    const term = system.leader?.api?.raftStatus()?.term;
    const isCalm =
      hasQuorum && working.length === servers.length && term !== undefined && term === this.#term;
    this.#term = term;
    const isClosed = !internet.isServersLinkUp || (this.#usesProxy && !proxy.host.running);
    const isHidden = internet.unreachable.size > 0;
    const reachesMajority =
      !isHidden || (hasQuorum && isMajority(working.filter(({ host }) => !internet.unreachable.has(host))));
    this.quorum.set(hasQuorum, nowMs);
    this.calm.set(isCalm, nowMs);
    this.closed.set(isClosed, nowMs);
    for (const { host, name, living, silent, undisturbed, settled } of this.hosts) {
      const link = this.#cluster.link(name);
      // Without DNS, a process has an address only if it has connected before.
      const hasAddress = link.hasDns || link.connectedProcesses.get(host.host) === host.host.starts;
      const hasWayOut = link.isUp && (this.#cluster.httpProxies.get(name)?.works ?? true);
      const canSend = runs(host) && hasAddress && hasWayOut && !isClosed;
      silent.set(!canSend, nowMs);
      living.set(canSend && reachesMajority, nowMs);
      const isUndisturbed = canSend && isCalm && !isHidden && link.lossShare === 0;
      undisturbed.set(isUndisturbed, nowMs);
      settled.set(isUndisturbed && link.dials === this.#dials.get(name), nowMs);
      this.#dials.set(name, link.dials);
    }
  }

  /**
   * TCP retransmits the data of a closed tunnel, and a proxy that has hung forwards what it has received
   * meanwhile. So the servers can hear a host that is cut off or dead by now.
   */
  #noteContact(proxy: SimProxy): void {
    const { httpProxies, system } = this.#cluster;
    const nowMs = system.clock.nowMs();
    const closedMs = this.closed.list.at(-1)?.fromMs ?? nowMs;
    for (const { name, silent } of this.hosts) {
      // The reverse proxy has no data of a host that was silent before that proxy began to hang.
      const hasData =
        proxy === this.#cluster.proxy ? !silent.covers(closedMs - 1, nowMs) : proxy === httpProxies.get(name);
      if (hasData) silent.set(false, nowMs);
    }
  }
}

function runs({ up, host }: SystemHost): boolean {
  return up && host.running;
}
