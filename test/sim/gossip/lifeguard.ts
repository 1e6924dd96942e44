/**
 * The interval experiment of "Lifeguard: Local Health Awareness for More Accurate Failure Detection" (Dadgar,
 * Phillips, Currey, 2018, section 5). Some members are blocked at the same times, run for a short while, and
 * are blocked again, for two minutes. Every other member that is declared failed is a false positive.
 *
 * `messages` is the paper's block: messages wait for its end, while clocks and timers go on. `process` stops
 * the whole process, like SIGSTOP or a garbage collection; afterwards late timers fire before any message is
 * read.
 */
import type { GossipConfig } from '../../../agent/gossip/core/config.ts';
import { GossipCluster } from './cluster.ts';

export interface LifeguardOptions {
  readonly seed: string | number;
  readonly detector: Detector;
  readonly members: number;
  readonly block: 'messages' | 'process';
  /** Number of blocked members. */
  readonly blocked: number;
  readonly blockedForMs: number;
  /** Time between two blocks. */
  readonly openForMs: number;
  /** Minimum duration; the last block is completed. */
  readonly lastsMs: number;
}

export interface FalsePositives {
  /** At any member: FP in the paper. */
  readonly anywhere: number;
  /** At healthy members: FP− in the paper. */
  readonly atHealthy: number;
}

const swim = {
  awarenessMaxMultiplier: 1,
  suspicionMaxTimeoutMultiplier: 1,
  notifySuspects: false,
  confirmFailures: false,
  stallMs: Number.POSITIVE_INFINITY,
  tcpPingDelayMs: 0,
} satisfies Partial<GossipConfig>;
const healthyProbes = { awarenessMaxMultiplier: 8 };
const healthySuspicion = { suspicionMaxTimeoutMultiplier: 6 };
const buddy = { notifySuspects: true };
const lifeguard = { ...swim, ...healthyProbes, ...healthySuspicion, ...buddy };

/** The configurations of the paper, and rollcall's with failure confirmation, stall detection and both. */
export const detectors = {
  swim,
  'lha-probe': { ...swim, ...healthyProbes },
  'lha-suspicion': { ...swim, ...healthySuspicion },
  buddy: { ...swim, ...buddy },
  lifeguard,
  'lifeguard+look': { ...lifeguard, confirmFailures: true },
  'lifeguard+stalls': { ...lifeguard, stallMs: 50 },
  ours: {},
} satisfies Readonly<Record<string, Partial<GossipConfig>>>;
export type Detector = keyof typeof detectors;

/** Time until all members have been probed. */
const settledMs = 10_000;
/** Time until the messages of the last block have arrived. */
const drainMs = 10_000;

export function runLifeguard(options: LifeguardOptions): FalsePositives {
  const { block, blocked, blockedForMs, detector, lastsMs, members, openForMs, seed } = options;
  const cluster = new GossipCluster({ seed, config: detectors[detector] });
  const nodes = cluster.random.shuffle(cluster.startKnowingEachOther(members));
  cluster.runFor(settledMs);
  const slow = nodes.slice(0, blocked);
  const isSlow = new Set(slow.map(({ name }) => name));
  cluster.reported.length = 0;
  const endMs = cluster.clock.nowMs() + lastsMs;
  while (cluster.clock.nowMs() < endMs) {
    for (const node of slow) block === 'messages' ? node.mute() : node.pause();
    cluster.runFor(blockedForMs);
    for (const node of slow) block === 'messages' ? node.unmute() : node.resume();
    cluster.runFor(openForMs);
  }
  cluster.runFor(drainMs);
  const observers = cluster.reported.flatMap(({ event, node }) =>
    event.kind === 'change' && event.change.kind === 'failed' && !isSlow.has(event.change.member.name)
      ? [node]
      : [],
  );
  return {
    anywhere: observers.length,
    atHealthy: observers.filter((observer) => !isSlow.has(observer)).length,
  };
}
