/**
 * Collects the evidence for a failure that this agent declares. The evidence is plain data, because it
 * becomes part of the event log.
 */

import type { FailedProbe, FailureEvidence } from '../../../../proto/schema/failure.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { ProbeEvidence } from './evidence.ts';
import type { LocalFailure } from './suspicion.ts';

export function explainFailure(
  { awareness, localNode, members, timers }: GossipCore,
  { suspicion, reason, evidence: lastProbe }: LocalFailure,
): FailureEvidence {
  const nowMs = timers.nowMs();
  // Leave out the members that were asked to ping the node but did not reply, because they are no witnesses
  // of its failure.
  const helpers = lastProbe?.helpers.filter(({ result }) => result !== 'timeout') ?? [];
  const witnesses = new Set([
    ...suspicion.confirmations.map(({ from }) => from),
    ...helpers.map(({ name }) => name),
  ]);
  witnesses.delete(localNode.name);
  return {
    Reason: reason,
    Detail: '',
    Address: (lastProbe ?? suspicion.evidence)?.address ?? '',
    DeclaredBy: localNode.name,
    Witnesses: [...witnesses],
    Gossip: {
      NodeId: members.record(suspicion.number).id,
      Incarnation: suspicion.incarnation,
      SuspectedBy: suspicion.suspectedBy,
      SuspectedAt: isoTime(timers.toWallMs(suspicion.startedMs)),
      FailedAt: isoTime(timers.toWallMs(nowMs)),
      Suspicion: {
        MinMs: Math.round(suspicion.minMs),
        MaxMs: Math.round(suspicion.maxMs),
        DurationMs: Math.round(nowMs - suspicion.startedMs),
        ConfirmationsRequired: suspicion.confirmationsRequired,
      },
      Confirmations: suspicion.confirmations.map(({ from, afterMs }) => ({
        From: from,
        AfterMs: Math.round(afterMs),
      })),
      FirstProbe: describeProbe(suspicion.evidence),
      LastProbe: describeProbe(lastProbe),
      HealthScore: awareness.score,
      LoopLagMs: Math.round(awareness.loopLagMs(nowMs)),
      Members: members.count,
    },
  };
}

function describeProbe(probe: ProbeEvidence | null): FailedProbe | null {
  if (probe === null) return null;
  return {
    At: isoTime(probe.atWallMs),
    Address: probe.address,
    TimeoutMs: probe.timeoutMs,
    IntervalMs: probe.intervalMs,
    Helpers: probe.helpers.map(({ name, result }) => ({ Name: name, Result: result })),
    Tcp: probe.tcp,
  };
}
