/** Whole servers on a virtual network, each with its own disk, gossip view and clock. */

import { ExpectedError } from '../../proto/errors.ts';
import type { RaftMessage } from '../../proto/raft/raft.ts';
import type { CallOptions, Rpc, RpcHandlers, RpcPeer } from '../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../proto/runtime/host.ts';
import { DataFolder } from '../../proto/runtime/store/data-dir.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { Authority } from '../../server/authority.ts';
import type { AppliedNotifyPorts } from '../../server/notify/applied/destinations.ts';
import type { NotifyPorts } from '../../server/notify/notification.ts';
import type { Consensus } from '../../server/raft/consensus/consensus.ts';
import { Server, type ServerConfig, type ServerTransport, type TransportHost } from '../../server/server.ts';
import { VirtualClock } from '../sim/machine/clock.ts';
import { SimDisk } from '../sim/machine/disk.ts';
import { perfectLink, VirtualNetwork } from '../sim/machine/network.ts';
import { VirtualProcess } from '../sim/machine/process.ts';
import { SeededRandom } from '../sim/machine/random.ts';
import { FakeGossip, silent } from './fakes.ts';

const config: Omit<ServerConfig, 'name' | 'expect'> = {
  datacenter: 'dc1',
  consensus: { segmentBytes: 64 * 1024 },
};

export class TestCluster {
  readonly clock = new VirtualClock();
  readonly random: SeededRandom;
  readonly network: VirtualNetwork;
  readonly servers: TestServer[] = [];
  /** Called with the clock of each server process. Default: no notifications. */
  notify: ((process: Clock) => NotifyPorts) | undefined;
  /** Without it, the servers can use no applied receiver. */
  appliedNotify: AppliedNotifyPorts | undefined;
  /** Default: the servers enroll no hosts. */
  authority: Authority | undefined;
  /** Of all servers. Default: nothing is logged. */
  logger = silent;

  constructor(seed: string) {
    this.random = new SeededRandom(seed);
    this.network = new VirtualNetwork(this.clock, this.random.fork('network'), perfectLink);
  }

  /** Adds a host with a server, without starting it. */
  add(options: Partial<ServerConfig> = {}): TestServer {
    const name = `s${this.servers.length + 1}`;
    const server = new TestServer(this, name, { ...config, expect: 3, ...options, name });
    this.servers.push(server);
    return server;
  }

  /** Starts `count` servers and waits until they have a leader. */
  async grow(count: number, options: Partial<ServerConfig> = {}): Promise<TestServer> {
    const servers = Array.from({ length: count }, () => this.add({ expect: count, ...options }));
    for (const server of servers) await server.start();
    this.updateGossip();
    return this.leader();
  }

  /** Updates all gossip views: running servers are alive, others have failed. */
  updateGossip(): void {
    for (const server of this.servers) {
      if (!server.isUp) continue;
      for (const other of this.servers)
        if (other.id !== '') server.gossip.setMember(other.name, other.member());
    }
  }

  /** The leader of the highest term, when a majority follows it. */
  async leader(among: readonly TestServer[] = this.servers): Promise<TestServer> {
    for (let waited = 0; waited < 600; waited++) {
      const leaders = among.filter((server) => server.isUp && server.raft?.role === 'leader');
      leaders.sort((a, b) => b.raft!.term - a.raft!.term);
      const [leader] = leaders;
      const followers = among.filter((server) => server.raft?.leader === leader?.id).length;
      if (leader !== undefined && followers * 2 > leader.raft!.membership.voters.length) return leader;
      await this.clock.settleFor(100);
    }
    throw new Error('there is no leader after a minute');
  }

  async settle(durationMs: number): Promise<void> {
    await this.clock.settleFor(durationMs);
  }
}

/** Advances time until the promise is settled. */
export async function until<T>(
  cluster: { settle(durationMs: number): Promise<void> },
  promise: Promise<T>,
): Promise<T> {
  let isOver = false;
  promise.then(
    () => {
      isOver = true;
    },
    () => {
      isOver = true;
    },
  );
  for (let ms = 0; !isOver && ms < 60_000; ms += 5) await cluster.settle(5);
  return promise;
}

