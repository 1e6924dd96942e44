/** Erases the definitions that `rollcall apply --prune` has removed, once that can no longer be undone. */
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import { expiredRows } from '../state/fsm/applied/pruned-table.ts';
import type { LeaderContext } from './context.ts';

export function expirePruned(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, clusterMs, state, onChange, propose } = leader;
  const idle = idleWhile(() => state().pruned.size === 0, onChange);
  return every({ clock, signal, firstMs: 1_000, intervalMs: 60_000, idle }, async () => {
    if (expiredRows(state(), clusterMs()).length > 0) await propose({ kind: 'pruned.expire' });
  });
}
