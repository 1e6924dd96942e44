/**
 * Simulates a gossip cluster with faults that are drawn from a seed. In the safety phase the network, hosts
 * and operators cause faults. In the liveness phase there are none, and the cluster must converge: all
 * members see running nodes as alive and stopped ones as failed or left, and no running node is declared
 * failed any more.
 */
import type { GossipConfig } from '../../../agent/gossip/core/config.ts';
import type { SeededRandom } from '../machine/random.ts';
import { GossipCluster, type SimNode } from './cluster.ts';

export interface GossipRunOptions {
  readonly seed: number | string;
  readonly nodes: number;
  /** Virtual duration. The liveness phase takes half of it, but at least one minute. */
  readonly minutes: number;
  /** Changes to the profile, for experiments. */
  readonly config?: Partial<GossipConfig>;
}

export interface GossipRunResult {
  readonly ok: boolean;
  /** Empty when the run was successful. */
  readonly failures: readonly string[];
  /** Equal for equal runs. */
  readonly traceHash: string;
  /** The faults in order. */
  readonly faultLog: readonly string[];
  readonly packets: number;
}

const minuteMs = 60_000;
const livenessMsMin = minuteMs;
/** A node without other members joins again at this interval, like `retry_join`. */
const rejoinIntervalMs = 10_000;
/** Failures may still be reported for this long after the last fault. */
const settleMs = 30_000;

export function runGossipSeed(options: GossipRunOptions): GossipRunResult {
  return new GossipRun(options).run();
}

/** The command that repeats a run. */
export function repeatCommand({ seed, nodes, minutes }: GossipRunOptions): string {
  return `npm run sim -- --gossip --seed ${seed} --nodes ${nodes} --minutes ${minutes}`;
}

class GossipRun {
  readonly #options: GossipRunOptions;
  readonly #cluster: GossipCluster;
  readonly #random: SeededRandom;
  readonly #faultLog: string[] = [];
  readonly #leaving = new Set<SimNode>();
  #addresses = 0;
  #lastFaultMs = 0;

  constructor(options: GossipRunOptions) {
    this.#options = options;
    this.#cluster = new GossipCluster({ seed: options.seed, config: options.config ?? {} });
    this.#random = this.#cluster.random.fork('faults');
  }

