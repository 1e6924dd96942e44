/** Proposes the changes to problems that are caused only by the passing of time, such as `node.missing`. */
import { every } from '../../proto/tasks.ts';
import { dueCommand } from '../fsm/problems/deadlines.ts';
import type { LeaderContext } from './context.ts';

/**
 * Delay before the first run, so that a new leader can first record the nodes that returned while there was no leader.
 */
const firstMs = 5_000;

export function expireProblems(
  { clock, state, clusterMs, propose }: Pick<LeaderContext, 'clock' | 'state' | 'clusterMs' | 'propose'>,
  signal: AbortSignal,
): Promise<void> {
  return every({ clock, signal, firstMs, intervalMs: 1_000 }, async () => {
    const command = dueCommand(state(), { clusterMs: clusterMs() });
    if (command !== null) await propose(command);
  });
}
