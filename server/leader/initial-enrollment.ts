/**
 * Writes to Raft the tokens that `rollcall init` prepared and printed before the cluster existed. Only the
 * server where that command ran does this.
 */
import { retryUntilDone } from '../../proto/runtime/tasks/tasks.ts';
import { makeAccessorIds } from '../authority.ts';
import type { LeaderContext } from './context.ts';

export async function writeInitialEnrollment(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, random, datacenter, state, propose, initialEnrollment } = leader;
  if (initialEnrollment === undefined) return;
  await retryUntilDone({ clock, signal, intervalMs: 1_000, firstMs: 0 }, async () => {
    if (state().caFingerprint !== '') return true;
    const accessorIds = makeAccessorIds(random);
    await propose({ kind: 'enrollment.init', ...initialEnrollment, accessorIds, datacenter });
    return true;
  });
}
