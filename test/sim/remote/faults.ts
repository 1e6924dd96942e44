/** Random faults of remote hosts, of their links and sites, and of the way into the data center. */
import type { SeededRandom } from '../machine/random.ts';
import type { SystemHost } from '../system/host.ts';
import type { RemoteCluster } from './cluster.ts';
import type { HttpProxy } from './http-proxy.ts';
import type { SimProxy } from './proxy.ts';
import { badAttempts, flood } from './strangers.ts';

/** Relative frequency of each kind. */
const shares = {
  endHost: 4,
  shutDownHost: 1,
  pauseHost: 1,
  program: 6,
  cutLink: 5,
  cutPower: 3,
  forgetConnections: 3,
  worsenLink: 1,
  reloadProxy: 2,
  limitAge: 1,
  breakProxy: 1,
  cutServersLink: 1,
  hideServer: 1,
  breakHttpProxy: 2,
  cutTunnels: 2,
  breakDns: 1,
  flood: 1,
} as const;
const kinds = (Object.keys(shares) as (keyof typeof shares)[]).flatMap((kind) =>
  Array.from({ length: shares[kind] }, () => kind),
);

/** After this time, a check result is in the journal on disk. */
const journaledMs = 1_000;

export class RemoteFaults {
  readonly #cluster: RemoteCluster;
  readonly #random: SeededRandom;
  readonly #failedAfterMs: number;
  readonly #onChange: () => void;
  /** The functions that end the current faults, by the thing that has the fault. */
  readonly #repairs = new Map<object | string, () => void>();

  /** `onChange` is called after each fault and each repair. */
  constructor(cluster: RemoteCluster, failedAfterMs: number, onChange: () => void) {
    this.#cluster = cluster;
    this.#random = cluster.system.random.fork('remote faults');
    this.#failedAfterMs = failedAfterMs;
    this.#onChange = onChange;
  }

