/**
 * One simulated run of keys, transactions, sessions and locks, with the servers and faults of `../raft`.
 * After the faults, blocking queries must return at once, the sessions that nobody renews must end, and every
 * lock must be free for a new client.
 */
import { checkHolders } from '../checkers/lock-holders.ts';
import { type Violation, Violations } from '../checkers/violations.ts';
import { perfectLink } from '../machine/network.ts';
import { SeededRandom } from '../machine/random.ts';
import { RaftCluster } from '../raft/cluster.ts';
import { type Configuration, randomConfiguration } from '../raft/configuration.ts';
import { notConverged } from '../raft/convergence.ts';
import { Faults } from '../raft/faults/faults.ts';
import { KeyClient } from './key-client.ts';
import { LockClient } from './lock-client.ts';
import { lockKeys } from './store-client.ts';
import { StoreObserver } from './store-observer.ts';
import { WatchClient } from './watch-client.ts';

export interface LocksRunOptions {
  readonly seed: number | string;
  /** Virtual minutes with faults. */
  readonly minutes: number;
  /** Reports no other rule, to show that this one alone finds a deliberate bug. */
  readonly onlyRule?: string;
}

export interface LocksRunResult {
  readonly violations: readonly Violation[];
  readonly timeline: readonly string[];
  /** How often each situation has occurred. */
  readonly counts: Readonly<Record<string, number>>;
}

/** `TableReader` sends its calls in a real turn of the event loop, of which each step has one. */
const stepMs = 50;
/**
 * After the faults, delayed packets and calls that wait for a leader still hold up blocking queries for this
 * time.
 */
const recoveryMs = 7_000;
/** Then they are checked under load for this time. */
const calmMs = 3_000;

export async function runLocksSeed(options: LocksRunOptions): Promise<LocksRunResult> {
  return new LocksRun(await RaftCluster.create(options.seed, configurationOf(options)), options).run();
}

export function repeatLocksRun({ seed, minutes }: LocksRunOptions): string {
  return `npm run sim -- --locks --seed ${seed} --minutes ${minutes}`;
}

function configurationOf({ seed, minutes }: LocksRunOptions): Configuration {
  const random = new SeededRandom(`locks of ${seed}`);
  const nodes = random.pick([3, 3, 5]);
  const servers = randomConfiguration({ seed, minutes, nodes, agents: 2, subscribers: 0 });
  const faults = [...servers.faults, 'partition', 'isolatedLeader'] as const;
  return { ...servers, clients: 0, faults, faultEveryMs: random.pick([1_500, 3_000, 6_000]) };
}

class LocksRun {
  readonly #cluster: RaftCluster;
  readonly #faults: Faults;
  readonly #observer: StoreObserver;
  readonly #lockClients: LockClient[];
  readonly #watchClients: WatchClient[];
  readonly #onlyRule: string | undefined;

