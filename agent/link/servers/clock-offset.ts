/**
 * Offset of the wall clock of this host from that of the leader, measured with the fastest of a few requests
 * (Cristian's algorithm, 1989).
 */
import type { ClockOffset, LeaderClock } from '../../../checks/types/clock.ts';
import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';

const samplesMax = 5;
/** A request that takes no longer than this is exact enough, so no further sample is taken. */
const fastRoundTripMs = 50;

export function leaderClock(rpc: Rpc, clock: Clock): LeaderClock {
  return {
    async measure(timeoutMs) {
      const endMs = clock.nowMs() + timeoutMs;
      let best: ClockOffset | null = null;
      let shortestMs = Number.POSITIVE_INFINITY;
      try {
        for (let left = samplesMax; left > 0 && shortestMs > fastRoundTripMs; left--) {
          const sentMs = clock.nowMs();
          if (sentMs >= endMs) break;
          const { wallMs } = await rpc.call('leader.time', {}, { timeoutMs: Math.ceil(endMs - sentMs) });
          const roundTripMs = clock.nowMs() - sentMs;
          if (roundTripMs >= shortestMs) continue;
          shortestMs = roundTripMs;
          // The leader read its clock about halfway through the request, but may have done so at its start or
          // end.
          const offsetMs = clock.wallMs() - roundTripMs / 2 - wallMs;
          best = { offsetMs, certainMs: Math.max(0, Math.abs(offsetMs) - roundTripMs / 2) };
        }
      } catch (error) {
        if (!isExpected(error)) throw error;
      }
      return best;
    },
  };
}
