/** Proposes the changes of problems that depend only on time, such as `node.missing`. */
import { every } from '../../proto/tasks.ts';
import { dueCommand } from '../fsm/problems/deadlines.ts';
import type { LeaderContext } from './context.ts';

/** A new leader first records the nodes that returned while there was none. */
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
