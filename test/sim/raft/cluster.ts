/**
 * A simulated cluster of servers, agents and clients, with the checkers that observe it. Faults are injected
 * by `faults.ts`.
 */

import type { KnownServer } from '../../../agent/link/servers/known-servers.ts';
import { isExpected } from '../../../proto/errors.ts';
import type { Entry, Membership } from '../../../proto/raft/raft.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { Consensus } from '../../../server/raft/consensus/consensus.ts';
import type { ServerConfig } from '../../../server/server.ts';
import type { Applied, Fsm } from '../../../server/state/fsm/fsm.ts';
import { RaftChecker, type WatchedServer } from '../checkers/raft.ts';
import { ReferenceLog } from '../checkers/reference-log.ts';
import { StateChecker } from '../checkers/state.ts';
import { SubscriberChecker } from '../checkers/subscriber.ts';
import { ValuesChecker } from '../checkers/values.ts';
import { Violations } from '../checkers/violations.ts';
import { VirtualClock } from '../machine/clock.ts';
import { SimHost } from '../machine/host.ts';
import { VirtualNetwork } from '../machine/network.ts';
import { SeededRandom } from '../machine/random.ts';
import { Trace } from '../machine/trace.ts';
import { SimAgent } from './agent.ts';
import { SimClient } from './client.ts';
import { ClientHistory } from './client-history.ts';
import type { Configuration } from './configuration.ts';
import { FakeGossip } from './network/fake-gossip.ts';
import { PeerRpc } from './network/peer-rpc.ts';
import { RpcNetwork } from './network/rpc-network.ts';
import { isDiskFault, rpcPort, type ServerWatch, SimServer } from './server.ts';

export type Client = Pick<SimClient, 'start' | 'stop' | 'sendTo'>;

export class ServerCluster {
  readonly configuration: Configuration;
  readonly clock = new VirtualClock();
  readonly random: SeededRandom;
  readonly network: VirtualNetwork;
  readonly trace = new Trace();
  readonly violations = new Violations();
  readonly history = new ClientHistory();
  readonly raft = new RaftChecker(this.violations);
  readonly state: StateChecker;
  readonly referenceLog = new ReferenceLog(this.violations);
  readonly values = new ValuesChecker(this.violations);
  readonly gossip: FakeGossip;
  /** Members of the cluster and servers that may join it. */
  servers: SimServer[] = [];
  readonly agents: SimAgent[] = [];
  readonly clients: Client[] = [];
  /** What happened, in order, as text. */
  readonly timeline: string[] = [];
  readonly rpcNetwork: RpcNetwork;
  /** Called for each entry on each server. */
  onApplied: ((entry: Entry, applied: Applied, fsm: Fsm) => void) | null = null;
  readonly #logger: Logger;
  readonly #watched = new WeakMap<Consensus, WatchedProcess>();
  #hosts = 0;

  constructor(seed: number | string, configuration: Configuration, logger: Logger) {
    this.configuration = configuration;
    this.random = new SeededRandom(seed);
    this.#logger = logger;
    const { clock, random, trace } = this;
    this.network = new VirtualNetwork(clock, random.fork('network'), configuration.linkQuality);
    this.state = new StateChecker(this.violations, configuration.compareStatesEvery);
    this.gossip = new FakeGossip(clock, this.network, random.fork('gossip'), configuration);
    const onBug = (error: unknown, method: string) => this.noteBug(method, error);
    this.rpcNetwork = new RpcNetwork({ clock, network: this.network, trace, onBug }, random.fork('rpc'));
    const { servers, agents, clients, subscribers } = configuration;
    for (let n = 1; n <= servers; n++) this.addServer(`s${n}`, servers);
    for (let n = 0; n < agents; n++) this.#addAgent(`a${n + 1}`, Math.ceil((subscribers - n) / agents));
    for (let n = 1; n <= clients; n++) this.#addClient(`c${n}`);
  }

  start(): void {
    for (const member of [...this.servers, ...this.agents]) member.start();
    for (const client of this.clients) client.start();
  }

