/**
 * The end of the liveness phase: two more faults, while no client writes. Under load, a new write often hides
 * an error: it makes the leader commit older entries or notice a lost follower. After each fault the cluster
 * must converge within a bounded time, and every server must answer reads.
 */
import { isExpected } from '../../../../proto/errors.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { majority } from '../../../../server/raft/core/quorum.ts';
import type { SeededRandom } from '../../machine/random.ts';
import { readValue, registration } from '../client.ts';
import type { RaftCluster } from '../cluster.ts';
import { hasConverged, notConverged } from '../convergence.ts';
import type { RaftServer } from '../server.ts';

/** Maximum time until the cluster has converged again. */
const convergeMsMax = 30_000;
const pollMs = 250;
/** Longer than an election timeout, and than the time after which an isolated leader steps down. */
const faultMs = 3_000;
const faultsPerRun = 2;
const readTimeoutMs = 5_000;
const key = 'ext-0';

export async function disturbIdleCluster(
  cluster: RaftCluster,
  present: readonly RaftServer[],
): Promise<void> {
  await new IdleDisturbances(cluster, present).run();
}

class IdleDisturbances {
  readonly #cluster: RaftCluster;
  readonly #present: readonly RaftServer[];
  readonly #random: SeededRandom;
  readonly #clients = new Map<RaftServer, Rpc>();
  #writes = 0;

  constructor(cluster: RaftCluster, present: readonly RaftServer[]) {
    this.#cluster = cluster;
    this.#present = present;
    this.#random = cluster.random.fork('idle disturbances');
  }

  async run(): Promise<void> {
    const kinds = [
      () => this.#commitEntryOfLostLeader(),
      () => this.#crashAll(),
      () => this.#leaderReceivesNothing(),
      () => this.#followerMissesLeader(),
      () => this.#laggingFollower(),
      () => this.#isolateLeader('pause'),
      () => this.#isolateLeader('slowClock'),
    ];
    for (const disturb of this.#random.shuffle(kinds).slice(0, faultsPerRun)) {
      await disturb();
      if (!this.#cluster.violations.none) return;
      this.#cluster.network.heal();
      await this.#converge();
      await this.#readEverywhere();
    }
    // The catalog may have changed since, when a restarted host joined. All subscribers must receive those
    // events as well.
    await this.#converge();
  }

  #converge(): Promise<void> {
    return this.#until('convergence', () => hasConverged(this.#cluster, this.#present));
  }

