/** Settings of the Raft core. Times are in ticks; one tick is 100 ms by default (`RaftNodeLimits.tickMs`). */
import { assert } from '../../proto/assert.ts';

export interface RaftConfig {
  /** Minimum election timeout T; each timeout is a random value from [T, 2T). Default 10 ticks. */
  readonly electionTicks: number;
  /** Time between two heartbeats of a leader. Default 1 tick. */
  readonly heartbeatTicks: number;
  /**
   * How long the leader may answer lease reads after it sent a heartbeat round that a quorum has answered. Default half the
   * election timeout, and not more: otherwise two leaders could answer if their clocks run at different speeds.
   */
  readonly leaseTicks: number;
  /** Bytes of entries in one append. A larger entry is sent alone. Default 1 MiB. */
  readonly appendBytesMax: number;
  /** Unacknowledged appends to one follower; at the limit it gets no more. Default 256. */
  readonly inflightMax: number;
  /** Bytes of unacknowledged entries to one follower. Default 8 MiB. */
  readonly inflightBytesMax: number;
  /** Bytes of the leader's entries that are not yet committed and on its own disk. Beyond it, proposals return `full`. Default 64 MiB. */
  readonly uncommittedBytesMax: number;
  /** Bytes of committed entries in one batch for the state machine. Default 4 MiB. */
  readonly applyBytesMax: number;
  /** Reads that wait for an answer. Beyond it, new reads fail at once. Default 100,000. */
  readonly readsMax: number;
  /** A follower that has not installed a snapshot after this time is offered the newest one. Default 600 ticks. */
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
 * Ticks after the last message of a leader at which a follower knows that the lease has ended: twice the lease for clocks of different
 * speeds, and two ticks because the first may be overdue and the second follow at once.
 */
export function leaseEndTicks({ leaseTicks }: RaftConfig): number {
  return 2 * leaseTicks + 2;
}
