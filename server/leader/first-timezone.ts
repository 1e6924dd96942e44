/** Stores the time zone of this server as that of the cluster, once per cluster. */
import { retryUntilDone } from '../../proto/runtime/tasks/tasks.ts';
import type { LeaderContext } from './context.ts';

/** The command is refused until an upgrade is finalized, and so must be repeated. */
const intervalMs = 10_000;

export function storeFirstTimezone(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, state, timezone, propose } = leader;
  return retryUntilDone({ clock, signal, intervalMs, firstMs: 1_000 }, async () => {
    if (timezone !== undefined && state().firstTimezone === '')
      await propose({ kind: 'cluster.timezone', timezone });
    return true;
  });
}