  constructor(cluster: RaftCluster, options: LocksRunOptions) {
    const observer = new StoreObserver(cluster, new Violations(options.onlyRule));
    this.#cluster = cluster;
    this.#observer = observer;
    this.#onlyRule = options.onlyRule;
    this.#faults = new Faults(cluster);
    this.#lockClients = [1, 2, 3, 4].map((n) => new LockClient(`l${n}`, cluster, observer));
    this.#watchClients = [1, 2].map((n) => new WatchClient(`w${n}`, cluster, observer));
    const keyClients = [1, 2, 3, 4].map((n) => new KeyClient(`k${n}`, cluster, observer));
    cluster.clients.push(...keyClients, ...this.#lockClients, ...this.#watchClients);
  }

  async run(): Promise<LocksRunResult> {
    const cluster = this.#cluster;
    const { violations, holdings, sessions, counts } = this.#observer;
    await cluster.recordBugs(async () => {
      await this.#faultPhase();
      await this.#calmPhase();
      await this.#lastPhase();
    });
    checkHolders(violations, holdings, (id) => sessions.reliableUntilMs(id));
    return {
      violations: [...violations.list, ...(this.#onlyRule === undefined ? cluster.violations.list : [])],
      timeline: [
        `random configuration: ${JSON.stringify(cluster.configuration)}`,
        ...cluster.system.timeline,
      ],
      counts: { faults: this.#faults.count, elections: cluster.raft.elections, ...counts },
    };
  }

  async #faultPhase(): Promise<void> {
    const { configuration } = this.#cluster;
    const random = this.#cluster.random.fork('successors');
    this.#cluster.start();
    this.#faults.start();
    await this.#runFor(configuration.safetyPhaseMs, () => {
      if (random.chance(stepMs / 8_000)) this.#transferToServerAhead(random);
    });
    this.#faults.heal([]);
    this.#cluster.network.linkQuality = perfectLink;
    this.#cluster.note('all faults end');
  }

  /** The time of the cluster jumps ahead with the next leader. */
  #transferToServerAhead(random: SeededRandom): void {
    const { leader, servers } = this.#cluster;
    const next = random.pick(servers);
    if (!leader?.host.running || next.consensus?.raftNode.softState.role !== 'follower') return;
    next.host.advanceMonotonicClock(random.pick([1_000, 60_000]));
    leader.consensus!.raftNode.transferLeadership(next.id);
    this.#cluster.note(`${leader.name} transfers leadership to ${next.name}, whose time is ahead`);
  }

  async #calmPhase(): Promise<void> {
    const cluster = this.#cluster;
    // Under load, a server with a slow disk is always some entries behind.
    const next = this.#observer.index + 1;
    await this.#waitFor(120_000, () => {
      const behind = cluster.servers.find(({ consensus }) => (consensus?.fsm.state.index ?? 0) < next);
      return behind === undefined ? '' : `${behind.name} has not applied entry ${next}`;
    });
    const sinceMs = cluster.clock.nowMs() + recoveryMs;
    // A query learns of a change from the server of its stream, so it waits as long as that server is behind.
    const newestIndexes: number[] = [];
    await this.#runFor(recoveryMs + calmMs, () => {
      newestIndexes.push(this.#observer.index);
      const applied = Math.min(...cluster.servers.map(({ consensus }) => consensus?.fsm.state.index ?? 0));
      const behindMs = stepMs * newestIndexes.filter((index) => index > applied).length;
      for (const client of this.#watchClients) client.checkWoken(sinceMs, behindMs);
    });
  }

  async #lastPhase(): Promise<void> {
    const cluster = this.#cluster;
    cluster.stopLoad();
    cluster.note('the clients stop');
    await this.#waitFor(30_000, () =>
      this.#lockClients.some(({ isBusy }) => isBusy) ? 'a client is busy' : '',
    );
    await this.#waitFor(15_000, () => {
      const session = this.#observer.sessions.alive.find(({ draft }) => draft.ttlMs > 0);
      return session === undefined ? '' : `nobody renews ${session.id}, but it does not end`;
    });
    const waiting = new Set(lockKeys);
    for (const [at, key] of lockKeys.entries())
      void this.#lockClients[at]!.acquireOnce(key).then(() => waiting.delete(key));
    await this.#waitFor(15_000, () =>
      waiting.size === 0 ? '' : `nobody gets ${[...waiting].join(' and ')}`,
    );
    await this.#waitFor(120_000, () => notConverged(cluster, cluster.servers));
  }

  get #hasFailed(): boolean {
    return !this.#cluster.violations.none || !this.#observer.violations.none;
  }

  async #runFor(durationMs: number, afterStep: () => void): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs && !this.#hasFailed; passedMs += stepMs) {
      await this.#cluster.clock.settleFor(stepMs);
      afterStep();
    }
  }

  /** `missing` returns '' when the wait is over. */
  async #waitFor(limitMs: number, missing: () => string): Promise<void> {
    for (let passedMs = 0; !this.#hasFailed && missing() !== ''; passedMs += stepMs) {
      if (passedMs >= limitMs) {
        this.#observer.violations.add('liveness', `after ${limitMs / 1_000} s without faults: ${missing()}`);
        return;
      }
      await this.#cluster.clock.settleFor(stepMs);
    }
  }
}
