/**
 * Trims the event log when it has too many or too old events. The trim is a Raft command, so that all servers
 * keep the same events and subscribers get the same gap.
 */
import { every } from '../../proto/runtime/tasks/tasks.ts';
import type { EventCount } from '../state/fsm/core-state.ts';
import { addOffsets, countEvents } from '../state/fsm/offset-gaps.ts';
import type { LeaderContext, RetentionLimits } from './context.ts';

export const retentionDefaults: RetentionLimits = { eventsMax: 1_000_000, ageMs: 30 * 24 * 60 * 60 * 1000 };
const intervalMs = 60_000;
/**
 * Fraction by which the event log may exceed its limit before it is trimmed, so that not every new event
 * needs a trim command.
 */
const slackShare = 0.01;

export function trimEvents(
  leader: Pick<LeaderContext, 'clock' | 'retention' | 'state' | 'clusterMs' | 'propose'>,
  signal: AbortSignal,
): Promise<void> {
  const { clock, state, clusterMs, propose } = leader;
  const { eventsMax, ageMs } = { ...retentionDefaults, ...leader.retention };
  return every({ clock, signal, intervalMs }, async () => {
    const { events } = state();
    const firstKept = Math.max(firstByCount(events, eventsMax), firstByAge(events, clusterMs() - ageMs));
    if (firstKept > events.first) await propose({ kind: 'events.trim', firstKept });
  });
}

function firstByCount({ gaps, first, last }: EventCount, eventsMax: number): number {
  const excess = countEvents(gaps, first, last) - eventsMax;
  return excess > eventsMax * slackShare ? addOffsets(gaps, first, excess) : first;
}

/**
 * Returns the first offset that the age limit keeps. `hours` lists one event per hour with its time, and the
 * result is the offset of the newest of those events that is not newer than `oldestClusterMs`.
 */
function firstByAge({ first, hours }: EventCount, oldestClusterMs: number): number {
  return hours.findLast(({ clusterMs }) => clusterMs <= oldestClusterMs)?.offset ?? first;
}
