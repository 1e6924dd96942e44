/** Creates the key that signs links in notifications, once per cluster. */
import { retryUntilDone } from '../../proto/runtime/tasks/tasks.ts';
import type { LeaderContext } from './context.ts';

const intervalMs = 1_000;

export function createLinkKey(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, random, state, propose } = leader;
  return retryUntilDone({ clock, signal, intervalMs }, async () => {
    if (state().linkKey !== '') return true;
    const key = Buffer.from(random.bytes(32)).toString('hex');
    await propose({ kind: 'notify.linkKey', key });
    return true;
  });
}
