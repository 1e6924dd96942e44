/** Health of the servers, and which sets of voters have a quorum. Pure functions. */
import type { ServerId } from '../../proto/raft/raft.ts';
import type { PeerStatus, RaftStatus } from '../raft/core/ready.ts';

export interface HealthLimits {
  /** Number of entries that a healthy server may be behind. Default 250. */
  readonly lagMax: number;
  /** Number of Raft ticks without contact after which a server is unhealthy. Default 5. */
  readonly lastContactTicksMax: number;
}

export function isHealthy(status: RaftStatus, peer: PeerStatus, limits: HealthLimits): boolean {
  return (
    peer.lastContactTicks <= limits.lastContactTicksMax &&
    peer.match + limits.lagMax >= status.commit &&
    peer.state === 'replicate'
  );
}

/**
 * Returns an error message if this set of voters would have no healthy majority, and otherwise null. The
 * server `promoted` is assumed to be healthy.
 */
export function quorumError(
  status: RaftStatus,
  voters: readonly ServerId[],
  limits: HealthLimits,
  promoted?: ServerId,
): string | null {
  if (voters.length === 0) return 'it is the last voter, and only its disk has the state of the cluster';
  const responding = new Set(
    status.peers.filter((peer) => isHealthy(status, peer, limits)).map(({ id }) => id),
  );
  const healthy = voters.filter((id) => id === status.id || id === promoted || responding.has(id));
  const needed = Math.floor(voters.length / 2) + 1;
  if (healthy.length >= needed) return null;
  return `the cluster would lose its quorum: ${healthy.length} of the ${voters.length} remaining voters would be healthy, and ${needed} are needed`;
}

/** Number of healthy voters that can fail before the quorum is lost. */
export function failureTolerance(voters: number, healthyVoters: number): number {
  return Math.max(0, healthyVoters - (Math.floor(voters / 2) + 1));
}
