/** Settings of the Raft core. Times are in ticks; one tick is 100 ms by default (`RaftNodeLimits.tickMs`). */
import { assert } from '../../../proto/assert.ts';

export interface RaftConfig {
  /** Minimum election timeout T; each timeout is a random value from [T, 2T). Default 10 ticks. */
  readonly electionTicks: number;
  /** Time between two heartbeats of a leader. Default 1 tick. */
  readonly heartbeatTicks: number;
  /**
   * Length of the leader's lease: how long it may answer reads without asking the other servers. The time is
   * counted from when the leader sent a heartbeat that a quorum has answered. The default and the maximum are
   * half the election timeout. With a longer lease, an old and a new leader whose clocks run at different
   * speeds could both answer reads.
   */
  readonly leaseTicks: number;
  /** Maximum bytes of entries in one append message. A larger entry is sent alone. Default: 1 MiB. */
  readonly appendBytesMax: number;
  /**
   * Maximum number of unacknowledged appends to one follower. At the limit, the leader stops sending entries
   * to it. Default: 256.
   */
  readonly inflightMax: number;
  /** Maximum bytes of unacknowledged entries to one follower. Default: 8 MiB. */
  readonly inflightBytesMax: number;
  /**
   * Maximum total size of the entries that the leader has appended but that are still uncommitted or not yet
   * on its own disk. Beyond this, proposals are refused with `full`. Default: 64 MiB.
   */
  readonly uncommittedBytesMax: number;
  /** Maximum bytes of committed entries that the state machine receives in one batch. Default: 4 MiB. */
  readonly applyBytesMax: number;
  /**
   * Maximum number of reads that wait for an answer. Beyond this, new reads fail immediately. Default:
   * 100,000.
   */
  readonly readsMax: number;
  /**
   * How long the leader waits for a follower to install an offered snapshot. After this time, the leader
   * starts over and offers its newest snapshot. Default: 600 ticks.
   */
  readonly snapshotTicks: number;
}

const defaults = {
  electionTicks: 10,
  heartbeatTicks: 1,
  appendBytesMax: 1024 * 1024,
  inflightMax: 256,
  inflightBytesMax: 8 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  applyBytesMax: 4 * 1024 * 1024,
  readsMax: 100_000,
  snapshotTicks: 600,
};

export function completeConfig(given: Partial<RaftConfig> = {}): RaftConfig {
  const base = { ...defaults, ...given };
  const config = { ...base, leaseTicks: given.leaseTicks ?? Math.floor(base.electionTicks / 2) };
  for (const [name, value] of Object.entries(config)) {
    assert(Number.isSafeInteger(value) && value >= 0, `${name} is a whole number`);
  }
  assert(config.heartbeatTicks >= 1, 'heartbeatTicks is at least 1');
  assert(config.electionTicks > config.heartbeatTicks, 'electionTicks is larger than heartbeatTicks');
  assert(config.leaseTicks * 2 <= config.electionTicks, 'leaseTicks is at most half of electionTicks');
  assert(config.inflightMax >= 1, 'inflightMax is at least 1');
  return config;
}

/**
 * Returns how many ticks a follower must wait after the leader's last message to be sure that the leader's
 * read lease has ended. This is twice the lease, to allow for clocks with different speeds. Two more ticks
 * are added, because an overdue tick and the next tick can fire back to back.
 */
export function leaseEndTicks({ leaseTicks }: RaftConfig): number {
  return 2 * leaseTicks + 2;
}
