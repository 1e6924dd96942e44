/**
 * The whole system with the load and the checkers for Raft. They replace those of `WholeSystem.start`, which
 * assume right clocks and milder faults.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Entry } from '../../../proto/raft/raft.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Applied, Fsm } from '../../../server/state/fsm/fsm.ts';
import { RaftChecker } from '../checkers/raft.ts';
import { StateChecker } from '../checkers/state.ts';
import { SubscriberChecker } from '../checkers/subscriber.ts';
import { ValuesChecker } from '../checkers/values.ts';
import type { Violations } from '../checkers/violations.ts';
import type { VirtualClock } from '../machine/clock.ts';
import type { VirtualNetwork } from '../machine/network.ts';
import type { SeededRandom } from '../machine/random.ts';
import { WholeSystem } from '../system/cluster.ts';
import type { SystemHost } from '../system/host.ts';
import { Caller } from './caller.ts';
import { ChangingChecks } from './changing-checks.ts';
import { SimClient } from './client.ts';
import { ClientHistory } from './client-history.ts';
import type { Configuration } from './configuration.ts';
import { RaftServer } from './server.ts';

export type Client = Pick<SimClient, 'start' | 'stop' | 'sendTo'>;

export class RaftCluster {
  readonly system: WholeSystem;
  readonly configuration: Configuration;
  readonly clock: VirtualClock;
  readonly random: SeededRandom;
  readonly network: VirtualNetwork;
  readonly violations: Violations;
  readonly history = new ClientHistory();
  readonly raft: RaftChecker;
  readonly state: StateChecker;
  readonly values: ValuesChecker;
  /** Members of the cluster and servers that may join it. */
  servers: RaftServer[];
  /** One for each agent that is not a server. */
  readonly checks: readonly ChangingChecks[];
  readonly subscribers: readonly SubscriberChecker[];
  readonly clients: Client[];
  /** Called for each entry on each server. */
  onApplied: ((entry: Entry, applied: Applied, fsm: Fsm) => void) | null = null;

  private constructor(system: WholeSystem, configuration: Configuration) {
    const { violations, referenceLog } = system;
    this.system = system;
    this.configuration = configuration;
    this.clock = system.clock;
    this.random = system.random;
    this.network = system.network;
    this.violations = violations;
    this.raft = new RaftChecker(violations);
    this.state = new StateChecker(violations, configuration.compareStatesEvery);
    this.values = new ValuesChecker(violations);
    this.servers = system.servers.map((agent) => new RaftServer(this, agent));
    this.checks = system.clients.map((agent) => new ChangingChecks(this, agent));
    this.subscribers = Array.from(
      { length: configuration.subscribers },
      (_, n) => new SubscriberChecker(violations, referenceLog, `subscriber ${n + 1}`),
    );
    this.clients = Array.from({ length: configuration.clients }, (_, n) => new SimClient(`c${n + 1}`, this));
    system.network.linkQuality = configuration.linkQuality;
    system.onEnd = (agent, error) => this.#restart(agent, error);
  }

  static async create(seed: number | string, configuration: Configuration): Promise<RaftCluster> {
    const { servers, agents, clockDrift, diskSpread } = configuration;
    const hardware = (random: SeededRandom) => ({
      clockRate: 1 + random.between(-clockDrift, clockDrift),
      diskFactor: diskSpread ** random.unit(),
    });
    const system = await WholeSystem.create({ seed, servers, agents, hardware, settings: { notify: null } });
    return new RaftCluster(system, configuration);
  }

  start(): void {
    const { system } = this;
    for (const host of system.hosts) host.start();
    // A server may stay paused until the end, and its subscribers would wait with it.
    for (const subscriber of this.subscribers) void system.subscribe(subscriber, system.clients);
    for (const client of this.clients) client.start();
  }

  /** Clients start no further operations, and checks keep their statuses. */
  stopLoad(): void {
    for (const client of this.clients) client.stop();
    for (const checks of this.checks) checks.isChanging = false;
  }

  /** The leader with the highest term. */
  get leader(): RaftServer | undefined {
    const leaders = this.servers.filter((server) => server.isLeader);
    leaders.sort((a, b) => b.consensus!.raftNode.softState.term - a.consensus!.raftNode.softState.term);
    return leaders[0];
  }

  /** Starts a new server, which waits until the cluster adds it. */
  addServer(): RaftServer {
    const agent = this.system.addHost(`s${this.system.servers.length + 1}`, true);
    const join = this.servers.map(({ host }) => host.site);
    agent.configure = (config) => ({ ...config, bootstrapExpect: 0, retryJoin: join });
    const server = new RaftServer(this, agent);
    this.servers.push(server);
    server.start();
    return server;
  }

  removeForever(server: RaftServer): void {
    if (server.host.up) server.host.crash('all');
    this.servers = this.servers.filter((other) => other !== server);
  }

  /** As `rollcall leave`; `done` runs when the server was removed. False when it cannot leave now. */
  leave(server: RaftServer, done: () => void): boolean {
    const { api } = server.agent;
    if (server.consensus === null || api === null) return false;
    server.isLeaving = true;
    api.leave().then(done, (error: unknown) => {
      if (!isExpected(error)) this.system.noteBug(`${server.name} leaves`, error);
    });
    return true;
  }

  /** A client of this server, on a new host that no earlier partition affects. */
  clientOf(server: RaftServer): Rpc {
    return new Caller(this.system, `user-${this.system.newNumber()}`).at(server.host.site);
  }

  /** An error that ends the run is a violation too, so that the result has the timeline. */
  recordBugs(run: () => Promise<void>): Promise<void> {
    return this.system
      .recordBugs(run)
      .catch((error: unknown) => this.system.noteBug('the simulation', error));
  }

  note(text: string): void {
    this.system.note(text);
  }

  /** A server has applied an entry. */
  applied({ name }: RaftServer, entry: Entry, applied: Applied, fsm: Fsm): void {
    const { referenceLog } = this.system;
    this.state.applied(name, entry.index, applied, fsm);
    this.onApplied?.(entry, applied, fsm);
    const { last } = referenceLog;
    referenceLog.applied(name, applied.events);
    for (const event of referenceLog.events.slice(last)) {
      this.values.logged(event);
      for (const { transitions } of this.checks) transitions.logged(event);
    }
  }

  /** Restarts an agent that ended by itself, as systemd does. Only an injected disk error may end it. */
  #restart(agent: SystemHost, error: Error | null): void {
    const { host } = agent;
    const isDiskFault = isExpected(error, 'CANNOT_WRITE') || isExpected(error, 'DISK_DAMAGED');
    if (host.hasDiskFault && isDiskFault) this.note(`${agent.name} stops: ${error.message}`);
    else this.system.noteBug(`${agent.name} stops`, error);
    host.kill();
    const { starts } = host;
    this.clock.after(this.random.between(500, 3_000), () => {
      if (!host.up && host.starts === starts && host.powered) agent.start();
    });
  }
}
