/** Takes the instances out of DNS whose agent has not returned from a restart. */
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import { endedRestarts } from '../state/fsm/catalog/restarts.ts';
import type { LeaderContext } from './context.ts';

export function expireRestarts(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, clusterMs, state, onChange, propose } = leader;
  const idle = idleWhile(() => state().agentRestarts.size === 0, onChange);
  return every({ clock, signal, intervalMs: 1_000, idle }, async () => {
    if (endedRestarts(state(), clusterMs()).length > 0) await propose({ kind: 'restart.expire' });
  });
}
