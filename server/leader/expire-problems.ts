/** Proposes the changes to problems that are caused only by the passing of time, such as `node.missing`. */
import { every } from '../../proto/runtime/tasks/tasks.ts';
import { dueCommand } from '../state/fsm/problems/deadlines.ts';
import type { LeaderContext } from './context.ts';

/**
 * Delay before the first run, so that a new leader can first record the nodes that returned while there was
 * no leader.
 */
const firstMs = 5_000;
/**
 * Maximum number of commands in one run. One command handles only some deadlines; see
 * `deadlinesPerCommandMax`.
 */
const commandsMax = 50;
/** If no deadline is this near, the task sleeps for this long, or until the state changes. */
const aheadMs = 60_000;

type Leader = Pick<LeaderContext, 'clock' | 'state' | 'onChange' | 'clusterMs' | 'propose'>;

export function expireProblems(
  { clock, state, onChange, clusterMs, propose }: Leader,
  signal: AbortSignal,
): Promise<void> {
  const isDue = (inMs = 0) => dueCommand(state(), { clusterMs: clusterMs() + inMs }) !== null;
  const idle = { forMs: () => (isDue(aheadMs) ? 0 : aheadMs), onChange };
  return every({ clock, signal, firstMs, intervalMs: 1_000, idle }, async () => {
    for (let commands = 0; commands < commandsMax && !signal.aborted && isDue(); commands++)
      await propose({ kind: 'problems.expire' });
  });
}
