/**
 * The random configuration of one run: setup of the servers, kinds of faults and their frequency. Many limits
 * are very small, so that rare situations happen within a minute.
 */

import type { ConsensusLimits } from '../../../server/raft/consensus/consensus.ts';
import type { LinkQuality } from '../machine/network.ts';
import { SeededRandom } from '../machine/random.ts';

export interface RaftRunOptions {
  readonly seed: number | string;
  /** Number of servers at the start. */
  readonly nodes: number;
  /** Virtual minutes of the safety phase. */
  readonly minutes: number;
  /** Default 3. */
  readonly agents?: number;
  /** Status changes per second on all agents together. Default 2. */
  readonly transitionsPerSecond?: number;
  /** Number of subscribers to the event log. Default 3. */
  readonly subscribers?: number;
  /**
   * Number of commands that a leader appends without waiting for earlier ones. Default: that of production.
   */
  readonly earlyBatch?: number;
}

export const faultClasses = [
  'linkQuality',
  'partition',
  'crash',
  'crashPoint',
  'pause',
  'isolatedLeader',
  'disk',
  'clock',
  'membership',
  'snapshot',
  'gossip',
  'agents',
] as const;
export type FaultClass = (typeof faultClasses)[number];

export interface Configuration {
  readonly servers: number;
  readonly agents: number;
  readonly subscribers: number;
  readonly safetyPhaseMs: number;
  readonly transitionEveryMs: number;
  readonly clients: number;
  /** Of all clients together. */
  readonly operationsPerSecond: number;
  readonly keys: number;
  readonly consensus: Partial<ConsensusLimits>;
  /** Maximum error of the clock speed; 0.02 is 2 %. */
  readonly clockDrift: number;
  /** Maximum factor between the slowest and the fastest disk. */
  readonly diskSpread: number;
  /** Duration of one turn of a server's event loop. */
  readonly turnMs: number;
  readonly linkQuality: LinkQuality;
  /** The messages of one batch arrive separately, so they may be reordered. */
  readonly splitBatches: boolean;
  /**
   * Share of the append messages that are sent with fewer entries or none. Followers must work with every
   * correct leader, not only with ours, which always sends as much as possible.
   */
  readonly shortAppendShare: number;
  readonly compareStatesEvery: number;
  /** Each class is chosen as often as it is listed. */
  readonly faults: readonly FaultClass[];
  /** Average time between two faults. */
  readonly faultEveryMs: number;
  readonly firstFaultMs: number;
  /** Whether all servers are healthy in the liveness phase, or only a majority. */
  readonly livenessPhase: 'allServers' | 'majority';
}

const faultClassesMin = 3;

export function randomConfiguration(options: RaftRunOptions): Configuration {
  const random = new SeededRandom(`configuration of ${options.seed}`);
  const pick = <T>(...values: readonly T[]): T => random.pick(values);
  const agents = options.agents ?? 3;
  // The server applies one entry per turn, and each turn takes some time.
  const isBusy = random.chance(0.25);
  return {
    servers: options.nodes,
    agents,
    subscribers: options.subscribers ?? 3,
    safetyPhaseMs: options.minutes * 60_000,
    transitionEveryMs: 1_000 / (options.transitionsPerSecond ?? 2),
    clients: random.int(6, 11),
    operationsPerSecond: pick(5.5, 6.5, 8),
    keys: random.int(2, 6),
    consensus: {
      ...(options.earlyBatch !== undefined && { earlyBatch: options.earlyBatch }),
      tickMs: pick(50, 100, 100, 100),
      ...(isBusy && { appliedPerTurnMax: 1 }),
      trailingEntries: pick(0, 3, 20, 100, 1_000),
      segmentBytes: pick(4_096, 16_384, 65_536),
      snapshots: { entriesMax: pick(15, 40, 100, 300, 2_000) },
      raft: {
        electionTicks: pick(5, 10, 10, 10),
        appendBytesMax: pick(1, 1_000, 1024 * 1024, 1024 * 1024),
        inflightMax: pick(1, 2, 8, 256, 256),
        inflightBytesMax: pick(2_000, 8 * 1024 * 1024),
        snapshotTicks: pick(30, 100, 600),
      },
    },
    clockDrift: pick(0, 0, 0.0005, 0.02, 0.2),
    diskSpread: pick(1, 1, 10, 100),
    turnMs: isBusy ? 5 : 0,
    linkQuality: randomLinkQuality(random, pick(0, 0, 0.3, 1)),
    splitBatches: random.chance(0.3),
    shortAppendShare: pick(0, 0.1, 0.5),
    compareStatesEvery: random.int(100, 300),
    faults: randomFaults(random),
    faultEveryMs: pick(1_000, 2_000, 3_500),
    firstFaultMs: pick(0, 1_500, 5_000),
    livenessPhase: random.chance(0.3) ? 'majority' : 'allServers',
  };
}

/** `severity` 0 is a good network, 1 a very bad one. */
export function randomLinkQuality(random: SeededRandom, severity: number): LinkQuality {
  const delayMinMs = random.between(0.1, 0.1 + 10 * severity);
  return {
    lossShare: random.between(0, 0.2 * severity),
    duplicateShare: random.between(0, 0.1 * severity),
    delayMinMs,
    delayMaxMs: delayMinMs + random.between(0.3, 0.3 + 60 * severity),
    tailShare: random.between(0, 0.02 * severity),
    tailMaxMs: 5_000,
    duplicateDelayMaxMs: 5_000,
  };
}

function randomFaults(random: SeededRandom): FaultClass[] {
  const classes = random.shuffle(faultClasses).slice(0, random.int(faultClassesMin, faultClasses.length + 1));
  return classes.flatMap((name) => Array.from({ length: random.int(1, 4) }, () => name));
}
