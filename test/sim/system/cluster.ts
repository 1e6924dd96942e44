/** A simulated cluster of whole agents, 3 to 5 of them servers, with subscribers to the event log. */

import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import { loadConfig } from '../../../agent/config/load.ts';
import { fromPlain, type SourceObject } from '../../../agent/config/sources/source-tree.ts';
import type { AgentLogger } from '../../../agent/logger.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import { falseFailure } from '../checkers/liveness.ts';
import { NotificationsChecker } from '../checkers/notifications.ts';
import { ReferenceLog } from '../checkers/reference-log.ts';
import { SubscriberChecker } from '../checkers/subscriber.ts';
import { Violations } from '../checkers/violations.ts';
import { VirtualClock } from '../machine/clock.ts';
import type { FirewallRule } from '../machine/firewall.ts';
import { type HostOptions, SimHost } from '../machine/host.ts';
import { perfectLink, VirtualNetwork } from '../machine/network.ts';
import { SeededRandom } from '../machine/random.ts';
import { VirtualTcp } from '../machine/tcp.ts';
import { Trace } from '../machine/trace.ts';
import { Devices } from './devices.ts';
import { SystemHost } from './host.ts';
import { notifySettings, SimReceivers } from './receivers.ts';
import { subscribe } from './subscriber.ts';
import { Truth } from './truth.ts';

export interface WholeSystemOptions {
  readonly seed: number | string;
  readonly servers: number;
  readonly agents: number;
  /** Replaces settings on all hosts. */
  readonly settings?: Partial<AgentConfig>;
  /** Chooses the clock and the disk of each host. Default: exact clocks and equal disks. */
  readonly hardware?: (random: SeededRandom) => Pick<HostOptions, 'clockRate' | 'diskFactor'>;
}

interface Configs {
  readonly server: AgentConfig;
  readonly agent: AgentConfig;
}

const subscribersCount = 3;
const silent: AgentLogger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  setLevel() {},
  follow: () => () => {},
};

export class WholeSystem {
  readonly truth: Truth = new Truth(this);
  readonly clock = new VirtualClock();
  readonly devices = new Devices(this.clock);
  readonly random: SeededRandom;
  readonly network: VirtualNetwork;
  readonly trace = new Trace();
  readonly violations = new Violations();
  readonly referenceLog: ReferenceLog = new ReferenceLog(this.violations);
  readonly hosts: SystemHost[] = [];
  /** All addresses that were given out, also to hosts without an agent. */
  readonly sites: string[] = [];
  readonly subscribers: readonly SubscriberChecker[];
  /** What happened, in order, as text. */
  readonly timeline: string[] = [];
  readonly notifications = new NotificationsChecker(this.violations);
  readonly receivers: SimReceivers;
  readonly tcp: VirtualTcp;
  /** Called when an agent ends by itself. A scenario in which an agent must end replaces this function. */
  onEnd = (host: SystemHost, error: Error | null): void =>
    this.noteBug(`the agent of ${host.name} ended`, error);
  readonly #configs: Configs;
  readonly #hardware: WholeSystemOptions['hardware'];
  #numbers = 0;

  private constructor({ seed, hardware }: WholeSystemOptions, configs: Configs) {
    this.random = new SeededRandom(seed);
    this.network = new VirtualNetwork(this.clock, this.random.fork('network'), perfectLink);
    this.receivers = new SimReceivers(this.random.fork('receivers'), this.notifications);
    this.tcp = new VirtualTcp(this);
    this.#configs = configs;
    this.#hardware = hardware;
    this.subscribers = Array.from(
      { length: subscribersCount },
      (_, n) => new SubscriberChecker(this.violations, this.referenceLog, `subscriber ${n + 1}`),
    );
  }

  static async create(options: WholeSystemOptions): Promise<WholeSystem> {
    const { servers, agents, settings } = options;
    const join = Array.from({ length: servers }, (_, n) => siteOf(n + 1));
    const system = new WholeSystem(options, {
      server: {
        ...(await configOf({ server: true, bootstrapExpect: servers, join })),
        notify: notifyConfigOf(notifySettings),
        ...settings,
      },
      agent: { ...(await configOf({ join })), ...settings },
    });
    for (let n = 1; n <= servers; n++) system.addHost(`s${n}`, true);
    for (let n = 1; n <= agents; n++) system.addHost(`a${n}`, false);
    return system;
  }

  get servers(): SystemHost[] {
    return this.hosts.filter(({ isServer }) => isServer);
  }

  get clients(): SystemHost[] {
    return this.hosts.filter(({ isServer }) => !isServer);
  }

  get leader(): SystemHost | undefined {
    return this.servers.find(({ isLeader }) => isLeader);
  }

  /** Does not start the host. */
  addHost(name: string, isServer: boolean): SystemHost {
    const host = this.newHost(name, isServer);
    this.hosts.push(host);
    return host;
  }

  /**
   * Creates a host that is not in `hosts`, so that the faults and checkers for gossip members leave it alone.
   */
  newHost(name: string, isServer: boolean): SystemHost {
    return new SystemHost({
      host: this.newMachine(name),
      clock: this.clock,
      network: this.network,
      tcp: this.tcp,
      random: this.random.fork(name),
      config: isServer ? this.#configs.server : this.#configs.agent,
      logger: silent,
      receivers: this.receivers,
      devices: this.devices,
      isOnlyServerDown: () => this.servers.length === 1 && !this.servers[0]!.up,
      onReturn: () => this.truth.sample(),
      onEnd: (ended, error) => this.onEnd(ended, error),
    });
  }

