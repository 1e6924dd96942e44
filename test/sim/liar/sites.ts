/**
 * The sites of the simulation in which the liar is a remote host. The liar shares `lisbon` with two honest
 * hosts, and `porto` has one honest host. This file lets these hosts fail, and compares the notifications
 * with that. README.md lists the rules.
 */
import type { Alert } from '../../../server/notify/notification.ts';
import type { RemoteCluster } from '../remote/cluster.ts';
import { hostMs, programMs } from './alerts-checker.ts';
import { liarName, liarSite, remoteHosts } from './fleet.ts';

const sites = [liarSite, 'porto'];

export class Sites {
  readonly #cluster: RemoteCluster;
  readonly #count: (what: string) => void;
  /** The sites and hosts about which the receiver `hosts` has an open alert. */
  readonly #open = new Set<string>();
  /** By honest host: when it last started. Infinity while it is down. */
  readonly #startedMs = new Map(Object.keys(remoteHosts).map((name) => [name, Number.NEGATIVE_INFINITY]));
  /** The number of failures and recoveries that the receiver does not know yet. */
  untold = 0;

  constructor(cluster: RemoteCluster, count: (what: string) => void) {
    this.#cluster = cluster;
    this.#count = count;
  }

  /** Lets hosts fail as long as `hasTime` is true. */
  start(hasTime: () => boolean): void {
    for (const site of sites) void this.#failRepeatedly(site, hasTime);
  }

  /** Returns false if the alert is not about a site or an honest remote host. */
  receive(receiver: string, { node, check }: Alert, isOpen: boolean, text: string): boolean {
    if (!Object.hasOwn(remoteHosts, node) && !sites.includes(node)) return false;
    const { clock, violations } = this.#cluster.system;
    if (receiver === 'hosts') this.#open[isOpen ? 'add' : 'delete'](node);
    const wasDown = (name: string) => this.#startedMs.get(name)! > clock.nowMs() - programMs;
    const hosts = sites.includes(node) ? this.#honestHosts(node) : [node];
    violations.check(!isOpen || (check === '' && hosts.every(wasDown)), 'no false alarm', () => text);
    return true;
  }

  /** The liar must not get into another site. */
  async checkSiteOfLiar(): Promise<void> {
    const { system } = this.#cluster;
    const params = { query: { of: 'node', node: liarName }, mode: 'stale', maxStaleMs: null } as const;
    const answer = await system.leader?.api?.rpc.call('catalog.query', params);
    for (const { meta, remote } of answer?.rows.nodes ?? [])
      system.violations.check(
        meta?.site === liarSite && remote?.site === liarSite,
        'the liar stays in its site',
        () => JSON.stringify({ meta, remote }),
      );
  }

  async #failRepeatedly(site: string, hasTime: () => boolean): Promise<void> {
    const { system } = this.#cluster;
    const random = system.random.fork(site);
    const honest = this.#honestHosts(site);
    await this.#sleep(random.between(0, 20_000));
    while (hasTime()) {
      const names = random.pick([honest, [random.pick(honest)]]);
      for (const name of names) {
        this.#cluster.host(name).end('power');
        this.#startedMs.set(name, Number.POSITIVE_INFINITY);
      }
      // The liar decides whether its site answers, and so whether the site or the hosts are told.
      const isTold = () => this.#open.has(site) || names.every((name) => this.#open.has(name));
      await this.#expectTold(`${names.join(' and ')} lost power`, isTold, hostMs);
      this.#count('told failures of remote hosts');
      await this.#sleep(random.between(0, 25_000));
      if (!hasTime()) return;
      for (const name of names) {
        this.#cluster.host(name).start();
        this.#startedMs.set(name, system.clock.nowMs());
      }
      const isClosed = () => ![site, ...names].some((name) => this.#open.has(name));
      await this.#expectTold(`${names.join(' and ')} started`, isClosed, 2 * programMs);
      await this.#sleep(random.between(6_000, 25_000));
    }
  }

  async #expectTold(change: string, isTold: () => boolean, withinMs: number): Promise<void> {
    const { system } = this.#cluster;
    const dueMs = system.clock.nowMs() + withinMs;
    system.note(change);
    this.untold += 1;
    while (!isTold() && system.clock.nowMs() < dueMs) await this.#sleep(1_000);
    this.untold -= 1;
    system.violations.check(isTold(), 'changes of remote hosts are told in time', () => change);
  }

  #honestHosts(site: string): string[] {
    return Object.keys(remoteHosts).filter((name) => remoteHosts[name]!.site === site);
  }

  #sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => void this.#cluster.system.clock.after(durationMs, resolve));
  }
}
