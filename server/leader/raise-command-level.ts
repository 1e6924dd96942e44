/**
 * Raises the cluster's command level, the version number that determines which Raft commands may be used, once every
 * voter and learner supports a higher level. The level never falls, so a server that supports only a lower level cannot
 * join afterwards.
 */
import type { ServerId } from '../../proto/raft.ts';
import { retryUntilDone } from '../../proto/tasks.ts';
import type { LeaderContext } from './context.ts';

const intervalMs = 1_000;
const callTimeoutMs = 2_000;

export function raiseCommandLevel(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, state, membership, propose } = leader;
  return retryUntilDone({ clock, signal, intervalMs, firstMs: 0 }, async () => {
    if (state().level >= leader.commandLevel) return true;
    const { voters, outgoing, learners } = membership();
    const all = new Set([...voters, ...(outgoing ?? []), ...learners]);
    const level = Math.min(...(await Promise.all([...all].map((id) => announcedLevel(leader, id)))));
    // Do not raise the command level if a server was added while the others were being asked for their levels, because
    // the new server has not been asked. The next run includes it.
    const now = membership();
    const isSame = [...now.voters, ...now.learners].every((id) => all.has(id));
    if (isSame && level > state().level) await propose({ kind: 'level.raise', v: 1, level });
    return false;
  });
}

async function announcedLevel(leader: LeaderContext, id: ServerId): Promise<number> {
  if (id === leader.id) return leader.commandLevel;
  const { level } = await leader.rpc(id).call('bootstrap.status', {}, { timeoutMs: callTimeoutMs });
  return level;
}
