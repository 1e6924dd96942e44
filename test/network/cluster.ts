/**
 * Three servers and six client agents of rollcall or Consul with default timing. Each has a network namespace
 * and a tmpfs as its disk. `ROLLCALL` is the path of the `main.js` of another build, `CONSUL` that of Consul.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '../bench/support/program.ts';
import { launcherFlagsOf } from '../launcher/service-flags.ts';
import { Network } from './network.ts';

const rollcall =
  process.env.ROLLCALL ?? fileURLToPath(new URL('../../dist/agent/cli/main.js', import.meta.url));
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
  readonly #logFolder: string;
  readonly #processes = new Map<string, ChildProcess>();

  constructor(product: Product, logFolder: string) {
    this.product = product;
    this.network = new Network(product === 'rollcall' ? 0 : 1, hosts);
    this.#logFolder = logFolder;
    mkdirSync(logFolder, { recursive: true });
    for (const host of hosts) {
      mkdirSync(this.dataDir(host));
      execFileSync('mount', [
        '-n',
        '-t',
        'tmpfs',
        '-o',
        `size=${diskSize},mode=700`,
        'tmpfs',
        this.dataDir(host),
      ]);
    }
  }

  dataDir(host: string): string {
    return `/run/${this.product}-${host}`;
  }

  isRunning(host: string): boolean {
    return this.#processes.has(host);
  }

  async startAll(): Promise<void> {
    // The agents of a scenario share one session's CPU time (see `spawnInNamespaces`). If all nine started at
    // once on a busy machine, a server could get so little of that time that it rightly reports itself as
    // stalled.
    for (const host of hosts) {
      this.start(host);
      await until(`${host} answers`, () => this.get(host, '/v1/agent/members'), 180_000);
    }
    await this.untilHealthy();
  }

  /** Resolves when three servers vote, every agent sees all members alive, and all instances are in DNS. */
  async untilHealthy(): Promise<void> {
    const isHealthy = async () => {
      const raft = await this.get<{ Servers: { Voter: boolean }[] }>('s1', '/v1/operator/raft/configuration');
      if (raft.Servers.filter(({ Voter }) => Voter).length < servers.length) return undefined;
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
  start(host: string): void {
    if (this.isRunning(host)) return;
    const file = `${this.dataDir(host)}.json`;
    writeFileSync(file, JSON.stringify(this.#config(host)));
    const command =
      this.product === 'consul'
        ? [consul, 'agent', `-config-file=${file}`]
        : [process.execPath, ...launcherFlagsOf(), rollcall, 'agent', '-c', file];
    const log = openSync(join(this.#logFolder, `${host}.log`), 'a');
    const child = spawn('ip', ['netns', 'exec', this.network.namespace(host), ...command], {
      stdio: ['ignore', log, log],
      // Without the proxy variables of the machine.
      env: { PATH: process.env.PATH },
    });
    closeSync(log);
    this.#processes.set(host, child);
    child.once('exit', (status) => {
      if (this.#processes.get(host) !== child) return;
      this.#processes.delete(host);
      this.onExit(host, status);
    });
  }

  async stop(host: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#processes.get(host);
    if (child === undefined) return;
    this.#processes.delete(host);
    child.kill(signal);
    await once(child, 'exit');
  }

  signal(host: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#processes.get(host)?.kill(signal);
  }

  /** Rejects unless the status is 2xx. The default timeout is 15 seconds. */
  async request(host: string, path: string, options: RequestInit = {}): Promise<Response> {
    const url = `http://${this.network.address(host)}:8500${path}`;
    const response = await fetch(url, { signal: AbortSignal.timeout(15_000), ...options });
    if (!response.ok) throw new Error(`${host}${path}: ${response.status} ${await response.text()}`);
    return response;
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

  /** Output of a `rollcall` command on this host, also if it fails. */
  command(host: string, args: readonly string[]): Promise<string> {
    const command = ['netns', 'exec', this.network.namespace(host), process.execPath, rollcall, ...args];
    return new Promise((resolve) => {
      execFile('ip', command, { timeout: 30_000, env: { PATH: process.env.PATH } }, (_, stdout, stderr) =>
        resolve(stdout + stderr),
      );
    });
  }

  #config(host: string): object {
    const role = servers.includes(host)
      ? { server: true, bootstrap_expect: servers.length, ...this.serverConfig }
      : { services: [{ name: 'web', port: 80, check: { ttl: '1h', status: 'passing' } }] };
    return {
      node_name: host,
      node_meta: { zone: zoneB.includes(host) ? 'b' : 'a' },
      data_dir: this.dataDir(host),
      bind_addr: this.network.address(host),
      client_addr: '0.0.0.0',
      retry_join: except(servers, host).map((server) => this.network.address(server)),
      retry_interval: '1s',
      ...role,
      ...(this.product !== 'consul' && { trust_network: true }),
      // By default, Consul puts only three addresses into a UDP answer.
      ...(this.product === 'consul' && {
        disable_update_check: true,
        ports: { serf_wan: -1 },
        dns_config: { udp_answer_limit: clients.length },
      }),
    };
  }
}
