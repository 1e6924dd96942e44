/**
 * Three servers and six client agents with default timing. Each has a network namespace and a tmpfs as its disk.
 * `rollcall init` and `enroll` set them up, so they use TLS, encrypted gossip and access control. Consul, which
 * is only measured, runs without these. `CHECKOUT` is the path of another built checkout, `CONSUL` that of Consul.
 */
import { execFileSync } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../bench/support/program.ts';
import { packagedCommand } from '../launcher/command.ts';
import { Host, joinTokenIn } from '../launcher/host.ts';
import { Network } from './network.ts';

export const consul = process.env.CONSUL ?? 'consul';

export const servers = ['s1', 's2', 's3'];
export const clients = ['a1', 'a2', 'a3', 'a4', 'a5', 'a6'];
export const hosts = [...servers, ...clients];
/** These have `zone: b` in their metadata, all others `zone: a`. */
export const zoneB = ['a5', 'a6'];
export const diskSize = '20g';

export type Product = 'rollcall' | 'consul';

export interface HealthCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Status: string;
  /** The status, if `Status` has another one for Consul's clients. */
  readonly RollcallStatus?: string;
  readonly Output: string;
}

export function except(all: readonly string[], ...excluded: string[]): string[] {
  return all.filter((host) => !excluded.includes(host));
}

export class Cluster {
  readonly product: Product;
  readonly network: Network;
  /** Further configuration keys of the servers. */
  serverConfig: object = {};
  /** Called when an agent ends without `stop`. */
  onExit: (host: string, status: number | null) => void = () => {};
  readonly #hosts = new Map<string, Host>();
  readonly #running = new Set<string>();

  constructor(product: Product, logFolder: string) {
    this.product = product;
    this.network = new Network(product === 'rollcall' ? 0 : 1, hosts);
    mkdirSync(logFolder, { recursive: true });
    for (const name of hosts) {
      const host = new Host(name, `/run/${name}`, {
        bind: this.network.address(name),
        // The test asks each agent from outside its namespace.
        client: '0.0.0.0',
        prefix: ['ip', 'netns', 'exec', this.network.namespace(name)],
        command: product === 'consul' ? [consul] : packagedCommand(process.env.CHECKOUT),
        output: { file: join(logFolder, `${name}.log`) },
        operator: product === 'consul' ? undefined : (this.#hosts.get('s1') ?? 'self'),
      });
      this.#hosts.set(name, host);
      mkdirSync(this.dataDir(name), { recursive: true });
      execFileSync('mount', [
        '-n',
        '-t',
        'tmpfs',
        '-o',
        `size=${diskSize},mode=700`,
        'tmpfs',
        this.dataDir(name),
      ]);
    }
  }

  host(name: string): Host {
    return this.#hosts.get(name)!;
  }

  dataDir(host: string): string {
    return `${this.host(host).home}/data`;
  }

  isRunning(host: string): boolean {
    return this.#running.has(host);
  }

  async startAll(): Promise<void> {
    const isEnrolled = this.product === 'rollcall';
    const tokens = isEnrolled ? await this.host('s1').setUp('init') : '';
    // The agents of a scenario share one session's CPU time (see `spawnInNamespaces`). If all nine started at
    // once on a busy machine, a server could get so little of that time that it rightly reports itself as
    // stalled. So each agent starts while only the next host enrolls.
    let previous: Promise<unknown> | undefined;
    for (const name of hosts) {
      const token = () => joinTokenIn(tokens, servers.includes(name) ? 'server' : 'client');
      if (isEnrolled && name !== 's1') await this.host(name).setUp('enroll', token(), '--wait', '3m');
      await previous;
      this.host(name).configure(this.#config(name));
      this.start(name);
      previous = this.untilAnswers(name);
    }
    await this.untilHealthy();
  }

  async untilAnswers(host: string): Promise<void> {
    await until(`${host} answers`, () => this.get(host, '/v1/agent/members'), 180_000);
  }

  /** Resolves when three servers vote, every agent sees all members alive, and all instances are in DNS. */
  async untilHealthy(): Promise<void> {
    const isHealthy = async () => {
      if ((await this.host('s1').voters()) < servers.length) return undefined;
      for (const host of hosts) {
        const members = await this.get<{ Status: number }[]>(host, '/v1/agent/members');
        if (members.filter(({ Status }) => Status === 1).length < hosts.length) return undefined;
        if ((await this.resolve(host))?.length !== clients.length) return undefined;
      }
      return true;
    };
    await until(`the cluster of ${this.product} is healthy`, isHealthy, 180_000);
  }

  /** Does nothing if the agent is running. */
  start(name: string): void {
    if (this.isRunning(name)) return;
    const host = this.host(name);
    const agent = host.start([this.product === 'consul' ? '-config-dir' : '--config', `${host.home}/etc`]);
    this.#running.add(name);
    void agent.ended.then((status) => this.#running.delete(name) && this.onExit(name, status));
  }

  async stop(host: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (this.#running.delete(host)) await this.host(host).agent!.kill(signal);
  }

  /** Rejects unless the status is 2xx. The default timeout is 15 seconds. */
  request(host: string, path: string, options: RequestInit = {}): Promise<Response> {
    return this.host(host).request(path, { signal: AbortSignal.timeout(15_000), ...options });
  }

  async get<T>(host: string, path: string): Promise<T> {
    return (await (await this.request(host, path)).json()) as T;
  }

  /** The leader as this server knows it, or ''. */
  async leader(server = 's1'): Promise<string> {
    return this.network.hostAt((await this.get<string>(server, '/v1/status/leader')).split(':')[0]!);
  }

  /** Hosts of the service `web` in the DNS answer of this agent; null after SERVFAIL or a timeout. */
  async resolve(host: string): Promise<string[] | null> {
    const resolver = new Resolver({ timeout: 3_000, tries: 1 });
    resolver.setServers([`${this.network.address(host)}:8600`]);
    try {
      return (await resolver.resolve4('web.service.consul')).map((address) => this.network.hostAt(address));
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOTFOUND' ? [] : null;
    }
  }

  #config(host: string): object {
    const isServer = servers.includes(host);
    const common = {
      node_meta: { zone: zoneB.includes(host) ? 'b' : 'a' },
      ...(isServer
        ? this.serverConfig
        : { services: [{ name: 'web', port: 80, check: { ttl: '1h', status: 'passing' } }] }),
    };
    if (this.product === 'rollcall') return common;
    return {
      ...common,
      ...(isServer && { server: true, bootstrap_expect: servers.length }),
      node_name: host,
      data_dir: this.dataDir(host),
      bind_addr: this.network.address(host),
      client_addr: '0.0.0.0',
      retry_join: except(servers, host).map((server) => this.network.address(server)),
      retry_interval: '1s',
      disable_update_check: true,
      ports: { serf_wan: -1 },
      // By default, Consul puts only three addresses into a UDP answer.
      dns_config: { udp_answer_limit: clients.length },
    };
  }
}
