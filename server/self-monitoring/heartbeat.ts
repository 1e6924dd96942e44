/**
 * Requests an address outside of the cluster while the servers work. The service there, such as healthchecks.io, raises an alarm when the
 * requests end, for example because all servers are down.
 */
import { isExpected, messageOf } from '../../proto/errors.ts';
import { sleep } from '../../proto/notifier.ts';
import type { LeaderContext } from '../leader/context.ts';

/** How often the configuration is read while there is no heartbeat. */
const idleMs = 60_000;
/** How soon a heartbeat that was held back is considered again. */
const heldMs = 1_000;

export async function sendHeartbeats(
  leader: LeaderContext,
  isWorking: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger, notify } = leader;
  let hasFailed = false;
  const send = async (url: string) => {
    if (!(await hasQuorum(leader))) return;
    try {
      await notify.ping(url);
      if (hasFailed) logger.info('the heartbeat URL accepts requests again');
      hasFailed = false;
    } catch (error) {
      if (!hasFailed) logger.warn(`the request to the heartbeat URL failed: ${messageOf(error)}`);
      hasFailed = true;
    }
  };
  while (!signal.aborted) {
    const heartbeat = notify.config()?.heartbeat ?? null;
    if (heartbeat !== null && !isWorking()) {
      await sleep(clock, heldMs, signal);
      continue;
    }
    // Not awaited: a slow response must not delay the next heartbeat.
    if (heartbeat !== null) void send(heartbeat.url);
    await sleep(clock, heartbeat?.intervalMs ?? idleMs, signal);
  }
}

async function hasQuorum({ confirmLeader }: LeaderContext): Promise<boolean> {
  try {
    await confirmLeader();
    return true;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return false;
  }
}
