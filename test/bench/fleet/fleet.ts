/** Three servers and many client agents in five processes, and the member list that replaces their gossip. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { suspicionMinMs } from '../../../agent/gossip/core/formulas.ts';
import type { Member } from '../../../agent/gossip/core/membership.ts';
import { launcherFlagsOf } from '../../launcher/service-flags.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { AgentsProcess } from './agents-process.ts';
import { LogCounts } from './log-counts.ts';
import type { CheckChange, FromProcess, ToProcess } from './messages.ts';

export interface FleetOptions {
  /** The first of six ports on 127.0.0.1. */
  readonly port: number;
  /** Keys of the configuration files. */
  readonly serverConfig: object;
  readonly clientConfig: object;
  onHttpChange?(change: CheckChange): void;
}

const gossipIntervalMs = 200;

export class Fleet {
  readonly folder = temporaryFolder();
  readonly servers: readonly AgentsProcess[];
  readonly clients: readonly AgentsProcess[];
  /** Of the servers' HTTP API. */
  readonly urls: readonly string[];
  readonly logged = new LogCounts();
  readonly #options: FleetOptions;
  readonly #key = randomBytes(32).toString('base64');
  readonly #members = new Map<string, Member>();
  readonly #unsent: Member[] = [];

  constructor(options: FleetOptions) {
    this.#options = options;
    const ports = [0, 2, 4].map((offset) => options.port + offset);
    this.urls = ports.map((port) => `http://127.0.0.1:${port}`);
    this.servers = ports.map((http, at) =>
      this.#process(`server-${at}`, launcherFlagsOf(), {
        ...options.serverConfig,
        server: true,
        bootstrap_expect: ports.length,
        ports: { http, server: http + 1, dns: -1 },
      }),
    );
    this.clients = [0, 1, 2, 3, 4].map((at) =>
      this.#process(`clients-${at}`, ['--v8-pool-size=1'], { ...options.clientConfig, ports: { dns: -1 } }),
    );
    setInterval(() => {
      if (this.#unsent.length > 0) this.sendToAll({ kind: 'members', members: this.#unsent.splice(0) });
    }, gossipIntervalMs).unref();
  }

  /** Resolves when there is a leader. */
  async start(): Promise<void> {
    await Promise.all([...this.servers, ...this.clients].map((each) => each.start()));
    // In production, a server does not wait for a core because thousands of agents are busy.
    for (const { pid } of this.clients) setPriority(pid, Math.min(19, getPriority() + 5));
    for (const server of this.servers) server.send({ kind: 'start-server' });
    await this.leader();
  }

  leader(): Promise<AgentsProcess> {
    return until(
      'there is a leader',
      async () => this.servers.find((each) => each.isRunning && each.isLeader),
      120_000,
    );
  }

  processOf(number: number): AgentsProcess {
    return this.clients[number % this.clients.length]!;
  }

  /** Starts the agent `node-NUMBER`. `services` are the names for the services of `clientConfig`. */
  addClient(number: number, services: readonly string[]): void {
    const node = `node-${number}`;
    this.processOf(number).nodes.push(node);
    this.processOf(number).send({
      kind: 'start-client',
      node,
      address: `127.1.${number >> 8}.${number & 255}`,
      services,
    });
  }

  sendToAll(message: ToProcess): void {
    for (const each of [...this.servers, ...this.clients]) each.send(message);
  }

  /** Resolves when gossip has it as failed, which takes 2 s in the simulator. */
  async killServer(server: AgentsProcess): Promise<void> {
    server.end('SIGKILL');
    this.sendToAll({ kind: 'pings', nodes: [server.name], result: 'refused' });
    await pause(2_000);
    this.#setState(server.name, 'failed');
  }

  async restartServer(server: AgentsProcess): Promise<void> {
    await server.start();
    server.send({ kind: 'members', members: [...this.#members.values()] });
    server.send({ kind: 'start-server' });
  }

  /**
   * Each host becomes suspect after 1 to 3 s, and fails after the shortest suspicion timeout. Resolves when
   * the last one has.
   */
  async loseHosts(hosts: AgentsProcess): Promise<void> {
    hosts.end('SIGSTOP');
    this.sendToAll({ kind: 'pings', nodes: hosts.nodes, result: 'timeout' });
    const detect = async (node: string) => {
      await pause(1_000 + 2_000 * Math.random());
      this.#setState(node, 'suspect');
      await pause(suspicionMinMs(4, this.#members.size, 1_000));
      this.#setState(node, 'failed');
    };
    await Promise.all(hosts.nodes.map(detect));
  }

  #setState(node: string, state: Member['state']): void {
    const member = this.#members.get(node);
    if (member !== undefined) this.#announce({ ...member, state, sinceWallMs: Date.now() });
  }

  #announce(member: Member): void {
    if (member.state === 'alive' && this.#members.has(member.name))
      this.sendToAll({ kind: 'pings', nodes: [member.name], result: 'answered' });
    this.#members.set(member.name, member);
    this.#unsent.push(member);
  }

  #process(name: string, nodeFlags: string[], config: object): AgentsProcess {
    const dataDir = join(this.folder, name);
    const common = {
      node_name: name,
      data_dir: dataDir,
      bind_addr: '127.0.0.1',
      encrypt: this.#key,
      log_level: 'warn',
    };
    writeFileSync(`${dataDir}.json`, JSON.stringify({ ...common, ...config }));
    return new AgentsProcess(name, `${dataDir}.json`, nodeFlags, (message) => this.#receive(name, message));
  }

  #receive(name: string, message: FromProcess): void {
    if (message.kind === 'member') this.#announce(message.member);
    else if (message.kind === 'http-changed') this.#options.onHttpChange?.(message.change);
    else if (message.kind === 'log')
      this.logged.add(name, message.line.slice(message.line.indexOf(' ') + 1).trim());
  }
}
