/**
 * Decides what a server does when another server has a different history, because the disk of one of them was
 * restored. `history-guard.ts` applies these rules. See "Restored disks" in docs/internals/raft.md.
 */
import type { HistorySummary, RaftMessage, ServerSummary } from '../../../proto/raft/raft.ts';
import type { ClusterState } from '../../state/fsm/cluster/table.ts';
import { isSkippedIndex } from '../../state/fsm/events/skipped-indexes.ts';
import type { RaftStatus } from '../core/ready.ts';

/**
 * Key in `meta.json` for the reason why these rules have stopped the server. With that key, the server does
 * not start.
 */
export const outdatedKey = 'outdated';

/** Two clusters whose ages differ by less than this count as equally old. */
const sameAgeMs = 5_000;

/**
 * Whether two servers of one cluster have committed different entries. A restored server that elects a leader
 * first skips all indexes up to the present, and so it skips the index that the other server has.
 */
export function haveDiverged(own: HistorySummary, other: HistorySummary): boolean {
  return isSkippedIndex(own.skippedIndexes, other.index) || isSkippedIndex(other.skippedIndexes, own.index);
}

/**
 * Whether this server leads as the only voter, and has applied all that it has committed. No other server
 * with the same history can then know a newer set of voters. This shows a divergence even if the skipped
 * indexes do not, because a server keeps only its newest ranges, and skips none if it was restored together
 * with its memory.
 */
export function leadsAlone({ id, role, term, commit, commitTerm, applied, membership }: RaftStatus): boolean {
  const isOnlyVoter = membership.outgoing === null && membership.voters.every((voter) => voter === id);
  return role === 'leader' && isOnlyVoter && commitTerm === term && applied >= commit;
}

/**
 * Whether a leader has another entry at this server's commit index, or none. `haveDiverged` misses that if
 * only one entry was lost, because the first entry of a leader comes before the skipped indexes. `leaderLog`
 * is from the summary that came with `message`.
 */
export function lacksCommittedEntry(
  message: RaftMessage,
  leaderLog: HistorySummary['log'],
  { term, commit, commitTerm }: RaftStatus,
): boolean {
  // The term of the entry is unknown while a snapshot replaces the log, and may be unknown if the log is
  // damaged.
  if (message.type !== 'append' || message.term < term || commitTerm === 0) return false;
  // A delayed message may be older than entries of the leader's own term, but the leader had all earlier
  // entries at its election.
  if (leaderLog !== null && leaderLog.lastIndex < commit && commitTerm < message.term) return true;
  const { prevIndex, prevTerm, entries } = message;
  const leaderTerm = prevIndex === commit ? prevTerm : entries[commit - prevIndex - 1]?.term;
  return leaderTerm !== undefined && leaderTerm !== commitTerm;
}

/** Why a server stops that has committed entries which the leader lacks. */
export const aheadOfLeaderReason =
  'this server has Raft entries that the leader does not have, because the disk of a server was restored';

/**
 * Returns why this server must stop after it has diverged from the server `name`, or null if it continues.
 * The side with the newer set of voters is the real cluster. With the same voters, only one side can have a
 * majority and a leader.
 */
export function divergenceReason(own: ServerSummary, other: HistorySummary, name: string): string | null {
  if (other.votersIndex > own.votersIndex && (other.hasLeader || own.voters === 1))
    return `this server was restored from an old disk and has elected a leader without ${name}, which has the current Raft log`;
  if (other.votersIndex === own.votersIndex && other.hasLeader && !own.hasLeader) return aheadOfLeaderReason;
  return null;
}

/**
 * Whether this server has founded a second cluster, given a server of another cluster with the same CA. Only
 * the single server of a cluster can have done that. A cluster that an operator has recovered or restored
 * exists on purpose.
 */
export function isSecondCluster(own: ServerSummary, other: ServerSummary): boolean {
  // A server that is joining starts with the first voter as its configuration, but is no voter itself.
  if (own.voters !== 1 || own.log === null || own.isRebuilt) return false;
  return other.clusterMs > own.clusterMs + sameAgeMs || (other.voters > 1 && !other.isRebuilt);
}

/**
 * Whether both clusters were restored from a backup, and the other cluster later. The other cluster does not
 * know the id of this cluster if the same backup was restored twice.
 */
export function isRestoredAgain(own: ServerSummary, other: ServerSummary): boolean {
  return own.restoredWallMs > 0 && other.restoredWallMs > own.restoredWallMs;
}

/**
 * Whether the other cluster was restored from a backup in one of the periods in which this cluster had no
 * leader. The operator then took this cluster for lost, and the client agents have left it. If this cluster
 * went on, it would report every cron job as late.
 */
export function wasDownAtRestore(
  own: ServerSummary,
  { restoredWallMs }: ServerSummary,
  leaderless: ClusterState['leaderless'],
): boolean {
  return (
    restoredWallMs > own.restoredWallMs &&
    leaderless.some(([from, until]) => from <= restoredWallMs && restoredWallMs <= until)
  );
}
