/**
 * A cluster of rollcall and one of Consul with the same configuration, for the benchmarks of this folder.
 * `CONSUL` is the path of the program; the default is the `consul` in PATH. `.ci/install-consul` gets version
 * 1.8.7. With `CHECKOUT`, the path of another built checkout, `withClusters` compares with that instead.
 * `CHECKOUT_NODE` is the path of the Node.js for that checkout; default: this one.
 */
import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packagedCommand } from '../../launcher/command.ts';
import { Host } from '../../launcher/host.ts';
import type { Program } from '../../launcher/program.ts';
import { ownCheckout } from '../../launcher/service-flags.ts';
import { machineLine, median } from '../support/figures.ts';
import { until } from '../support/program.ts';
import type { LoadResult } from '../support/raw-client.ts';

const consul = process.env.CONSUL ?? 'consul';
const checkout = process.env.CHECKOUT;
const peerName = checkout ?? 'consul';
const portsPerAgent = 4;

export const host = '127.0.0.1';

export interface Agent {
  readonly host: Host;
  readonly program: Program;
  /** Port of the HTTP API. */
  readonly port: number;
  readonly dnsPort: number;
}

export interface ClusterOptions {
  /** Number of servers. Default: 3. */
  readonly servers?: number;
  /** Number of client agents at the start. Default: 3. */
  readonly clients?: number;
  /** A built checkout of rollcall. Default: this one. */
  readonly tree?: string | undefined;
  /** More flags for Node.js. Default: none. */
  readonly nodeFlags?: readonly string[];
  /** More keys of the configuration of each server. Default: none. */
  readonly serverSettings?: object;
}

export class Cluster {
  readonly name: 'rollcall' | 'consul';
  readonly #folder: string;
  readonly #firstPort: number;
  readonly #agents: Agent[] = [];
  readonly #options: ClusterOptions;
  readonly #servers: number;

  constructor(name: Cluster['name'], folder: string, firstPort: number, options: ClusterOptions = {}) {
    this.#options = options;
    this.#servers = options.servers ?? 3;
    this.name = name;
    this.#folder = folder;
    this.#firstPort = firstPort;
  }

  get servers(): readonly Agent[] {
    return this.#agents.slice(0, this.#servers);
  }

  /** Starts an agent again that has ended. */
  restart(agent: Agent): void {
    this.#agents[this.#agents.indexOf(agent)] = { ...agent, program: agent.host.restart() };
  }

  get clients(): readonly Agent[] {
    return this.#agents.slice(this.#servers);
  }

  /** Starts the servers and the client agents. */
  async start(): Promise<void> {
    for (let count = 0; count < this.#servers; count++) this.#spawn(true, this.#options.serverSettings);
    for (let count = 0; count < (this.#options.clients ?? 3); count++) await this.addClient();
  }

  /** Resolves when the new client agent is in the catalog. `settings` are more keys of its configuration. */
  async addClient(settings: object = {}): Promise<Agent> {
    const agent = this.#spawn(false, settings);
    const row = async () => {
      const response = await fetch(`http://${host}:${this.#firstPort}/v1/catalog/node/n${agent.port}`);
      return (await response.json()) ?? undefined;
    };
    await until(`an agent of ${this.name} has joined`, row, 120_000);
    return agent;
  }

  leader(): Promise<Agent> {
    return until(`${this.name} has a leader`, async () => {
      const address = await (await fetch(`http://${host}:${this.#firstPort}/v1/status/leader`)).json();
      return this.#agents.find(({ port }) => address === `${host}:${port + 2}`);
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#agents.map(({ program }) => program.kill()));
  }

  #spawn(server: boolean, settings: object = {}): Agent {
    const port = this.#firstPort + portsPerAgent * this.#agents.length;
    const isConsul = this.name === 'consul';
    const config = {
      node_name: `n${port}`,
      data_dir: join(this.#folder, `${port}`, 'data'),
      ...(server ? { server, bootstrap_expect: this.#servers } : {}),
      bind_addr: host,
      ports: {
        http: port,
        serf_lan: port + 1,
        server: port + 2,
        dns: port + 3,
        ...(isConsul && { serf_wan: -1 }),
      },
      retry_join: [`${host}:${this.#firstPort + 1}`],
      retry_interval: '1s',
      log_level: 'error',
      limits: { http_max_conns_per_client: 15_000 },
      ...(isConsul && { disable_update_check: true, performance: { raft_multiplier: 1 } }),
      ...settings,
    };
    const { tree = ownCheckout, nodeFlags } = this.#options;
    const node = tree === ownCheckout ? undefined : process.env.CHECKOUT_NODE;
    const command = isConsul ? [consul] : packagedCommand(tree, nodeFlags, node);
    const own = new Host(config.node_name, join(this.#folder, `${port}`), { command, output: 'show' });
    own.configure(config);
    const program = own.start([isConsul ? '-config-dir' : '--config', `${own.home}/etc`]);
    const agent = { host: own, program, port, dnsPort: port + 3 };
    this.#agents.push(agent);
    return agent;
  }
}

/** Runs a benchmark with both clusters, rollcall first. Without Consul, it only prints the reason. */
export async function withClusters(
  run: (clusters: readonly Cluster[]) => Promise<void>,
  options: ClusterOptions = {},
): Promise<void> {
  const version = checkout ?? spawnSync(consul, ['version'], { encoding: 'utf8' }).stdout?.split('\n')[0];
  if (!version) {
    console.log(`skipped: ${consul} cannot be run; set CONSUL to the path of a Consul binary`);
    return;
  }
  console.log(`${version}, ${machineLine()}`);
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-bench-'));
  const clusters = [
    new Cluster('rollcall', folder, 17_000, options),
    new Cluster(checkout ? 'rollcall' : 'consul', folder, 18_000, { ...options, tree: checkout }),
  ];
  try {
    for (const cluster of clusters) await cluster.start();
    await run(clusters);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
    await rm(folder, { recursive: true, force: true });
  }
}

/** Measures the clusters in turn. Returns the results of all rounds for each cluster. */
export async function alternate<T>(
  clusters: readonly Cluster[],
  rounds: number,
  measure: (cluster: Cluster) => Promise<T>,
): Promise<T[][]> {
  const results = clusters.map((): T[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [at, cluster] of clusters.entries()) results[at]!.push(await measure(cluster));
  }
  return results;
}

/** Rejects unless the response has status 200. */
export async function put({ port }: Pick<Agent, 'port'>, path: string, body: unknown): Promise<void> {
  const response = await fetch(`http://${host}:${port}${path}`, {
    method: 'PUT',
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
}

/** Prints the medians of rollcall and Consul, and their ratio. */
export function printRatio(what: string, unit: string, values: readonly (readonly number[])[]): void {
  const [own = 0, peer = 0] = values.map(median);
  const format = (value: number) => `${Number(value.toPrecision(3))}${unit}`;
  console.log(
    `${what}: rollcall ${format(own)}, ${peerName} ${format(peer)}, ratio ${(own / peer).toFixed(2)}`,
  );
}

export function printLoad(what: string, results: readonly (readonly LoadResult[])[]): void {
  const column = (key: keyof LoadResult) => results.map((rounds) => rounds.map((result) => result[key]));
  printRatio(what, '/s', column('perSecond'));
  printRatio(`${what}, p99`, ' ms', column('p99Ms'));
  if (results.flat().some(({ failures }) => failures > 0)) {
    console.log(
      `${what}: failed requests of rollcall and ${peerName}: ${JSON.stringify(column('failures'))}`,
    );
  }
}