  /** Addresses of all hosts. */
  get sites(): string[] {
    return Array.from({ length: this.#hosts }, (_, number) => siteOf(number));
  }

  /** The leader with the highest term. */
  get leader(): SimServer | undefined {
    const leaders = this.servers.filter((server) => server.isLeader);
    leaders.sort((a, b) => b.consensus!.raftNode.softState.term - a.consensus!.raftNode.softState.term);
    return leaders[0];
  }

  /** Does not start the server. With `expect` 0 it waits until the cluster adds it. */
  addServer(name: string, expect: number): SimServer {
    const { consensus, autopilot, compareIntervalMs, holdMs, splitBatches, shortAppendShare, turnMs } =
      this.configuration;
    const config: ServerConfig = {
      name,
      datacenter: 'dc1',
      expect,
      consensus,
      autopilot,
      liveness: { compareIntervalMs },
      holdMs,
    };
    const server: SimServer = new SimServer(idOf(name), {
      host: this.addHost(name),
      rpcNetwork: this.rpcNetwork,
      gossip: this.gossip,
      random: this.random.fork(name),
      config,
      watch: this.#watch,
      logger: this.#loggerOf(name),
      splitBatches,
      shortAppendShare,
      turnMs,
      onHalt: (halted, error) => this.#onHalt(halted, error),
    });
    this.servers.push(server);
    this.gossip.members.push(server);
    return server;
  }

  /** Removes the server and its disk. */
  removeForever(server: SimServer): void {
    if (server.host.up) server.host.crash('all');
    this.servers = this.servers.filter((other) => other !== server);
  }

  /** Name for the next server. */
  newName(): string {
    return `s${this.#hosts + 1}`;
  }

  /** The server leaves the cluster; `done` runs when it was removed. False when it cannot leave now. */
  leave(server: SimServer, done: () => void): boolean {
    if (server.consensus === null) return false;
    server.leave().then(done, (error: unknown) => {
      if (!isExpected(error)) this.noteBug(`${server.name} leaves`, error);
    });
    return true;
  }

  /** A client of this server, on a host that no partition affects. */
  clientOf(server: SimServer): Rpc {
    const host = this.addHost(`user-${this.#hosts}`);
    const peer = { nodeId: host.name, node: host.name, kind: 'agent', clusterId: '' } as const;
    const client = { host, site: host.site, process: host.boot(), peer: () => peer };
    return new PeerRpc(this.rpcNetwork, client, () => ({ host: server.host.site, port: rpcPort }));
  }

  note(text: string): void {
    this.timeline.push(`${(this.clock.nowMs() / 1_000).toFixed(3)} s  ${text}`);
  }

  /** An error that the program does not expect. */
  noteBug(where: string, error: unknown): void {
    this.violations.add('bug', `${where}: ${error instanceof Error ? error.stack : String(error)}`);
  }

  /** Notes the error of `run`, and every unhandled rejection while it runs. */
  async recordBugs(run: () => Promise<void>): Promise<void> {
    const note = (error: unknown) => this.noteBug('unhandled rejection', error);
    process.on('unhandledRejection', note);
    try {
      await run();
    } catch (error) {
      this.noteBug('the simulation', error);
    } finally {
      process.off('unhandledRejection', note);
    }
  }

  readonly #watch: ServerWatch = {
    sending: (server, message) => this.raft.sending(this.#watchedOf(server), message),
    received: (server, message) => this.raft.received(this.#watchedOf(server), message),
    opened: (server, consensus) => {
      this.#checkDisk(server, consensus);
      this.raft.opened(this.#watchedOf(server));
    },
    softState: (server, { raftNode }) => {
      const { role, term } = raftNode.softState;
      this.trace.mix(term);
      if (role === 'leader') {
        this.note(`${server.name} is leader in term ${term}`);
        this.raft.elected(this.#watchedOf(server));
      }
    },
    applied: (server, entry, applied, fsm) => {
      this.trace.mix(entry.index);
      this.raft.applied(this.#watchedOf(server), entry);
      this.state.applied(server.name, entry.index, applied, fsm);
      this.onApplied?.(entry, applied, fsm);
      const last = this.referenceLog.last;
      this.referenceLog.applied(server.name, applied.events);
      for (const event of this.referenceLog.events.slice(last)) {
        this.values.logged(event);
        for (const agent of this.agents) agent.logged(event);
      }
    },
  };

  /**
   * The simulated disks never change synced data, so damage that a server finds is a fault of the program.
   */
  #checkDisk({ name, endOfLastProcess }: SimServer, { storage, events, snapshots }: Consensus): void {
    const found = [storage.damage, ...events.damage, ...snapshots.damage].filter((damage) => damage !== null);
    this.violations.check(
      found.length === 0,
      'sound disk',
      () => `${name} found damage: ${JSON.stringify(found[0])}`,
    );
    // Events may be missing only if a snapshot of another server has replaced them.
    const { missing } = events;
    if (missing === null || endOfLastProcess === null) return;
    this.violations.check(
      missing.to < endOfLastProcess.first || (storage.snapshot()?.index ?? 0) > endOfLastProcess.applied,
      'sound disk',
      () =>
        `${name} had all events from ${endOfLastProcess.first} on and now misses ${JSON.stringify(missing)}`,
    );
  }

  #watchedOf(server: SimServer): WatchedProcess {
    const consensus = server.consensus!;
    const known = this.#watched.get(consensus);
    if (known !== undefined) return known;
    const watched = new WatchedProcess(server.id, consensus);
    this.#watched.set(consensus, watched);
    return watched;
  }

  addHost(name: string): SimHost {
    const { clockDrift, diskSpread } = this.configuration;
    const clockRate = 1 + this.random.between(-clockDrift, clockDrift);
    const diskFactor = diskSpread ** this.random.unit();
    const host = new SimHost(this, { name, site: siteOf(this.#hosts), clockRate, diskFactor });
    this.#hosts += 1;
    return host;
  }

  #addAgent(name: string, subscribers: number): void {
    const { agents, transitionEveryMs } = this.configuration;
    const { violations, referenceLog, gossip, random } = this;
    const agent = new SimAgent(idOf(name), {
      host: this.addHost(name),
      rpcNetwork: this.rpcNetwork,
      gossip,
      random: random.fork(name),
      violations,
      subscribers: Array.from(
        { length: Math.max(0, subscribers) },
        (_, n) => new SubscriberChecker(violations, referenceLog, `subscriber ${n + 1} at ${name}`),
      ),
      transitionEveryMs: transitionEveryMs * agents,
      savedServers: this.servers.map(knownServer),
      onHalt: (halted, error) => this.noteBug(halted.name, error),
    });
    this.agents.push(agent);
    gossip.members.push(agent);
  }

  #addClient(name: string): void {
    const { keys } = this.configuration;
    const { history, values, violations } = this;
    this.clients.push(
      new SimClient({
        host: this.addHost(name),
        rpcNetwork: this.rpcNetwork,
        random: this.random.fork(name),
        history,
        values,
        violations,
        thinkMs: () => this.#thinkMs(),
        keys,
        servers: () => this.servers.map(({ host }) => host.site),
        onBug: (error) => this.noteBug(name, error),
      }),
    );
  }

  /** Shorter while there were fewer operations than configured. */
  #thinkMs(): number {
    const { clients, operationsPerSecond } = this.configuration;
    const expected = (this.clock.nowMs() / 1_000) * operationsPerSecond;
    const averageMs = (1_000 * clients) / operationsPerSecond;
    return this.history.length < expected ? averageMs / 10 : averageMs;
  }

  /** Restarts a server that ended by itself, as systemd does. */
  #onHalt(server: SimServer, error: Error): void {
    const { host } = server;
    if (host.hasDiskFault && isDiskFault(error)) this.note(`${server.name} stops: ${error.message}`);
    else this.noteBug(`${server.name} stops`, error);
    host.kill();
    const { starts } = host;
    this.clock.after(this.random.between(500, 3_000), () => {
      if (!host.up && host.starts === starts && host.powered) server.start();
    });
  }

  #loggerOf(name: string): Logger {
    const { debug, info, warn, error } = this.#logger;
    const withTime = (write: Logger['info']) => (text: string) =>
      write(`${(this.clock.nowMs() / 1_000).toFixed(3)} ${name}: ${text}`);
    return { debug: withTime(debug), info: withTime(info), warn: withTime(warn), error: withTime(error) };
  }
}

/** One process of a server, for the Raft checker. */
class WatchedProcess implements WatchedServer {
  readonly id: string;
  readonly log: Consensus['storage'];
  readonly #raftNode: Consensus['raftNode'];

  constructor(id: string, { storage, raftNode }: Consensus) {
    this.id = id;
    this.log = storage;
    this.#raftNode = raftNode;
  }

  get role(): string {
    return this.#raftNode.softState.role;
  }

  get term(): number {
    return this.#raftNode.softState.term;
  }

  get commit(): number {
    return this.#raftNode.status().commit;
  }

  get membership(): Membership {
    return this.#raftNode.status().membership;
  }
}

export function knownServer(server: SimServer): KnownServer {
  return {
    nodeId: server.id,
    name: server.name,
    address: { host: server.host.site, port: rpcPort },
  };
}

function siteOf(number: number): string {
  return `10.1.${number >> 8}.${number & 0xff}`;
}

/** A uuid that ends with the name in hexadecimal. */
function idOf(name: string): string {
  const digits = Buffer.from(name).toString('hex').padStart(12, '0');
  return `00000000-0000-4000-8000-${digits}`;
}
