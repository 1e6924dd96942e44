/**
 * Writes to Raft what has happened to the time itself: steps of the servers' clocks, and pauses of all
 * servers.
 */

import { every } from '../../proto/runtime/tasks/tasks.ts';
import { durationText } from '../../proto/time/duration.ts';
import type { Consensus } from '../raft/consensus/consensus.ts';
import type { LeaderContext } from './context.ts';

/**
 * A server that becomes the leader within this time after its pause assumes that the other servers were
 * paused too.
 */
const electionMs = 10_000;

export function monitorClock(
  { clock, logger, state, propose }: Pick<LeaderContext, 'clock' | 'logger' | 'state' | 'propose'>,
  { raftNode, lastLeader }: Pick<Consensus, 'raftNode' | 'lastLeader'>,
  signal: AbortSignal,
): Promise<void> {
  let recordedUntilMs = clock.nowMs() - electionMs;
  // An earlier leader was running when it wrote its last command.
  const otherLeaderMs = clock.nowMs() - (raftNode.clusterMs - state().clusterMs);
  return every({ clock, signal, intervalMs: 1_000 }, async () => {
    const { pause } = lastLeader;
    // If this server still leads after its pause, no other server was elected, so nobody has recorded the
    // uptime.
    if (pause !== null && pause.untilMs > Math.max(recordedUntilMs, otherLeaderMs)) {
      const ageMs = clock.nowMs() - Math.max(pause.fromMs, otherLeaderMs);
      await propose({ kind: 'availability.gap', ageMs: Math.round(ageMs) });
      recordedUntilMs = pause.untilMs;
    }
    // `leader.elected` names a time on the clock as it was before the step, so that command must come first.
    if (state().electedTerm !== raftNode.softState.term) return;
    const stepMs = raftNode.wallClock.neededStepMs();
    if (stepMs === 0) return;
    await propose({ kind: 'clock.step', stepMs });
    const size = durationText(Math.abs(stepMs));
    logger.warn(
      `the clocks of most servers were set ${stepMs > 0 ? 'forward' : 'back'} by ${size}; silences, tokens and cron jobs keep their remaining time`,
    );
  });
}