  run(): GossipRunResult {
    const { nodes, minutes } = this.#options;
    const livenessMs = Math.max(livenessMsMin, (minutes * minuteMs) / 2);
    const safetyMs = Math.max(1, minutes * minuteMs - livenessMs);
    this.#cluster.grow(nodes);
    this.#retryJoin();
    while (this.#cluster.clock.nowMs() < safetyMs) {
      this.#cluster.runFor(this.#random.between(500, 8_000));
      this.#injectFault();
    }
    this.#endFaults();
    const livenessStartMs = this.#cluster.clock.nowMs();
    this.#cluster.runFor(livenessMs);
    // A host may return late. Members learn of it by a push/pull at the latest.
    while (this.#cluster.clock.nowMs() < this.#lastFaultMs + livenessMsMin)
      this.#cluster.runFor(livenessMsMin / 10);
    const failures = [...this.#wrongStates(), ...this.#lateFailures(livenessStartMs + settleMs)];
    const { traceHash, counters } = this.#cluster.network;
    return {
      ok: failures.length === 0,
      failures,
      traceHash,
      faultLog: this.#faultLog,
      packets: counters.packets,
    };
  }

  /** Temporary faults end by a timer, so several can overlap. */
  #injectFault(): void {
    const faults = [
      () => this.#changeLinkQuality(),
      () => this.#partition(),
      () => this.#cutOneWay(),
      () => this.#crash(),
      () => this.#crash(),
      () => this.#pause(),
      () => this.#pause(),
      () => this.#leave(),
    ];
    this.#random.pick(faults)();
  }

  #changeLinkQuality(): void {
    const { network } = this.#cluster;
    const delayMinMs = this.#random.between(0.1, 20);
    network.linkQuality = {
      lossShare: this.#random.between(0, 0.3),
      duplicateShare: this.#random.between(0, 0.1),
      delayMinMs,
      delayMaxMs: delayMinMs + this.#random.between(0, 150),
    };
    this.#log(
      `link quality: ${Math.round(network.linkQuality.lossShare * 100)} % lost, up to ${Math.round(network.linkQuality.delayMaxMs)} ms`,
    );
  }

  #partition(): void {
    const { network, nodes } = this.#cluster;
    const partitions = this.#random.int(2, 4);
    const parts: string[][] = Array.from({ length: partitions }, () => []);
    for (const node of nodes) this.#random.pick(parts).push(node.endpoint.host);
    network.partition(parts);
    this.#log(`${partitions} partitions of ${parts.map((part) => part.length).join(', ')}`);
    this.#later(2_000, 40_000, 'partitions healed', () => network.heal());
  }

  #cutOneWay(): void {
    const { network, nodes } = this.#cluster;
    const receiver = this.#random.pick(nodes);
    const others = this.#random.shuffle(nodes).slice(0, this.#random.int(1, nodes.length));
    for (const other of others) network.cut(other.endpoint.host, receiver.endpoint.host);
    this.#log(`${receiver.name} receives nothing from ${others.length} members`);
    this.#later(2_000, 30_000, 'links healed', () => network.heal());
  }

  #crash(): void {
    const node = this.#pickNode();
    if (node === undefined) return;
    const { network } = this.#cluster;
    const withHost = this.#random.chance(0.3);
    const { host } = node.endpoint;
    node.kill();
    if (withHost) network.power(host, false);
    this.#log(`${node.name} killed${withHost ? ' and its host switched off' : ''}`);
    if (this.#random.chance(0.2)) return;
    this.#later(200, 50_000, `${node.name} restarted`, () => {
      network.power(host, true);
      if (this.#random.chance(0.15)) this.#changeAddress(node);
      this.#restart(node);
    });
  }

  #pause(): void {
    const node = this.#pickNode();
    if (node === undefined) return;
    node.pause();
    this.#log(`${node.name} paused`);
    this.#later(300, 25_000, `${node.name} resumed`, () => node.resume());
  }

  #leave(): void {
    const node = this.#pickNode();
    if (node === undefined) return;
    this.#leaving.add(node);
    node.leave();
    this.#log(`${node.name} leaves`);
    if (this.#random.chance(0.4)) return;
    this.#later(12_000, 60_000, `${node.name} restarted`, () => {
      if (!node.up) this.#restart(node);
    });
  }

  /** The node keeps its id. */
  #changeAddress(node: SimNode): void {
    this.#addresses += 1;
    node.endpoint = { host: `10.200.0.${this.#addresses}`, port: node.endpoint.port };
    this.#log(`${node.name} has the new address ${node.endpoint.host}`);
  }

  #restart(node: SimNode): void {
    this.#leaving.delete(node);
    node.start();
    this.#joinOthers(node);
  }

  #joinOthers(node: SimNode): void {
    const others = this.#cluster.nodes.filter((other) => other !== node);
    node.join(this.#random.pick(others), this.#random.pick(others));
  }

  #retryJoin(): void {
    this.#cluster.clock.after(rejoinIntervalMs, () => {
      for (const node of this.#cluster.nodes)
        if (node.running && node.gossip.stats().members_alive! <= 1) this.#joinOthers(node);
      this.#retryJoin();
    });
  }

  #endFaults(): void {
    const { network, nodes } = this.#cluster;
    network.heal();
    network.linkQuality = { lossShare: 0.01, duplicateShare: 0.01, delayMinMs: 0.2, delayMaxMs: 5 };
    for (const node of nodes) node.resume();
    this.#log('liveness phase');
  }

  #pickNode(): SimNode | undefined {
    const candidates = this.#cluster.nodes.filter((node) => node.running && !this.#leaving.has(node));
    // Two nodes always keep running, so that the member list is not lost.
    return candidates.length > 2 ? this.#random.pick(candidates) : undefined;
  }

  #later(fromMs: number, toMs: number, what: string, run: () => void): void {
    this.#cluster.clock.after(this.#random.between(fromMs, toMs), () => {
      this.#log(what);
      this.#lastFaultMs = this.#cluster.clock.nowMs();
      run();
    });
  }

  #wrongStates(): string[] {
    const wrong: string[] = [];
    const { nodes } = this.#cluster;
    for (const observer of nodes.filter((node) => node.running)) {
      const view = observer.view();
      for (const other of nodes) {
        const member = view.get(other.name);
        const state = member?.state ?? 'unknown';
        const isRight = other.running ? state === 'alive' : ['failed', 'left', 'unknown'].includes(state);
        if (!isRight)
          wrong.push(
            `${observer.name} sees ${other.name}, which is ${other.running ? 'running' : 'stopped'}, as ${state}`,
          );
        else if (other.running && member?.address.host !== other.endpoint.host) {
          wrong.push(`${observer.name} has the old address ${member?.address.host} of ${other.name}`);
        }
      }
    }
    return wrong;
  }

  #lateFailures(fromMs: number): string[] {
    return this.#cluster.reported.flatMap(({ atMs, node, event, memberRan }) => {
      if (event.kind !== 'change' || event.change.kind !== 'failed' || atMs < fromMs || !memberRan) return [];
      return [
        `${node} declared ${event.change.member.name} failed, which was running, long after the last fault`,
      ];
    });
  }

  #log(what: string): void {
    this.#faultLog.push(`${(this.#cluster.clock.nowMs() / 1_000).toFixed(3)} s  ${what}`);
  }
}
