/** Messages: Raft messages and evidence of failures. */
import { z } from 'zod';
import { isExpected } from '../../../proto/errors.ts';
import type { RpcMessages, RpcPeer } from '../../../proto/rpc.ts';
import type { MethodContext } from './context.ts';
import { validateParams } from './validate-params.ts';

const evidenceParams = z.object({
  node: z.string().min(1),
  nodeId: z.string(),
  incarnation: z.number().int().nonnegative(),
  evidence: z.json(),
});

/** Maximum length of the evidence, because every server stores it in the event log. */
const evidenceLengthMax = 64 * 1024;

/** Raft trusts the sender in a message, so it must match the connection. */
export function receiveMessages(
  context: MethodContext,
  params: RpcMessages['raft.messages'] | null,
  peer: RpcPeer,
): void {
  if (peer.kind !== 'server' || !Array.isArray(params?.messages)) return;
  const own = params.messages.filter((message) => message?.from === peer.nodeId);
  context.consensus()?.raftNode.receive(own);
}

/** Forwards evidence to the leader, once. Invalid evidence is ignored, because a message has no answer. */
export function receiveEvidence(
  context: MethodContext,
  params: RpcMessages['gossip.evidence'],
  peer: RpcPeer,
): void {
  try {
    const report = validateParams(evidenceParams, params);
    if (JSON.stringify(report.evidence).length > evidenceLengthMax) return;
    const leader = context.consensus()?.raftNode.softState.leader ?? null;
    if (leader === context.id) context.leaderTasks()?.reconcile.receiveEvidence(report);
    else if (leader !== null && (peer.kind === 'agent' || peer.nodeId === context.id)) {
      context.rpc(leader).send('gossip.evidence', report);
    }
  } catch (error) {
    if (!isExpected(error)) throw error;
  }
}