  /** Injects a random fault, or none if that kind is not possible now. */
  inject(): void {
    this[this.#random.pick(kinds)]();
  }

  /** Ends all faults. Each host that is down starts within two thirds of `failed_after`, or stays down. */
  heal(): void {
    for (const repair of this.#repairs.values()) repair();
    for (const host of this.#cluster.remotes) if (this.#random.chance(0.8)) this.#startSoon(host);
  }

  endHost(): void {
    const host = this.#pickRunning();
    const how = this.#random.pick(['kill', 'power'] as const);
    if (host === null) return;
    this.#hold(host, `${host.name} ends: ${how}`, () => {
      host.end(how);
      return () => this.#start(host);
    });
  }

  shutDownHost(): void {
    const host = this.#pickRunning();
    if (host === null) return;
    host.shutDown();
    this.#note(`${host.name} shuts down`);
  }

  pauseHost(): void {
    const host = this.#pickRunning();
    if (host === null) return;
    this.#hold(host, `${host.name} is paused`, () => {
      host.pause();
      return () => host.resume();
    });
  }

  program(): void {
    const host = this.#random.pick(this.#cluster.remotes);
    const program = host.programs[0]!;
    program.isUp = !program.isUp;
    this.#note(`${program.name} on ${host.name} ${program.isUp ? 'starts' : 'fails'}`);
  }

  cutLink(): void {
    const { name, link } = this.#pickLink();
    this.#hold(link, `the link of ${name} is down`, () => {
      link.isUp = false;
      return () => {
        if (this.#random.chance(0.5)) link.changeAddress();
        link.isUp = true;
      };
    });
  }

  /** The router of the site loses power too. */
  cutPower(): void {
    const { name, link } = this.#pickLink();
    const hosts = this.#cluster.hostsOf(name);
    if (hosts.length === 0 || !hosts.every((host) => this.#canEnd(host) || !host.host.up)) return;
    this.#hold(link, `${name} loses power`, () => {
      for (const host of hosts) host.end('power');
      link.isUp = false;
      link.forget();
      return () => {
        link.isUp = true;
        for (const host of hosts) if (this.#random.chance(0.9)) this.#startSoon(host);
      };
    });
  }

  forgetConnections(): void {
    const { name, link } = this.#pickLink();
    const how = this.#random.pick(['lost', 'lost', 'reset'] as const);
    link.forget(how);
    this.#note(`the NAT of ${name} forgets its connections: ${how}`);
  }

  /** The link of scenario 23, which is promised to work only with the default `failed_after`. */
  worsenLink(): void {
    const { name, link } = this.#pickLink();
    if (this.#failedAfterMs < 60_000) return;
    const { roundTripMs } = link;
    this.#hold(link, `the link of ${name} is slow and loses packets`, () => {
      Object.assign(link, { roundTripMs: 800, lossShare: 0.05 });
      return () => Object.assign(link, { roundTripMs, lossShare: 0 });
    });
  }

  reloadProxy(proxy: SimProxy = this.#cluster.proxy): void {
    if (!proxy.host.running) return;
    proxy.reload();
    this.#note(`${proxy.host.name} reloads`);
  }

  limitAge(proxy: SimProxy = this.#cluster.proxy): void {
    proxy.ageMsMax = this.#random.pick([null, 30_000, 60_000]);
    this.#note(`${proxy.host.name} cuts new connections after ${proxy.ageMsMax} ms`);
  }

  breakProxy(proxy: SimProxy = this.#cluster.proxy): void {
    const how = this.#random.pick(['hangs', 'is killed', 'loses power'] as const);
    this.#hold(proxy, `${proxy.host.name} ${how}`, () => {
      if (how === 'hangs') proxy.host.pause();
      else if (how === 'is killed') proxy.host.kill();
      else proxy.host.crash('all');
      return () => {
        if (how !== 'hangs') return proxy.start();
        proxy.host.resume();
        proxy.onLateDelivery();
      };
    });
  }

  breakHttpProxy(): void {
    const proxy = this.#pickHttpProxy();
    const status = this.#random.pick([null, null, 403, 407, 503]);
    if (proxy === null) return;
    if (status === null) this.breakProxy(proxy);
    else
      this.#hold(proxy, `${proxy.host.name} closes its tunnels, and answers ${status}`, () => {
        proxy.status = status;
        proxy.reload();
        return () => {
          proxy.status = null;
        };
      });
  }

  cutTunnels(): void {
    const proxy = this.#pickHttpProxy();
    if (proxy !== null) this[this.#random.pick(['reloadProxy', 'limitAge'] as const)](proxy);
  }

  /** With several URLs, an agent has a last good address only for some servers, and nothing is promised. */
  breakDns(): void {
    const { name, link } = this.#pickLink();
    const cluster = this.#cluster;
    if (new Set(cluster.system.servers.map((server) => cluster.urlOf(server))).size > 1) return;
    this.#hold(`DNS of ${name}`, `DNS fails for ${name}, and its NAT resets all connections`, () => {
      link.hasDns = false;
      link.forget('reset');
      return () => {
        link.hasDns = true;
      };
    });
  }

  flood(): void {
    const cluster = this.#cluster;
    const url = cluster.urlOf(this.#random.pick(cluster.system.servers));
    this.#note(`strangers try to enroll at ${url}`);
    void flood(cluster, url, badAttempts(20)).then((answers) => {
      const granted = answers.find((answer) => answer.includes('"granted'));
      if (granted !== undefined) cluster.system.violations.add('a stranger is refused', granted);
    });
  }

  cutServersLink(): void {
    const { internet } = this.#cluster;
    this.#hold(internet, 'the link of the servers is down', () => {
      internet.isServersLinkUp = false;
      return () => {
        internet.isServersLinkUp = true;
      };
    });
  }

  hideServer(): void {
    const { unreachable } = this.#cluster.internet;
    const { name, host } = this.#random.pick(this.#cluster.system.servers);
    this.#hold(unreachable, `${name} cannot be reached from outside`, () => {
      unreachable.add(host);
      return () => unreachable.clear();
    });
  }

  /**
   * Starts a fault unless `subject` has one. Many faults end near the moment of the verdict, and many last
   * until `heal`.
   */
  #hold(subject: object | string, text: string, begin: () => () => void): void {
    if (this.#repairs.has(subject)) return;
    const random = this.#random;
    const end = begin();
    this.#note(text);
    const repair = () => {
      timer.cancel();
      this.#repairs.delete(subject);
      end();
      this.#note(`repaired: ${text}`);
    };
    const factor = random.pick([random.between(0, 0.5), random.between(0.7, 1.2), 1_000, 1_000]);
    const timer = this.#cluster.system.clock.after(factor * this.#failedAfterMs, repair);
    this.#repairs.set(subject, repair);
  }

  #startSoon(host: SystemHost): void {
    const delayMs = this.#random.between(0, (2 / 3) * this.#failedAfterMs);
    this.#cluster.system.clock.after(delayMs, () => this.#start(host));
  }

  #start(host: SystemHost): void {
    if (host.host.up) return;
    host.start();
    this.#note(`${host.name} starts`);
  }

  #pickRunning(): SystemHost | null {
    const running = this.#cluster.remotes.filter((host) => this.#canEnd(host) && !this.#repairs.has(host));
    return running.length === 0 ? null : this.#random.pick(running);
  }

  #pickLink() {
    const host = this.#random.pick(this.#cluster.remotes);
    const name = this.#cluster.siteOf(host) || host.name;
    return { name, link: this.#cluster.link(name) };
  }

  #pickHttpProxy(): HttpProxy | null {
    const proxies = [...this.#cluster.httpProxies.values()];
    return proxies.length === 0 ? null : this.#random.pick(proxies);
  }

  #canEnd({ up, host, api, history }: SystemHost): boolean {
    const isJournaled = this.#cluster.system.clock.nowMs() - history.changedMs >= journaledMs;
    return up && host.running && api !== null && isJournaled;
  }

  #note(text: string): void {
    this.#cluster.system.note(text);
    this.#onChange();
  }
}
