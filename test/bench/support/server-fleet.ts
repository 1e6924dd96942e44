/**
 * Real agents for a benchmark. Each has its own loopback address with the default ports, and a temporary data
 * folder.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { launcherFlagsOf } from '../../launcher/service-flags.ts';
import { Program, until } from './program.ts';

const rollcall = fileURLToPath(new URL('../../../dist/agent/cli/main.js', import.meta.url));
const httpPort = 8500;
const startTimeoutMs = 60_000;

export class FleetAgent {
  readonly name: string;
  readonly address: string;
  readonly dataDir: string;
  readonly #args: readonly string[];
  #program: Program;

  constructor(name: string, address: string, folder: string, flags: readonly string[], main = rollcall) {
    this.name = name;
    this.address = address;
    this.dataDir = join(folder, name);
    const where = ['--bind', address, '--client', address, '--data-dir', this.dataDir];
    this.#args = [
      ...launcherFlagsOf(flags.includes('--server'), join(main, '../../../..')),
      main,
      'agent',
      '--node',
      name,
      ...where,
      '--log-level',
      'error',
      ...flags,
    ];
    this.#program = new Program(process.execPath, this.#args);
  }

  get pid(): number {
    return this.#program.pid;
  }

  get port(): number {
    return httpPort;
  }

  get url(): string {
    return `http://${this.address}:${httpPort}`;
  }

  /** Sends SIGKILL and resolves when the process has ended. */
  kill(): Promise<void> {
    return this.#program.stop();
  }

  restart(): void {
    this.#program = new Program(process.execPath, this.#args);
  }

  /** The body of a response with status 200; undefined for other responses and errors. */
  async get<T>(path: string, timeoutMs = 5_000): Promise<T | undefined> {
    const signal = AbortSignal.timeout(timeoutMs);
    const response = await fetch(`${this.url}${path}`, { signal }).catch(() => undefined);
    return response?.ok ? ((await response.json()) as T) : undefined;
  }

  /** Rejects when the write was not accepted. */
  async put(path: string, body?: unknown): Promise<void> {
    const response = await fetch(`${this.url}${path}`, { method: 'PUT', body: JSON.stringify(body ?? null) });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    await response.arrayBuffer();
  }
}

export class ServerFleet {
  readonly servers: FleetAgent[] = [];
  readonly #agents: FleetAgent[] = [];
  readonly #net: number;
  readonly #folder: string;
  readonly #main: string;

  private constructor(net: number, folder: string, main: string) {
    this.#net = net;
    this.#folder = folder;
    this.#main = main;
  }

  /**
   * `net` is the third byte of the addresses, and `main` the program of all agents. Resolves when all servers
   * have the same leader.
   */
  static async start(
    net: number,
    count: number,
    moreFlags: readonly string[] = [],
    main = rollcall,
  ): Promise<ServerFleet> {
    const fleet = new ServerFleet(net, await mkdtemp(join(tmpdir(), 'rollcall-bench-')), main);
    const flags = ['--server', '--bootstrap-expect', `${count}`, ...moreFlags];
    for (let number = 1; number <= count; number++) {
      fleet.servers.push(fleet.#start(`server-${number}`, flags));
    }
    await fleet.leader();
    return fleet;
  }

  /** Starts a client agent. */
  async startAgent(name: string, flags: readonly string[] = []): Promise<FleetAgent> {
    const agent = this.#start(name, flags);
    await until(
      `${name} responds`,
      async () => (await agent.get<string>('/v1/status/leader')) || undefined,
      startTimeoutMs,
    );
    return agent;
  }

  /** The leader that all servers agree on. Waits until there is one. */
  async leader(): Promise<FleetAgent> {
    return until(
      'all servers have the same leader',
      async () => {
        const leaders = await Promise.all(
          this.servers.map((server) => server.get<string>('/v1/status/leader')),
        );
        const host = leaders[0]?.split(':')[0];
        if (!host || leaders.some((leader) => leader !== leaders[0])) return undefined;
        return this.servers.find(({ address }) => address === host);
      },
      startTimeoutMs,
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill()));
    await rm(this.#folder, { recursive: true, force: true });
  }

  #start(name: string, flags: readonly string[]): FleetAgent {
    const address = `127.0.${this.#net}.${this.#agents.length + 1}`;
    const join = [1, 2].flatMap((other) => ['--join', `127.0.${this.#net}.${other}`]);
    const agent = new FleetAgent(name, address, this.#folder, [...join, ...flags], this.#main);
    this.#agents.push(agent);
    return agent;
  }
}
