/**
 * Regularly requests a URL outside the cluster for as long as the servers work. The service behind the URL,
 * such as healthchecks.io, raises an alarm when the requests stop, for example because all servers are down.
 */

import { isDeepStrictEqual } from 'node:util';
import { isExpected, messageOf } from '../../../proto/errors.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { alignedMs } from '../../../proto/runtime/tasks/tasks.ts';
import type { LeaderContext } from '../context.ts';

/**
 * Interval at which the configuration is read again, so that a new heartbeat does not wait for the old
 * interval.
 */
const rereadMs = 2_000;
/**
 * While the cluster is not working, the leader sends no heartbeats. This is the interval at which the leader
 * checks whether it may send heartbeats again.
 */
const heldMs = 1_000;
const heldReportedMs = 30_000;

/**
 * Calls `report` with a sentence that says why the heartbeat does not arrive, or with '' when that reason has
 * ended.
 */
export async function sendHeartbeats(
  leader: LeaderContext,
  isWorking: () => boolean,
  report: (error: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger, notify } = leader;
  let hasFailed = false;
  const isInUse = (url: string) => url === notify.config()?.heartbeat?.url;
  const send = async (url: string) => {
    if (!(await hasQuorum(leader))) return;
    try {
      await notify.ping(url);
      if (hasFailed) logger.info('the heartbeat URL accepts requests again');
      hasFailed = false;
      if (isInUse(url)) report('');
    } catch (error) {
      if (!hasFailed) logger.warn(`the request to the heartbeat URL failed: ${messageOf(error)}`);
      hasFailed = true;
      if (isInUse(url)) report(`The last request to the heartbeat URL failed: ${messageOf(error)}.`);
    }
  };
  let dueMs = clock.nowMs();
  while (!signal.aborted) {
    const heartbeat = notify.config()?.heartbeat ?? null;
    if (heartbeat !== null && !isWorking()) {
      // A new leader needs a few seconds to find out that the cluster works.
      if (clock.nowMs() - dueMs > heldReportedMs)
        report(
          'The leader sends no heartbeat, because the servers cannot record or notify problems: see `rollcall problems`.',
        );
      await sleep(clock, heldMs, signal);
      continue;
    }
    // Not awaited: a slow response must not delay the next heartbeat.
    if (heartbeat !== null) void send(heartbeat.url);
    else report('');
    const nextMs = clock.nowMs() + (heartbeat?.intervalMs ?? Infinity);
    const isCurrent = () => isDeepStrictEqual(notify.config()?.heartbeat ?? null, heartbeat);
    while (!signal.aborted && nextMs - clock.nowMs() >= 1 && isCurrent())
      await sleep(clock, Math.min(alignedMs(clock, rereadMs), nextMs - clock.nowMs()), signal);
    dueMs = clock.nowMs();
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
