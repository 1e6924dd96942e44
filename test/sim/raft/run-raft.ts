/**
 * One simulated run of Raft, in two phases. The safety phase injects faults of networks, disks, clocks, hosts
 * and operators under load, while the checkers look for violated rules. In the liveness phase all faults end,
 * and the cluster must converge within a bounded time: one leader, equal logs and states, and no operation,
 * journal record or event outstanding.
 */
import type { Violation } from '../checkers/violations.ts';
import { RaftCluster } from './cluster.ts';
import { type Configuration, type RaftRunOptions, randomConfiguration } from './configuration.ts';
import { hasConverged, notConverged } from './convergence.ts';
import { Faults } from './faults/faults.ts';
import { disturbIdleCluster } from './faults/idle-disturbances.ts';
import type { RaftServer } from './server.ts';

export type { RaftRunOptions } from './configuration.ts';

export interface RaftRunResult {
  readonly violations: readonly Violation[];
  /** Equal for equal runs. */
  readonly traceHash: string;
  /** The random configuration of this seed. */
  readonly configuration: Configuration;
  /** What happened, in order. */
  readonly timeline: readonly string[];
  readonly counts: {
    readonly operations: number;
    readonly faults: number;
    readonly faultClasses: number;
    readonly events: number;
    readonly elections: number;
    readonly transitions: number;
  };
}

const minuteMs = 60_000;
/**
 * A run with less would prove little. The safety phase is extended until these numbers are reached, at most
 * by `extensionMax`.
 */
const minimumPerMinute = { operations: 300, faults: 10, classes: 3 } as const;
const extensionMax = 10;
/** Maximum time until the cluster has converged. */
const convergeMsMax = 120_000;
const pollMs = 500;

export async function runRaftSeed(options: RaftRunOptions): Promise<RaftRunResult> {
  return new RaftRun(await RaftCluster.create(options.seed, randomConfiguration(options))).run();
}

/** The command that repeats a run. */
export function repeatRaftRun(options: RaftRunOptions): string {
  const { seed, nodes, minutes, agents, transitionsPerSecond, subscribers, earlyBatch } = options;
  const own = { agents, transitions: transitionsPerSecond, subscribers, 'early-batch': earlyBatch };
  const more = Object.entries(own)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` --${name} ${value}`);
  return `npm run sim -- --seed ${seed} --nodes ${nodes} --minutes ${minutes}${more.join('')}`;
}

class RaftRun {
  readonly #configuration: Configuration;
  readonly #cluster: RaftCluster;
  readonly #faults: Faults;

  constructor(cluster: RaftCluster) {
    this.#configuration = cluster.configuration;
    this.#cluster = cluster;
    this.#faults = new Faults(this.#cluster);
  }

  async run(): Promise<RaftRunResult> {
    await this.#cluster.recordBugs(async () => {
      await this.#safetyPhase();
      if (this.#cluster.violations.none) await this.#livenessPhase();
      if (this.#cluster.violations.none) this.#checkWholeRun();
    });
    return this.#result();
  }

  get #hadEnoughFaults(): boolean {
    const minutes = this.#configuration.safetyPhaseMs / minuteMs;
    const { history } = this.#cluster;
    const { count, injected } = this.#faults;
    return (
      history.length >= minimumPerMinute.operations * minutes &&
      count >= minimumPerMinute.faults * minutes &&
      injected.size >= minimumPerMinute.classes
    );
  }

  /** Injects faults until the time is over. */
  async #safetyPhase(): Promise<void> {
    const { clock, violations } = this.#cluster;
    this.#cluster.start();
    this.#faults.start();
    const { safetyPhaseMs } = this.#configuration;
    const isOver = () =>
      clock.nowMs() >= (this.#hadEnoughFaults ? safetyPhaseMs : safetyPhaseMs * extensionMax);
    while (!isOver() && violations.none) await clock.settleFor(pollMs);
    violations.check(
      this.#hadEnoughFaults || safetyPhaseMs < minuteMs,
      'enough faults',
      () =>
        `${this.#cluster.history.length} operations, ${this.#faults.count} faults of ${this.#faults.injected.size} classes`,
    );
  }

  /** Ends all faults and waits until the cluster has converged. */
  async #livenessPhase(): Promise<void> {
    const { clock, violations } = this.#cluster;
    this.#cluster.stopLoad();
    const absent = this.#absent();
    this.#faults.heal(absent);
    const without = absent.length === 0 ? '' : ` except those of ${absent.map(({ name }) => name).join(' ')}`;
    this.#cluster.note(`liveness phase: all faults end${without}`);
    const fromMs = clock.nowMs();
    const present = () => this.#cluster.servers.filter((server) => !absent.includes(server));
    while (violations.none && !hasConverged(this.#cluster, present())) {
      if (clock.nowMs() - fromMs >= convergeMsMax) {
        violations.add(
          'liveness',
          `not converged ${convergeMsMax / 1_000} s after the last fault: ${notConverged(this.#cluster, present())}`,
        );
      }
      await clock.settleFor(pollMs);
    }
    if (violations.none) await disturbIdleCluster(this.#cluster, present());
  }

  /** Checks that need the whole run. */
  #checkWholeRun(): void {
    const { history, checks, servers, violations, state } = this.#cluster;
    for (const { transitions } of checks) transitions.finish();
    for (const server of servers) {
      if (server.consensus !== null) state.compareState(server.name, server.consensus.fsm);
    }
    for (const [key, result] of history.check()) {
      violations.check(
        result === 'linearizable',
        'linearizability',
        () => `${key} is ${result}:\n${history.describe(key).join('\n')}`,
      );
    }
  }

  /** Servers whose faults do not end. The others always have a majority. */
  #absent(): RaftServer[] {
    if (this.#configuration.livenessPhase === 'allServers') return [];
    const { servers, random } = this.#cluster;
    const memberships = servers.flatMap(({ consensus }) => {
      const membership = consensus?.raftNode.status().membership;
      return membership === undefined ? [] : [membership];
    });
    const groups = memberships.flatMap(({ voters, outgoing }) => [voters, outgoing ?? voters]);
    if (groups.length < servers.length) return [];
    const spare = Math.min(...groups.map((group) => Math.ceil(group.length / 2) - 1));
    return random.shuffle(servers).slice(0, spare);
  }

  #result(): RaftRunResult {
    const { violations, history, raft, servers, checks } = this.#cluster;
    const { trace, referenceLog } = this.#cluster.system;
    const withNames = (text: string) =>
      servers.reduce((named, { id, name }) => (id === '' ? named : named.replaceAll(id, name)), text);
    return {
      violations: violations.list.map(({ rule, text }) => ({ rule, text: withNames(text) })),
      traceHash: trace.hash,
      configuration: this.#configuration,
      timeline: this.#cluster.system.timeline,
      counts: {
        operations: history.length,
        faults: this.#faults.count,
        faultClasses: this.#faults.injected.size,
        events: referenceLog.last,
        elections: raft.elections,
        transitions: checks.reduce((sum, { transitions }) => sum + transitions.count, 0),
      },
    };
  }
}
