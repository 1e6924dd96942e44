/** Offset of the wall clock of this host from that of the leader, measured with one request (Cristian's algorithm, 1989). */
import type { LeaderClock } from '../../checks/types/clock.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Rpc } from '../../proto/rpc.ts';

export function leaderClock(rpc: Rpc, clock: Clock): LeaderClock {
  return {
    offsetMs: async (timeoutMs) => {
      const sentMs = clock.nowMs();
      try {
        const { wallMs } = await rpc.call('leader.time', {}, { timeoutMs });
        // The leader read its clock about halfway through the request.
        return clock.wallMs() - (clock.nowMs() - sentMs) / 2 - wallMs;
      } catch (error) {
        if (!isExpected(error)) throw error;
        return null;
      }
    },
  };
}
