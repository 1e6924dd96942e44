/**
 * One simulated run of the whole system. After each round of faults, the system must converge within a
 * bounded time (see `convergence.ts`) and remain so.
 */
import type { Violation } from '../checkers/violations.ts';
import { SeededRandom } from '../machine/random.ts';
import { WholeSystem } from './cluster.ts';
import { notConverged, stateDifference } from './convergence.ts';
import { type SystemFaultKind, SystemFaults } from './faults.ts';
import { FilteredCopies } from './filtered-copies.ts';

export interface SystemRunOptions {
  readonly seed: number | string;
  /** Number of servers. Default: 3 to 5, depending on the seed. */
  readonly nodes?: number;
  /** Number of other hosts. Default: 3 to 50, depending on the seed; mostly up to 10, which is faster. */
  readonly agents?: number;
  /** Virtual minutes. */
  readonly minutes: number;
  /** Default: all kinds. */
  readonly faults?: readonly SystemFaultKind[];
}

export interface SystemRunResult {
  readonly violations: readonly Violation[];
  /** Equal for equal runs. */
  readonly traceHash: string;
  readonly timeline: readonly string[];
  readonly counts: {
    readonly servers: number;
    readonly agents: number;
    readonly rounds: number;
    readonly events: number;
    /** Different ones; each receiver counts. */
    readonly notifications: number;
    /** Longest time until the system had converged, in virtual milliseconds. */
    readonly slowestMs: number;
  };
}

/**
 * How long lasting faults stay after the last fault of a round. The longest exceeds the time in which a
 * person must be told.
 */
const holdMs = [0, 10_000, 25_000, 45_000, 65_000, 130_000, 130_000];
/** After lasting faults, the next attempt to reach a failed member or a receiver may be this far away. */
const backOffMs = 60_000;
const pollMs = 500;
/** After this time, the timeline shows what is missing. */
const slowMs = 10_000;
/** The system must remain converged for this time. */
const stableMs = 2_000;
/**
 * A ping that was sent before a repair has timed out and is in the catalog after this time; see
 * docs/reference/liveness.md.
 */
const lastPingMs = 5_000;

export async function runSystemSeed(options: SystemRunOptions): Promise<SystemRunResult> {
  const random = new SeededRandom(`size of ${options.seed}`);
  const { nodes = random.pick([3, 3, 4, 5]), agents = agentCount(random) } = options;
  const system = await WholeSystem.create({ seed: options.seed, servers: nodes, agents });
  return system.recordBugs(() => new SystemRun(system, options).run());
}

function agentCount(random: SeededRandom): number {
  const few = random.int(3, 11);
  return random.chance(0.04) ? random.int(11, 51) : few;
}

/** The command that repeats a run. */
export function repeatSystemRun({ seed, minutes, nodes, agents, faults }: SystemRunOptions): string {
  const more = Object.entries({ nodes, agents, faults: faults?.join() })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` --${name} ${value}`);
  return `npm run sim -- --system --seed ${seed} --minutes ${minutes}${more.join('')}`;
}

class SystemRun {
  readonly #system: WholeSystem;
  readonly #faults: SystemFaults;
  readonly #copies: FilteredCopies;
  readonly #random: SeededRandom;
  readonly #durationMs: number;
  #rounds = 0;
  #slowestMs = 0;
  #repairedMs = Number.NEGATIVE_INFINITY;

  constructor(system: WholeSystem, { minutes, faults }: SystemRunOptions) {
    this.#system = system;
    this.#faults = new SystemFaults(system, faults);
    this.#copies = new FilteredCopies(system);
    this.#random = system.random.fork('rounds');
    this.#durationMs = minutes * 60_000;
  }

  async run(): Promise<SystemRunResult> {
    const { clock, violations, network, trace, timeline, hosts, servers, referenceLog, notifications } =
      this.#system;
    this.#system.start();
    await this.#converge();
    while (violations.none && clock.nowMs() < this.#durationMs) {
      await this.#round();
      this.#rounds += 1;
    }
    return {
      violations: violations.list,
      traceHash: `${network.traceHash}${trace.hash}`,
      timeline,
      counts: {
        servers: servers.length,
        agents: hosts.length - servers.length,
        rounds: this.#rounds,
        events: referenceLog.last,
        notifications: notifications.count,
        slowestMs: this.#slowestMs,
      },
    };
  }

  async #round(): Promise<void> {
    const { clock, violations } = this.#system;
    for (let left = this.#random.int(1, 7); left > 0 && violations.none; left--) {
      this.#system.truth.sample();
      this.#faults.inject();
      await clock.settleFor(this.#random.between(0, this.#random.pick([500, 8_000])));
    }
    const { hasLasting } = this.#faults;
    if (hasLasting) await this.#holdAndRepair();
    this.#faults.heal();
    await this.#converge(hasLasting ? backOffMs : 0);
  }

  async #holdAndRepair(): Promise<void> {
    const { clock } = this.#system;
    const random = this.#random;
    this.#faults.failProgram();
    const leftMs = Math.max(0, this.#durationMs - clock.nowMs());
    await clock.settleFor(random.pick(holdMs.filter((ms) => ms <= leftMs)) + random.between(0, 10_000));
    const affected = this.#faults.heal();
    this.#repairedMs = clock.nowMs();
    if (random.chance(0.4)) return;
    await clock.settleFor(random.between(0, random.pick([3_000, 3_000, 25_000])));
    this.#faults.changeLeader(affected);
    await clock.settleFor(random.between(1_000, 5_000));
  }

  async #converge(extraMs = 0): Promise<void> {
    const { clock, violations } = this.#system;
    // A member that has missed a broadcast learns it with the next push/pull. Above 32 members, its interval
    // is twice as long.
    const convergeMsMax = (this.#system.hosts.length > 32 ? 60_000 : 30_000) + extraMs;
    const fromMs = clock.nowMs();
    let missing = '';
    let shown = '';
    do {
      await clock.settleFor(pollMs);
      missing = await notConverged(this.#system);
      if (missing === '' || missing === shown || clock.nowMs() - fromMs < slowMs) continue;
      shown = missing;
      this.#system.note(`  not converged yet: ${missing}`);
    } while (missing !== '' && violations.none && clock.nowMs() - fromMs < convergeMsMax);
    violations.check(
      missing === '' || !violations.none,
      'convergence',
      () => `${convergeMsMax / 1_000} s after the last fault: ${missing}`,
    );
    if (!violations.none) return;
    const tookMs = clock.nowMs() - fromMs;
    this.#slowestMs = Math.max(this.#slowestMs, tookMs);
    this.#system.note(`converged after ${tookMs / 1_000} s`);
    await clock.settleFor(stableMs);
    const later = await stateDifference(this.#system);
    // The warning is about the fault, and still has to end in time.
    if (later.includes('_agent_reachability') && fromMs + tookMs < this.#repairedMs + lastPingMs)
      return this.#converge(extraMs - tookMs - stableMs);
    violations.check(
      later === '',
      'convergence',
      () => `converged, but ${stableMs / 1_000} s later: ${later}`,
    );
    const inCopies = await this.#copies.difference();
    violations.check(inCopies === '', 'copy of the catalog', () => inCopies);
  }
}