export class TestServer {
  readonly name: string;
  readonly gossip = new FakeGossip();
  readonly disk: SimDisk;
  readonly config: ServerConfig;
  /** All commands that this server has applied since its first start. */
  readonly events: HealthEvent[] = [];
  /** Where it would connect to each of the other servers, by id. */
  readonly dialedHosts = new Map<string, string>();
  /** How far the wall clock of this server is ahead. */
  wallOffsetMs = 0;
  /** Whether this server sees its connections to the others as open. It has no effect on messages. */
  isConnected = true;
  halted: Error | null = null;
  id = '';
  handlers: RpcHandlers | null = null;
  #cluster: TestCluster;
  readonly #clock: Clock;
  #process: VirtualProcess | null = null;
  #server: Server | null = null;

  constructor(cluster: TestCluster, name: string, serverConfig: ServerConfig) {
    this.#cluster = cluster;
    this.name = name;
    this.config = serverConfig;
    const clock: Clock = {
      nowMs: () => cluster.clock.nowMs(),
      wallMs: () => cluster.clock.wallMs(),
      after: (delayMs, run): Timer => cluster.clock.after(delayMs, () => this.#process?.deliver(run)),
    };
    this.#clock = {
      nowMs: () => cluster.clock.nowMs(),
      wallMs: () => cluster.clock.wallMs() + this.wallOffsetMs,
      after: (delayMs, run) => cluster.clock.after(delayMs, run),
    };
    this.disk = new SimDisk({ random: cluster.random.fork(`disk ${name}`), clock });
  }

  get isUp(): boolean {
    return this.#server !== null;
  }

