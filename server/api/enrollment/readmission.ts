/** Limits when the leader lets a host enroll with its certificate instead of a join token. */
import { gapAt } from '../../state/fsm/offset-gaps.ts';
import type { State } from '../../state/fsm/state.ts';

const readmissionMs = 7 * 24 * 3_600_000;

/**
 * Whether the servers were restored in the last seven days, and the name is neither enrolled nor revoked.
 * Both clocks count, because cluster time stops with the servers, and the wall clock can be set back.
 */
export function isReadmissionOpen(
  { lostHistory, events, enrolledNodes, revokedNames }: Readonly<State>,
  node: string,
  now: { readonly clusterMs: number; readonly wallMs: number },
): boolean {
  if (lostHistory.offset === 0 || enrolledNodes.has(node) || revokedNames.has(node)) return false;
  const restoredAt = gapAt(events.gaps, lostHistory.offset)?.time;
  const byWallClockMs = restoredAt === undefined ? 0 : now.wallMs - Date.parse(restoredAt);
  return Math.max(now.clusterMs - lostHistory.clusterMs, byWallClockMs) < readmissionMs;
}