  /** A host with a new address, and without an agent. */
  newMachine(name: string): SimHost {
    return new SimHost(this, { name, site: this.newSite(), ...this.#hardware?.(this.random) });
  }

  start(): void {
    for (const host of this.hosts) host.start();
    for (const subscriber of this.subscribers) void this.subscribe(subscriber, this.hosts);
    this.truth.start();
  }

  /** Drops all packets between two groups, or does what `rule` says. Returns the function that repairs it. */
  cut(from: readonly SystemHost[], to: readonly SystemHost[], rule: FirewallRule = {}): () => void {
    const sites = (hosts: readonly SystemHost[]) => hosts.map(({ host }) => host.site);
    const remove = this.network.firewall.add({ ...rule, from: sites(from), to: sites(to) });
    return () => {
      remove();
      this.truth.sample();
    };
  }

  /** Separates these hosts from all others. Returns the function that repairs it. */
  split(side: readonly SystemHost[], rule: FirewallRule = {}): () => void {
    return this.cut(
      side,
      this.hosts.filter((host) => !side.includes(host)),
      rule,
    );
  }

  /** The leader may reject it, for example during another transfer. */
  transferLeadership(to: SystemHost): void {
    this.leader?.api?.rpc.call('leader.transfer', { to: to.api!.facts.nodeId }).catch(() => {});
  }

  newSite(): string {
    this.sites.push(siteOf(this.sites.length + 1));
    return this.sites.at(-1)!;
  }

  /** Makes names of new hosts and programs unique. */
  newNumber(): number {
    this.#numbers += 1;
    return this.#numbers;
  }

  noteBug(where: string, error: unknown): void {
    this.violations.add('bug', `${where}: ${error instanceof Error ? error.stack : String(error)}`);
  }

  /** Runs a simulation, and notes each unhandled rejection meanwhile as a bug. */
  async recordBugs<Result>(run: () => Promise<Result>): Promise<Result> {
    const note = (error: unknown) => this.noteBug('unhandled rejection', error);
    process.on('unhandledRejection', note);
    try {
      return await run();
    } finally {
      process.off('unhandledRejection', note);
    }
  }

  note(text: string): void {
    this.timeline.push(`${(this.clock.nowMs() / 1_000).toFixed(3)} s  ${text}`);
  }

  /** Reads from one of these hosts at random, as through a load balancer. */
  subscribe(subscriber: SubscriberChecker, hosts: readonly SystemHost[]): Promise<void> {
    const random = this.random.fork(subscriber.name);
    return subscribe({
      clock: this.clock,
      random,
      source: () => {
        const ready = hosts.filter(({ up, api }) => up && api !== null);
        if (ready.length === 0) return null;
        const { host, api, apiEnd } = random.pick(ready);
        const abort = new AbortController();
        host.onEnd(() => abort.abort());
        apiEnd.addEventListener('abort', () => abort.abort());
        return { rpc: api!.rpc, signal: abort.signal };
      },
      position: () => subscriber.at,
      receive: (record) => {
        if ('Offset' in record) this.#enter(subscriber, record);
        subscriber.receive(record);
      },
      stopped: () => !this.violations.none,
    });
  }

  #enter(subscriber: SubscriberChecker, event: HealthEvent): void {
    const { last } = this.referenceLog;
    this.referenceLog.applied(subscriber.name, [event]);
    if (this.referenceLog.last === last) return;
    const { Offset, Kind, Node, Check, From, To, Time } = event;
    const why = To === 'alive' && event.Evidence !== null ? ` ${JSON.stringify(event.Evidence)}` : '';
    this.note(
      `  event ${Offset} of ${Time.slice(14, -1)}: ${Kind} ${Node} ${Check} "${From}" → "${To}"${why}`,
    );
    if (Kind !== 'node.failed') return;
    const history = this.hosts.flatMap(({ histories }) => histories).find(({ name }) => name === Node);
    const text = history === undefined ? '' : falseFailure(history, event);
    this.violations.check(text === '', 'no false failure', () => text);
  }
}

/** `file` is the content of a configuration file. */
export async function configOf(
  flags: Parameters<typeof loadConfig>[0]['flags'],
  file: object = {},
): Promise<AgentConfig> {
  const extra = fromPlain(
    { trust_network: true, ...file },
    { file: 'simulation', line: 0, column: 0 },
  ) as SourceObject;
  const host = { hostname: 'host', folder: '/', addresses: [], defaultInterface: '', env: {} };
  // A remote agent binds no address.
  const bind = (file as { remote?: { urls?: unknown } }).remote?.urls ? {} : { bind: '10.1.0.0' };
  const { config, problems } = await loadConfig(
    { paths: [], flags: { node: 'host', ...bind, dataDir: '/data', ...flags }, extra },
    host,
  );
  if (config === null) throw new Error(JSON.stringify(problems));
  return config;
}

function siteOf(number: number): string {
  return `10.1.${number >> 8}.${number & 0xff}`;
}
