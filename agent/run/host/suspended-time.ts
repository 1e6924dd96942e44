/**
 * Measures for how long the host was suspended. On Linux, the monotonic clock leaves that time out, and the
 * uptime includes it.
 */
import type { Clock } from '../../../proto/runtime/host.ts';

/** Smaller differences between the clocks are errors of measurement. */
const suspendedMsMin = 2_000;

/**
 * Returns `AgentHost.suspendedMs`. The uptime is slow to read, so it is read only after the wall clock has
 * jumped, as it does at a resume.
 */
export function measureSuspends(
  clock: Pick<Clock, 'nowMs' | 'wallMs'>,
  uptimeMs: () => number,
): () => number {
  let wallOffsetMs = clock.wallMs() - clock.nowMs();
  let uptimeOffsetMs = uptimeMs() - clock.nowMs();
  let totalMs = 0;
  return () => {
    const nowMs = clock.nowMs();
    if (Math.abs(clock.wallMs() - nowMs - wallOffsetMs) < suspendedMsMin) return totalMs;
    wallOffsetMs = clock.wallMs() - nowMs;
    const beforeMs = uptimeOffsetMs;
    uptimeOffsetMs = uptimeMs() - clock.nowMs();
    if (uptimeOffsetMs - beforeMs >= suspendedMsMin) totalMs += uptimeOffsetMs - beforeMs;
    return totalMs;
  };
}