  async #transferLeadership(): Promise<void> {
    const leader = this.#leader;
    const successor = this.#random.pick(this.#present);
    this.#cluster.note(`${leader.name} transfers leadership to ${successor.name}`);
    leader.consensus!.raftNode.transferLeadership(successor.id);
    await this.#cluster.clock.settleFor(faultMs);
  }

  /**
   * The leader replicates an entry and loses power before it receives the acknowledgements. The next leader
   * must commit it.
   */
  async #commitEntryOfLostLeader(): Promise<void> {
    const leader = this.#leader;
    this.#cluster.note(`${leader.name} receives no messages, appends a write, and loses power`);
    this.#blockMessagesTo(leader, this.#others(leader));
    void this.#write(leader);
    await this.#cluster.clock.settleFor(100);
    leader.host.crash('all');
    this.#cluster.network.heal();
    await this.#cluster.clock.settleFor(faultMs);
    leader.start();
  }

  async #crashAll(): Promise<void> {
    this.#cluster.note('all servers lose power');
    for (const { host } of this.#present) host.crash(this.#random.pick(['all', 'some', 'torn']));
    for (const server of this.#present) server.start();
    await this.#cluster.clock.settleFor(faultMs);
  }

  /**
   * The leader still sends heartbeats but receives nothing. It must step down, so that another server can
   * lead.
   */
  async #leaderReceivesNothing(): Promise<void> {
    const leader = this.#leader;
    if (!this.#haveMajority(leader)) return this.#transferLeadership();
    this.#cluster.note(`${leader.name} receives no messages`);
    this.#blockMessagesTo(leader, this.#others(leader));
    await this.#until('another leader', () => {
      const now = this.#cluster.leader;
      return now !== undefined && now !== leader && !leader.isLeader;
    });
  }

  /**
   * One follower loses contact with the leader and asks for votes. The other servers must keep the leader.
   */
  async #followerMissesLeader(): Promise<void> {
    const { violations, network, clock } = this.#cluster;
    // A lost or late packet stalls its stream. If that made further followers miss the leader too, they would
    // rightly elect another one.
    const { tailMaxMs = 0 } = network.linkQuality;
    network.linkQuality = { ...network.linkQuality, lossShare: 0, tailShare: 0 };
    await clock.settleFor(tailMaxMs);
    await this.#converge();
    if (!violations.none) return;
    const leader = this.#leader;
    const isolated = this.#random.pick(this.#present.filter((server) => server !== leader));
    if (isolated === undefined || !this.#haveMajority(isolated)) return this.#transferLeadership();
    this.#cluster.note(`${isolated.name} receives nothing from ${leader.name}`);
    const { term } = leader.consensus!.raftNode.softState;
    this.#blockMessagesTo(isolated, [leader]);
    await clock.settleFor(faultMs);
    // Autopilot may have made it the second voter meanwhile. Then the leader has no majority and must step
    // down.
    if (leader.consensus !== null && !this.#haveMajority(isolated, leader)) return;
    const now = leader.consensus?.raftNode.softState;
    violations.check(
      now?.role === 'leader' && now.term === term,
      'stickiness',
      () => `${isolated.name} lost contact with ${leader.name} and ended its leadership of term ${term}`,
    );
  }

  /**
   * An isolated follower misses entries. When the leader is gone, it must not prevent the election of another
   * server.
   */
  async #laggingFollower(): Promise<void> {
    const { clock, network } = this.#cluster;
    const leader = this.#leader;
    const behind = this.#random.pick(this.#present.filter((server) => server !== leader));
    if (behind === undefined || !this.#haveMajority(behind)) return this.#transferLeadership();
    this.#cluster.note(`${behind.name} misses new entries, and ${leader.name} loses power`);
    const others = this.#others(behind);
    this.#blockMessagesTo(behind, others);
    for (const other of others) network.cut(behind.host.site, other.host.site);
    for (let n = 0; n < 3; n++) {
      void this.#write(leader);
      await clock.settleFor(faultMs / 3);
    }
    leader.host.crash('all');
    network.heal();
    await clock.settleFor(faultMs);
    leader.start();
  }

  /**
   * An isolated leader believes that less time has passed. It must not answer reads with values that the next
   * leader has replaced.
   */
  async #isolateLeader(how: 'pause' | 'slowClock'): Promise<void> {
    const { clock, configuration, network } = this.#cluster;
    const leader = this.#leader;
    if (!this.#haveMajority(leader)) return this.#transferLeadership();
    const { host } = leader;
    this.#cluster.note(`${leader.name} is cut off and ${how === 'pause' ? 'is paused' : 'has a slow clock'}`);
    const others = this.#others(leader);
    this.#blockMessagesTo(leader, others);
    for (const other of others) network.cut(host.site, other.host.site);
    if (how === 'pause') host.pause();
    else host.setClockSpeed(configuration.clockDrift > 0.1 ? 0.9 : 0.7);
    const endMs = clock.nowMs() + faultMs;
    let writing: Promise<void> | null = null;
    while (clock.nowMs() < endMs) {
      const { leader: now } = this.#cluster;
      if (now !== undefined && now !== leader && writing === null) {
        writing = this.#write(now).finally(() => {
          writing = null;
        });
      }
      for (const mode of ['default', 'consistent'] as const) void this.#readOnce(leader, mode);
      await clock.settleFor(100);
    }
    host.resume();
    await clock.settleFor(200);
    host.setClockSpeed(1);
  }

  /** There is always one when the cluster has converged. */
  get #leader(): RaftServer {
    return this.#cluster.leader!;
  }

  #others(server: RaftServer): RaftServer[] {
    return this.#cluster.servers.filter((other) => other !== server);
  }

  #blockMessagesTo(server: RaftServer, others: readonly RaftServer[]): void {
    for (const { host } of others) this.#cluster.network.cut(host.site, server.host.site);
  }

  /** Whether the running servers have a majority without this one. */
  #haveMajority(without: RaftServer, leader = this.#leader): boolean {
    const { voters } = leader.consensus!.raftNode.status().membership;
    const voting = this.#present.filter((server) => server !== without && voters.includes(server.id));
    return voting.length >= majority(voters.length);
  }

  async #write(server: RaftServer): Promise<void> {
    const { history, values } = this.#cluster;
    this.#writes += 1;
    const value = `idle-${this.#writes}`;
    const ticket = history.invoke(key, { kind: 'write', value });
    values.invoked(value);
    const params = { body: registration(key, value), idempotencyKey: { client: 'idle', key: value } };
    try {
      const { offset } = await this.#clientOf(server).call('catalog.write', params, {
        timeoutMs: readTimeoutMs,
      });
      history.answered(ticket);
      values.acknowledged(key, value, offset);
    } catch (error) {
      if (!isExpected(error)) throw error;
      history.unknown(ticket);
    }
  }

  async #readEverywhere(): Promise<void> {
    const reads = this.#present.flatMap((server) => [
      this.#read(server, 'default'),
      this.#read(server, 'consistent'),
    ]);
    let open = reads.length;
    for (const read of reads) void read.then(() => (open -= 1));
    await this.#until('an answer to every read', () => open === 0);
  }

  /** Repeats the read until it is answered, since leadership may be changing. */
  async #read(server: RaftServer, mode: 'default' | 'consistent'): Promise<void> {
    while (!(await this.#readOnce(server, mode))) {
      await new Promise<void>((resolve) => this.#cluster.clock.after(pollMs, resolve));
    }
  }

  async #readOnce(server: RaftServer, mode: 'default' | 'consistent'): Promise<boolean> {
    const { history, values } = this.#cluster;
    const ticket = history.invoke(key, { kind: 'read', value: null });
    try {
      const options = { maxStaleMs: null, timeoutMs: readTimeoutMs };
      const { value, offset } = await readValue(this.#clientOf(server), key, mode, options);
      history.answered(ticket, value);
      values.read(key, value, offset);
      return true;
    } catch (error) {
      if (!isExpected(error)) throw error;
      history.unknown(ticket);
      return false;
    }
  }

  #clientOf(server: RaftServer): Rpc {
    const known = this.#clients.get(server);
    if (known !== undefined) return known;
    const rpc = this.#cluster.clientOf(server);
    this.#clients.set(server, rpc);
    return rpc;
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    const { clock, violations } = this.#cluster;
    const fromMs = clock.nowMs();
    while (violations.none && !condition()) {
      if (clock.nowMs() - fromMs >= convergeMsMax) {
        const missing = notConverged(this.#cluster, this.#present);
        violations.add(
          'liveness',
          `${convergeMsMax / 1_000} s after a fault, there is no ${what}: ${missing}`,
        );
      }
      await clock.settleFor(pollMs);
    }
  }
}