  get server(): Server {
    if (this.#server === null) throw new Error(`${this.name} is down`);
    return this.#server;
  }

  get consensus(): Consensus {
    const { consensus } = this.server;
    if (consensus === null) throw new Error(`${this.name} is in no cluster`);
    return consensus;
  }

  get raft(): ReturnType<Consensus['raftNode']['status']> | undefined {
    return this.#server?.consensus?.raftNode.status();
  }

  get process(): VirtualProcess {
    if (this.#process === null) throw new Error(`${this.name} is down`);
    return this.#process;
  }

  /** RPC from the agent in the same process. */
  get rpc(): Rpc {
    return this.server.localRpc();
  }

  member() {
    const state = this.isUp ? ('alive' as const) : ('failed' as const);
    const rpc = { host: this.name, port: 8300 };
    return { id: this.id, host: this.name, state, server: { rpc, expect: this.config.expect } };
  }

  async start(): Promise<void> {
    const { clock, random } = this.#cluster;
    const process = new VirtualProcess(this.#clock);
    this.#process = process;
    const starting = this.#start(process, random.fork(this.name));
    let isOver = false;
    const over = starting.finally(() => {
      isOver = true;
    });
    over.catch(() => {});
    while (!isOver) await clock.settleFor(1);
    await starting;
  }

  /**
   * Runs a command on the data directory of this stopped server. The disk needs a process, to which it
   * reports completed writes.
   */
  async withFolder<T>(command: (folder: DataFolder) => Promise<T>): Promise<T> {
    const { clock, random } = this.#cluster;
    this.#process = new VirtualProcess(this.#clock);
    try {
      return await until(
        this.#cluster,
        DataFolder.open('/data', { disk: this.disk, random, clock }).then(command),
      );
    } finally {
      this.#process = null;
    }
  }

  /** Kills the process. With `power`, data that was not flushed is lost too. */
  crash(power = true): void {
    this.process.stop();
    this.#process = null;
    this.#server = null;
    this.handlers = null;
    if (power) this.disk.crash('all');
    else this.disk.killProcess();
    this.#cluster.network.power(this.name, false);
  }

  async stop(): Promise<void> {
    const stopping = this.server.stop();
    let isOver = false;
    void stopping.finally(() => {
      isOver = true;
    });
    while (!isOver) await this.#cluster.clock.settleFor(10);
    this.#process?.stop();
    this.#process = null;
    this.#server = null;
    this.handlers = null;
  }

  async #start(process: VirtualProcess, random: SeededRandom): Promise<void> {
    const { network } = this.#cluster;
    network.power(this.name, true);
    const folder = await DataFolder.open('/data', { disk: this.disk, random, clock: process });
    this.id = folder.meta.nodeId;
    const server = new Server({
      config: this.config,
      disk: this.disk,
      folder,
      clock: process,
      random,
      gossip: this.gossip,
      logger: this.#cluster.logger,
      transport: (host) => this.#transport(host, process),
      ...(this.#cluster.notify !== undefined && { notify: this.#cluster.notify(process) }),
      ...(this.#cluster.appliedNotify && { appliedNotify: this.#cluster.appliedNotify }),
      authority: this.#cluster.authority,
      defer: queueMicrotask,
      onHalt: (error) => {
        this.halted = error;
      },
      onApplied: (_entry, applied) => this.events.push(...applied.events),
    });
    await server.start();
    this.#server = server;
  }

  #transport(host: TransportHost, process: VirtualProcess): ServerTransport {
    this.handlers = host.handlers;
    return {
      peerConnections: {
        setAddress: (id, address) => void this.dialedHosts.set(id, address.host),
        forget() {},
        isConnected: () => this.isConnected,
        send: (to, messages) => this.#send(host.identity(), process, to, messages),
        rpc: (to) => this.#rpc(host, process, to),
      },
      start: async () => ({ host: this.name, port: 8300 }),
      agents: () => [],
      announceCluster() {},
      stop: async () => {},
    };
  }

  #send(peer: RpcPeer, process: VirtualProcess, to: string, messages: readonly RaftMessage[]): void {
    const other = this.#other(to);
    if (other === undefined || !process.running) return;
    this.#carry(this, other, () => other.handlers?.messages['raft.messages']({ messages }, peer));
  }

  #rpc(host: TransportHost, process: VirtualProcess, to: string): Rpc {
    const peerWith = ({ token }: CallOptions = {}): RpcPeer => ({
      ...host.identity(),
      ...(token !== undefined && { token }),
    });
    const call = (method: string, params: unknown, options?: CallOptions): Promise<unknown> => {
      const other = this.#other(to);
      return new Promise((resolve, reject) => {
        const timer = process.after(options?.timeoutMs ?? 10_000, () => reject(new ExpectedError('TIMEOUT')));
        options?.signal?.addEventListener('abort', () => reject(new ExpectedError('STOPPING')));
        const back = (act: () => void) => {
          if (other === undefined) return;
          this.#carry(other, this, () => {
            timer.cancel();
            act();
          });
        };
        if (other?.handlers == null) {
          process.after(1, () => reject(new ExpectedError('CONNECTION_LOST')));
          return;
        }
        this.#carry(this, other, () => {
          const handler = other.handlers?.calls[method as 'status'] as
            | ((params: unknown, peer: RpcPeer) => Promise<unknown>)
            | undefined;
          if (handler === undefined) return back(() => reject(new ExpectedError('CONNECTION_LOST')));
          handler(params, peerWith(options)).then(
            (answer) => back(() => resolve(answer)),
            (error: unknown) => back(() => reject(error)),
          );
        });
      });
    };
    const stream = async function* (
      this: TestServer,
      method: 'events.read',
      params: never,
      options?: CallOptions,
    ) {
      const handlers = this.#other(to)?.handlers;
      if (handlers == null) throw new ExpectedError('CONNECTION_LOST');
      const signal = options?.signal ?? new AbortController().signal;
      yield* handlers.streams[method](params, peerWith(options), signal);
    };
    const send = (method: string, params: unknown): void => {
      const other = this.#other(to);
      const handler = (messages: RpcHandlers['messages'] | undefined) =>
        messages?.[method as 'raft.messages'] as ((params: unknown, peer: RpcPeer) => void) | undefined;
      if (other !== undefined) {
        this.#carry(this, other, () => handler(other.handlers?.messages)?.(params, host.identity()));
      }
    };
    return { call, stream: stream.bind(this), send } as unknown as Rpc;
  }

  #carry(from: TestServer, to: TestServer, arrive: () => void): void {
    const { network, random } = this.#cluster;
    network.deliverAfter(from.name, to.name, random.between(0.2, 1), () => {
      if (to.#process !== null) to.#process.deliver(arrive);
    });
  }

  #other(id: string): TestServer | undefined {
    return this.#cluster.servers.find((server) => server.id === id);
  }
}
