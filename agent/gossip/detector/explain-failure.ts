/** The evidence that is published with `node.failed`: plain data, because it becomes part of the event log. */

import { isoTime } from '../../../proto/text/iso-time.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { ProbeEvidence } from './evidence.ts';
import type { LocalFailure } from './suspicion.ts';

export function explainFailure(
  { awareness, localNode, members, timers }: GossipCore,
  { suspicion, reason, evidence }: LocalFailure,
) {
  const record = members.record(suspicion.number);
  const nowMs = timers.nowMs();
  return {
    node: record.name,
    nodeId: record.id,
    incarnation: suspicion.incarnation,
    declaredBy: localNode.name,
    suspectedBy: suspicion.suspectedBy,
    reason,
    suspectedAt: isoTime(timers.toWallMs(suspicion.startedMs)),
    failedAt: isoTime(timers.toWallMs(nowMs)),
    suspicion: {
      minMs: Math.round(suspicion.minMs),
      maxMs: Math.round(suspicion.maxMs),
      durationMs: Math.round(nowMs - suspicion.startedMs),
      confirmationsRequired: suspicion.confirmationsRequired,
    },
    confirmations: suspicion.confirmations.map(({ from, afterMs }) => ({
      from,
      afterMs: Math.round(afterMs),
    })),
    // The probe that raised the suspicion, if it was our own, and the one that confirmed the failure.
    firstProbe: describeProbe(suspicion.evidence),
    lastProbe: describeProbe(evidence),
    // Health of this agent: 0 is healthy. The longest stall of its event loop within the last minute.
    healthScore: awareness.score,
    loopLagMs: Math.round(awareness.loopLagMs(nowMs)),
    members: members.count,
  };
}

export type FailureEvidence = ReturnType<typeof explainFailure>;

function describeProbe(evidence: ProbeEvidence | null) {
  if (evidence === null) return null;
  const { atWallMs, ...rest } = evidence;
  return { at: isoTime(atWallMs), ...rest };
}
