/**
 * Records in Raft the gaps for events that no server has any more. Servers then need not ask each other again
 * after a restart, and a backup no longer expects these events.
 */
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import { without } from '../state/fsm/offset-gaps.ts';
import type { LeaderContext } from './context.ts';

export function recordLostEvents(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, events, state, propose } = leader;
  const unrecorded = () => {
    const { first, gaps } = state().events;
    const lost = events.gaps.filter(({ isLost }) => isLost);
    return without(lost, [{ from: 0, to: first - 1 }, ...gaps]);
  };
  const idle = idleWhile(
    () => unrecorded().length === 0,
    (wake) => events.onAppend(wake),
  );
  return every({ clock, signal, intervalMs: 1_000, idle }, async () => {
    // The command is refused until an upgrade is finalized.
    for (const { from, to } of unrecorded()) await propose({ kind: 'events.lose', from, to });
  });
}
